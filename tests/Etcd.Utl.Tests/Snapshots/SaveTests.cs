using Etcd.Server.Io.Os;
using Etcd.Server.Wal;
using Etcd.TestKit.Processes;

namespace Etcd.Utl.Tests.Snapshots;

/// <summary>Goal: the data of a stopped member gets into a snapshot whole, or as far as it is sound if that is asked for.</summary>
public sealed class SaveTests
{
    private const string Records = "member/store/0000000000000001.seg";

    [Theory]
    [InlineData(DataDirectoryFixture.OfThisServer, "4145871619, 12433, 9000\n")]
    [InlineData("etcd-restored-then-used", "3321364420, 46, 20\n")]
    public async Task A_snapshot_has_all_that_the_member_has(string name, string hash)
    {
        using var folder = new DataDirectoryFixture(name);
        IReadOnlyList<string> before = folder.Content();
        string file = folder.Beside("backup.db");
        Assert.Equal($"Snapshot saved at {file}\n", await Utl.SucceedAsync("snapshot", "save", file, "--data-dir", folder.DataDir));
        Assert.Equal(hash, await Utl.SucceedAsync("hashkv", file));
        Assert.Equal(hash, await Utl.SucceedAsync("hashkv", folder.DataDir));
        Assert.Equal(await Utl.SucceedAsync("snapshot", "status", folder.DataDir), await Utl.SucceedAsync("snapshot", "status", file));
        Assert.Equal(before, folder.Content());

        // A restore checks the hash at the end of the file.
        await Utl.SucceedAsync("snapshot", "restore", file, "--data-dir", folder.Beside("restored"));
        Assert.Equal(hash, await Utl.SucceedAsync("hashkv", folder.Beside("restored")));
        await Utl.FailAsync(1, $"open {file}: file exists", "snapshot", "save", file, "--data-dir", folder.DataDir);
    }

