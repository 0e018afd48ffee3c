using Etcd.Server.Hosting.Flags;

namespace Etcd.Server.Tests.Hosting.Flags;

/// <summary>Goal: a mistyped bucket is refused, because backups would go to a local directory of that name.</summary>
public sealed class ArchiveFlagTests
{
    [Theory]
    [InlineData("s3:/bucket/prefix")]
    [InlineData("S3:bucket")]
    [InlineData("gs://bucket")]
    public void Value_that_is_neither_a_directory_nor_a_bucket_is_rejected(string place) => Assert.Contains(
        "neither a directory nor s3://",
        Assert.Throws<FlagException>(() => ServerFlags.Parse([$"--archive={place}"], new Dictionary<string, string>())).Message,
        StringComparison.Ordinal);
}
