namespace Aspire.Hosting;

/// <summary>The arguments of <see cref="EtcdServerBuilderExtensions.WithArchive"/>.</summary>
internal sealed record ArchiveSettings(string Location, string? S3Endpoint, int RetentionDays)
{
    public bool IsS3 => Location.StartsWith("s3://", StringComparison.Ordinal);

    /// <summary>Maps the location if it is a directory.</summary>
    public ArchiveSettings InDirectory(Func<string, string> map) => IsS3 ? this : this with { Location = map(Location) };
}
