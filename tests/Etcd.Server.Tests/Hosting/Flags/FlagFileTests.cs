using Etcd.Server.Hosting.Flags;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Hosting.Flags;

/// <summary>Goal: a flag that names the wrong file or folder is refused with its cause. Method: real files.</summary>
public sealed class FlagFileTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("--config-file")]
    [InlineData("--join-secret-file")]
    [InlineData("--initial-root-password-file")]
    public void A_huge_file_is_refused(string flag)
    {
        using (FileStream file = File.Create(_folder.File("huge")))
            file.SetLength(20 << 20);

        Assert.Contains("is larger than 16 MiB", Refusal($"{flag}={_folder.File("huge")}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[")]
    [InlineData("{a: ")]
    [InlineData("- ")]
    public void Deeply_nested_YAML_is_refused(string level)
    {
        File.WriteAllText(_folder.File("deep"), "name:\n  " + string.Concat(Enumerable.Repeat(level, 200_000)));

        Assert.Contains("nested more than 32 levels deep", Refusal($"--config-file={_folder.File("deep")}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("data")]
    [InlineData("data/")]
    [InlineData("data/archive")]
    [InlineData("other/../data/..archive")]
    public void An_archive_inside_the_data_directory_is_refused(string archive) =>
        Assert.Contains("is inside --data-dir", Refusal("--data-dir=data", $"--archive={archive}"), StringComparison.Ordinal);

    [Fact]
    public void An_archive_beside_the_data_directory_is_accepted() =>
        Assert.Equal("data.archive", ServerFlags.Parse(["--data-dir=data", "--archive=data.archive"], new Dictionary<string, string>()).Options.Archive.Name);

    private static string Refusal(params string[] flags) => Assert.Throws<FlagException>(() => ServerFlags.Parse(flags, new Dictionary<string, string>())).Message;
}
