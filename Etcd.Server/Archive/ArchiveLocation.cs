using Amazon.Runtime;
using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>The location of an archive, as the user specifies it: a directory, or <c>s3://bucket/prefix</c>.</summary>
/// <param name="Name">The location; empty if there is no archive.</param>
/// <param name="S3Endpoint">The URL of an S3-compatible store; empty for Amazon S3.</param>
internal sealed record ArchiveLocation(string Name, string S3Endpoint)
{
    /// <summary>The credentials for S3; null to use the AWS default credential chain.</summary>
    public AWSCredentials? Credentials { get; init; }

    public bool IsS3 => S3ArchiveTarget.Matches(Name);

    /// <summary>Validates the syntax of the location.</summary>
    /// <exception cref="FormatException">The location is malformed.</exception>
    public void Check()
    {
        if (Redaction.HasUrlCredentials(Name) || Redaction.HasUrlCredentials(S3Endpoint))
            throw new FormatException($"{Redaction.UrlRefusal}; use AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");

        if (IsS3)
            new S3ArchiveTarget(Name, S3Endpoint, CancellationToken.None).Dispose();
        else if (Name.Contains("://", StringComparison.Ordinal) || Name.StartsWith("s3:", StringComparison.OrdinalIgnoreCase))
            throw new FormatException($"\"{Name}\" is neither a directory nor s3://bucket/prefix");
    }

    /// <summary>Opens the archive, without checking that it exists.</summary>
    /// <param name="files">The file system, for an archive in a directory.</param>
    /// <param name="user">A name that is unique among the archive's concurrent writers.</param>
    /// <param name="stopping">Cancels calls to S3.</param>
    /// <exception cref="FormatException">The location is malformed.</exception>
    public IArchiveTarget Open(IFileSystem files, string user, CancellationToken stopping)
    {
        Check();
        return IsS3 ? new S3ArchiveTarget(Name, S3Endpoint, stopping, Credentials) : new DirectoryArchiveTarget(files, Path.GetFullPath(Name), user);
    }
}
