using Amazon.Runtime;
using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>Where an archive is, as people write it: a folder, or <c>s3://bucket/prefix</c>.</summary>
/// <param name="Name">The place; empty for none.</param>
/// <param name="S3Endpoint">The URL of another S3 store than Amazon's; empty for Amazon's.</param>
internal sealed record ArchivePlace(string Name, string S3Endpoint)
{
    public string S3Endpoint { get; init; } = Redaction.WithoutUserInfo(S3Endpoint);

    /// <summary>The credentials for S3; null to look for them as Amazon's tools do.</summary>
    public AWSCredentials? Credentials { get; init; }

    public bool IsS3 => S3Target.Matches(Name);

    /// <summary>Checks the form of the place.</summary>
    /// <exception cref="FormatException">It is malformed.</exception>
    public void Check()
    {
        if (Redaction.HasUrlCredentials(Name) || Redaction.HasUrlCredentials(S3Endpoint))
            throw new FormatException($"{Redaction.UrlRefusal}; use AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");

        if (IsS3)
            new S3Target(Name, S3Endpoint, CancellationToken.None).Dispose();
        else if (Name.Contains("://", StringComparison.Ordinal) || Name.StartsWith("s3:", StringComparison.OrdinalIgnoreCase))
            throw new FormatException($"\"{Name}\" is neither a directory nor s3://bucket/prefix");
    }

    /// <summary>Opens the archive. Does not look whether there is any.</summary>
    /// <param name="files">The disk, for a folder.</param>
    /// <param name="user">Differs between all that write to the archive at the same time.</param>
    /// <param name="stopping">Ends calls to a store.</param>
    /// <exception cref="FormatException">The place is malformed.</exception>
    public IArchiveTarget Open(IFileSystem files, string user, CancellationToken stopping)
    {
        Check();
        return IsS3 ? new S3Target(Name, S3Endpoint, stopping, Credentials) : new FolderTarget(files, Path.GetFullPath(Name), user);
    }
}
