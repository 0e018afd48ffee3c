using Etcd.TestKit.Processes;

namespace Etcd.Utl.Tests.Verification;

/// <summary>Goal: whatever is damaged in a folder is found and named. Method: one byte of each file that matters is changed.</summary>
public sealed class VerifyTests
{
    private const string Log = "member/wal/0000000000000000-0000000000000000.wal";

    [Theory]
    [InlineData(DataDirectoryFixture.OfThisServer, Log, 300_000)]
    [InlineData(DataDirectoryFixture.OfThisServer, "member/store/MANIFEST", 100)]
    [InlineData(DataDirectoryFixture.OfThisServer, "member/store/MANIFEST.copy", -1)]
    [InlineData(DataDirectoryFixture.OfThisServer, "member/store/0000000000000001.seg", 3)]
    [InlineData(DataDirectoryFixture.OfThisServer, "member/store/0000000000000001.seg", 100_000)]
    [InlineData(DataDirectoryFixture.OfThisServer, "member/store/0000000000000001.seg", -20)]
    [InlineData("etcd-restored-then-used", Log, 400)]
    [InlineData("etcd-restored", "member/snap/0000000000000001-0000000000000001.snap", 30)]
    [InlineData("etcd-restored", "member/snap/db", (3 * 4096) + 10)]
    public async Task A_changed_byte_is_found_and_its_file_named(string name, string file, long offset)
    {
        using var folder = new DataDirectoryFixture(name);
        Assert.Contains("no corruption found", await Utl.SucceedAsync("verify", "--data-dir", folder.DataDir), StringComparison.Ordinal);
        folder.Damage(file, offset);
        IReadOnlyList<string> before = folder.Content();
        CommandResult result = await Utl.RunAsync("verify", "--data-dir", folder.DataDir);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains(result.Stdout.Split('\n'), l => l.StartsWith("corrupt: ", StringComparison.Ordinal) && l.Contains(Path.GetFileName(file), StringComparison.Ordinal));
        Assert.Equal(before, folder.Content());
    }

    [Theory]
    [InlineData("member/store/0000000000000001.seg", "0000000000000001.seg")]
    [InlineData(Log, "no segment in")]
    public async Task A_missing_file_is_found(string file, string reason)
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        File.Delete(Path.Combine(folder.DataDir, file));
        await Utl.FailAsync(1, reason, "verify", "--data-dir", folder.DataDir);
    }

    [Fact]
    public async Task Torn_write_is_not_reported_as_corruption()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        string log = Path.Combine(folder.DataDir, Log);
        byte[] content = await File.ReadAllBytesAsync(log, TestContext.Current.CancellationToken);
        int end = content.AsSpan().LastIndexOfAnyExcept((byte)0);
        await using (FileStream stream = File.OpenWrite(log))
            stream.SetLength(end - 3);

        string said = await Utl.SucceedAsync("verify", "--data-dir", folder.DataDir);
        Assert.Contains("its last write is torn", said, StringComparison.Ordinal);
        Assert.Contains("no corruption found", said, StringComparison.Ordinal);
    }
}
