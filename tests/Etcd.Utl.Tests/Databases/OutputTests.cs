namespace Etcd.Utl.Tests.Databases;

/// <summary>Goal: scripts that read etcdutl's output read this one's. The texts are those of etcdutl 3.7.1 (etcdutl/printer*.go).</summary>
public sealed class OutputTests : IDisposable
{
    private readonly DataDirectoryFixture _folder = new("etcd-cut-3.7.1");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("simple", "3f4c31ed, 265, 21, 25 kB, 3.7.0\n")]
    [InlineData("json", """{"hash":1061958125,"revision":265,"totalKey":21,"totalSize":24576,"version":"3.7.0"}""" + "\n")]
    [InlineData("fields", "\"Hash\" : 1061958125\n\"Revision\" : 265\n\"Keys\" : 21\n\"Size\" : 24576\n\"Version\" : 3.7.0\n")]
    [InlineData(
        "table",
        """
        ┌──────────┬──────────┬────────────┬────────────┬─────────┐
        │   HASH   │ REVISION │ TOTAL KEYS │ TOTAL SIZE │ VERSION │
        ├──────────┼──────────┼────────────┼────────────┼─────────┤
        │ 3f4c31ed │      265 │         21 │      25 kB │   3.7.0 │
        └──────────┴──────────┴────────────┴────────────┴─────────┘

        """)]
    public async Task A_status_is_written_in_each_format(string format, string expected) =>
        Assert.Equal(expected, await Utl.SucceedAsync("snapshot", "status", _folder.Database, "-w", format));

    [Theory]
    [InlineData("simple", "2713075548, 265, 264\n")]
    [InlineData("json", """{"hash":2713075548,"hashRevision":265,"compactRevision":264}""" + "\n")]
    [InlineData("fields", "\"Hash\" : 2713075548\n\"Hash revision\" : 265\n\"Compact revision\" : 264\n")]
    public async Task A_hash_is_written_in_each_format(string format, string expected) =>
        Assert.Equal(expected, await Utl.SucceedAsync("hashkv", _folder.Database, "-w", format));

    [Fact]
    public async Task Invalid_commands_fail_with_etcdutls_messages()
    {
        string file = _folder.Beside("file");
        await File.WriteAllTextAsync(file, "text", TestContext.Current.CancellationToken);
        await Utl.FailAsync(4, "Error: protobuf not supported as output format\n", "snapshot", "status", _folder.Database, "-w", "protobuf");
        await Utl.FailAsync(4, "Error: unsupported output format\n", "snapshot", "status", _folder.Database, "-w", "yaml");
        await Utl.FailAsync(128, "Error: snapshot status requires exactly one argument\n", "snapshot", "status");
        await Utl.FailAsync(1, $"Error: stat {file}2: no such file or directory\n", "snapshot", "status", file + "2");
        await Utl.FailAsync(1, "Error: invalid database", "snapshot", "status", file);
        await Utl.FailAsync(1, "Error: mvcc: required revision has been compacted\n", "hashkv", _folder.Database, "--rev", "5");
        await Utl.FailAsync(1, "Error: mvcc: required revision is a future revision\n", "hashkv", _folder.Database, "--rev", "266");
        await Utl.FailAsync(1, "Error: required flag(s) \"data-dir\" not set\n", "defrag");
        await Utl.FailAsync(
            1, $"Error: Failed to defragment etcd data[{file}] (stat {Path.Combine(file, "member", "snap", "db")}: no such file or directory)\n",
            "defrag", "--data-dir", file);
    }

    [Fact]
    public async Task Corrupt_database_is_rejected_as_a_snapshot()
    {
        _folder.Damage("member/snap/db", (2 * 4096) + 10);
        await Utl.FailAsync(1, "snapshot file integrity check failed", "snapshot", "status", _folder.Database);
    }
}