    [Fact]
    public async Task Corrupt_data_is_skipped_only_on_request()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        folder.Damage(Records, 100_000);
        string file = folder.Beside("backup.db");
        await Utl.FailAsync(1, "0000000000000001.seg", "snapshot", "save", file, "--data-dir", folder.DataDir);
        Assert.Equal(["data"], Directory.EnumerateFileSystemEntries(folder.Beside("")).Select(Path.GetFileName));
        string said = await Utl.SucceedAsync("snapshot", "save", file, "--data-dir", folder.DataDir, "--skip-damaged");
        Assert.Contains("corrupt: key \"k/0", said, StringComparison.Ordinal);
        Assert.StartsWith("12433", (await Utl.SucceedAsync("snapshot", "status", file)).Split(", ")[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Save_with_skip_damaged_creates_the_output_directory()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        string file = folder.Beside("new/folder/backup.db");
        await Utl.SucceedAsync("snapshot", "save", file, "--data-dir", folder.DataDir, "--skip-damaged");
        Assert.Equal([file], Directory.EnumerateFileSystemEntries(folder.Beside("new/folder")));
    }

    [Fact]
    public async Task A_restore_that_fails_leaves_nothing_and_can_be_repeated()
    {
        using var folder = new DataDirectoryFixture("etcd-restored");
        string target = folder.Beside("restored");
        string[] restore = ["snapshot", "restore", folder.Database, "--skip-hash-check", "--data-dir", target];
        folder.Damage("member/snap/db", (3 * 4096) + 10);
        await Utl.FailAsync(1, "Error: ", restore);
        Assert.False(Directory.Exists(Path.Combine(target, "member")));
        folder.Damage("member/snap/db", (3 * 4096) + 10);
        await Utl.SucceedAsync(restore);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task One_of_two_concurrent_saves_to_a_file_completes_intact(bool isDamaged)
    {
        using var one = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        using var other = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        string file = one.Beside("backup.db");
        string[] flags = isDamaged ? ["--skip-damaged"] : [];
        CommandResult[] results = await RunTogetherAsync(
            [.. new[] { one, other }.Select(f => (string[])["snapshot", "save", file, "--data-dir", f.DataDir, .. flags])]);

        Assert.Matches("Error: open .*: (another process is writing this file|file exists)", LoserOf(results).Stderr);
        await Utl.SucceedAsync("snapshot", "restore", file, "--data-dir", one.Beside("restored"));
        Assert.Equal(["backup.db", "data", "restored"], Directory.EnumerateFileSystemEntries(one.Beside("")).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task One_of_two_concurrent_restores_to_a_directory_completes_intact()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        string file = folder.Beside("backup.db");
        string target = folder.Beside("restored");
        string log = folder.Beside("log");
        await Utl.SucceedAsync("snapshot", "save", file, "--data-dir", folder.DataDir);
        string[] restore = ["snapshot", "restore", file, "--data-dir", target, "--wal-dir", log];
        CommandResult[] results = await RunTogetherAsync([restore, restore]);

        Assert.Matches("Error: (another restore is writing to data-dir|data-dir .* not empty|wal-dir .* exists|create directory .*: file exists)", LoserOf(results).Stderr);
        await Utl.SucceedAsync("verify", "--data-dir", target, "--wal-dir", log);
        Assert.Equal(["member"], Directory.EnumerateFileSystemEntries(target).Select(Path.GetFileName));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Snapshot_with_a_corrupt_key_is_reported_as_corrupt()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        string file = folder.Beside("backup.db");
        await Utl.SucceedAsync("snapshot", "save", file, "--data-dir", folder.DataDir);
        folder.Damage(file, (await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken)).AsSpan().IndexOf("k/0"u8));
        await Utl.FailAsync(1, "is corrupt", "snapshot", "status", file);
        await Utl.FailAsync(1, "is corrupt", "hashkv", file);
    }

    [Fact]
    public async Task A_log_without_the_state_that_it_continues_is_not_saved()
    {
        using var folder = new DataDirectoryFixture("etcd-restored-then-used");
        Directory.Delete(Path.GetDirectoryName(folder.Database)!, recursive: true);
        await Utl.FailAsync(1, "continues from a state", "snapshot", "save", folder.Beside("backup.db"), "--data-dir", folder.DataDir);
    }

    [Fact]
    public async Task The_log_of_another_member_is_not_applied()
    {
        using var folder = new DataDirectoryFixture("f1cf85a0");
        WalContent own = WriteAheadLog.Read(OsFileSystem.Instance, Path.Combine(folder.DataDir, "member", "wal"), WalSnapshotMark.Beginning);
        string other = folder.Beside("other");
        using (var log = WriteAheadLog.Create(OsFileSystem.Instance, other, new MemberMetadata(new(1), 1).Encode(), WalOptions.Default))
        {
            log.Append(own.HardState, [.. own.Entries]);
            log.Sync();
        }

        string[] save = ["snapshot", "save", folder.Beside("backup.db"), "--data-dir", folder.DataDir, "--wal-dir", other];
        await Utl.FailAsync(1, "a different member", save);
        await Utl.FailAsync(1, "a different member", [.. save, "--skip-damaged"]);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(1)]
    public async Task A_snapshot_with_a_cut_or_padded_tail_does_not_pass_as_sound(int bytes)
    {
        using var folder = new DataDirectoryFixture("etcd-restored-then-used");
        string file = folder.Beside("backup.db");
        CommandResult saved = await Utl.RunAsync(["snapshot", "save", file, "--data-dir", folder.DataDir]);
        Assert.Equal("Saved revision 46\n", saved.Stderr);
        await using (FileStream stream = File.OpenWrite(file))
            stream.SetLength(stream.Length + bytes);

        await Utl.FailAsync(1, "is corrupt", "snapshot", "status", file);
    }

    private static Task<CommandResult[]> RunTogetherAsync(IReadOnlyList<string[]> commands)
    {
        var start = new Barrier(commands.Count);
        return Task.WhenAll(commands.Select(command => Task.Factory.StartNew(
            () =>
            {
                start.SignalAndWait();
                return Utl.RunAsync(command);
            },
            TestContext.Current.CancellationToken,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default).Unwrap()));
    }

    private static CommandResult LoserOf(CommandResult[] results)
    {
        Assert.True(results.Count(r => r.ExitCode == 0) == 1, string.Join("\n", results.Select(r => r.ToString())));
        return results.Single(r => r.ExitCode != 0);
    }
}
