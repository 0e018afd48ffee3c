using System.Globalization;
using System.Text.Json;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Snapshots;

/// <summary>
/// Goal: this project's etcdutl takes the place of the original on files of etcd. Method: etcd 3.5.16 writes a history and is stopped; both tools work
/// on its files, must say the same, and leave what etcd goes on with. Where 3.7.1 says something else than 3.5.16, the test names it.
/// </summary>
[Needs("etcd")]
public sealed class UtlInteropTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-utl-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string File => Path.Combine(_folder.FullName, "snapshot.db");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Snapshot_status_matches_upstream_etcdutl()
    {
        await using ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Real, [], Token);
        await RichHistory.WriteAsync(etcd.ClientUrl, Token);
        StateDescription state = await StateDescription.OfAsync(etcd.ClientUrl, Token);
        await SaveAsync(etcd);

        // 3.7.1 counts the keys that exist, 3.5.16 the records of all buckets; and 3.7.1 adds the version, which 3.5 does not record
        // (etcdutl/snapshot/v3_snapshot.go: Status).
        using var original = JsonDocument.Parse(await OriginalAsync("snapshot", "status", File, "-w", "json"));
        string ours = await UtlProgram.RunAsync("snapshot", "status", File, "-w", "json");
        using var found = JsonDocument.Parse(ours);
        int keys = found.RootElement.GetProperty("totalKey").GetInt32();
        Assert.Contains($"{state.Revision}: {keys} keys", string.Join('\n', state.Lines), StringComparison.Ordinal);
        string expected = original.RootElement.GetRawText().Replace(
            $"\"totalKey\":{original.RootElement.GetProperty("totalKey")}", $"\"totalKey\":{keys}", StringComparison.Ordinal)[..^1] + ",\"version\":\"\"}\n";
        Assert.Equal(expected, ours);

        string[] simple = (await OriginalAsync("snapshot", "status", File)).TrimEnd('\n').Split(", ");
        simple[2] = keys.ToString(CultureInfo.InvariantCulture);
        Assert.Equal(string.Join(", ", simple) + ", \n", await UtlProgram.RunAsync("snapshot", "status", File));

        // 3.5.16 has no hashkv; the member says what it must be.
        string hash = (await UtlProgram.RunAsync("hashkv", File)).Split(", ")[0];
        Assert.Contains($"hash {hash} from", state.Lines[0], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData]
    [InlineData("--bump-revision", "1000000", "--mark-compacted", "--initial-cluster-token", "other")]
    public async Task Restored_data_directory_matches_upstream_etcdutl(params string[] flags)
    {
        await using (ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Real, [], Token))
        {
            await RichHistory.WriteAsync(etcd.ClientUrl, Token);
            await SaveAsync(etcd);
        }

        await using var first = ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync");
        await using var second = ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync");
        await using var third = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
        await OriginalAsync(["snapshot", "restore", File, "--data-dir", first.DataFolder, .. flags]);
        await UtlProgram.RunAsync(["snapshot", "restore", File, "--data-dir", second.DataFolder, .. flags]);
        await UtlProgram.RunAsync(["snapshot", "restore", File, "--data-dir", third.DataFolder, .. flags]);
        Assert.Equal(Names(first.DataFolder), Names(second.DataFolder));
        await Task.WhenAll(first.StartAsync(Token), second.StartAsync(Token), third.StartAsync(Token));
        StateDescription expected = await StateDescription.OfAsync(first.ClientUrl, Token);
        foreach (ServerProcess member in new[] { second, third })
        {
            StateDescription found = await StateDescription.OfAsync(member.ClientUrl, Token);
            found.AssertSame(expected);
            Assert.Equal(expected.Ids, found.Ids);
        }
    }

    [Fact]
    public async Task Etcd_starts_on_a_data_directory_after_defragmentation_and_a_migration_round_trip()
    {
        await using ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Real, ["--snapshot-count", "100"], Token);
        await RichHistory.WriteAsync(etcd.ClientUrl, Token);
        StateDescription expected = await StateDescription.OfAsync(etcd.ClientUrl, Token);
        await etcd.TerminateAsync(Token);
        string database = Path.Combine(etcd.DataFolder, "member", "snap", "db");

        await UtlProgram.RunAsync("verify", "--data-dir", etcd.DataFolder);
        string hash = (await OriginalAsync("snapshot", "status", database)).Split(", ")[0];
        long size = new FileInfo(database).Length;
        await UtlProgram.RunAsync("defrag", "--data-dir", etcd.DataFolder);
        Assert.Equal(hash, (await OriginalAsync("snapshot", "status", database)).Split(", ")[0]);
        Assert.True(new FileInfo(database).Length < size);

        await UtlProgram.RunAsync("migrate", "--data-dir", etcd.DataFolder, "--target-version", "3.7");
        Assert.EndsWith(", 3.7.0\n", await UtlProgram.RunAsync("snapshot", "status", database), StringComparison.Ordinal);
        await UtlProgram.RunAsync("migrate", "--data-dir", etcd.DataFolder, "--target-version", "3.5");
        Assert.Equal(hash, (await OriginalAsync("snapshot", "status", database)).Split(", ")[0]);
        await etcd.StartAsync(Token);
        (await StateDescription.OfAsync(etcd.ClientUrl, Token)).AssertSame(expected);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Etcdutl_refuses_or_waits_for_a_data_directory_in_use(bool isEtcds)
    {
        await using ServerProcess member = await ServerProcess.StartAsync(isEtcds ? ServerProgram.Real : ServerProgram.Ours, [], Token);
        string database = Path.Combine(member.DataFolder, "member", "snap", "db");
        string target = Path.Combine(_folder.FullName, "target");
        foreach (string[] command in (string[][])
            [
                ["defrag", "--data-dir", member.DataFolder],
                ["verify", "--data-dir", member.DataFolder],
                ["migrate", "--data-dir", member.DataFolder, "--target-version", "3.6", .. isEtcds ? Array.Empty<string>() : ["--output-dir", target]],
                ["snapshot", "save", target, "--data-dir", member.DataFolder],
                ["snapshot", "status", isEtcds ? database : member.DataFolder],
                ["hashkv", isEtcds ? database : member.DataFolder],
            ])
        {
            CommandResult refused = await UtlProgram.TryAsync([.. command, "--timeout", "100ms"]);
            Assert.True(refused.ExitCode == 1 && refused.Stderr.Contains("is in use by a running member", StringComparison.Ordinal), refused.ToString());
        }

        Assert.False(Path.Exists(target));
        Task<string> waiting = UtlProgram.RunAsync("verify", "--data-dir", member.DataFolder, "--timeout", "0");
        await member.TerminateAsync(Token);
        Assert.Contains("no corruption found", await waiting, StringComparison.Ordinal);
    }

    private static string[] Names(string folder) =>
        [.. Directory.EnumerateFileSystemEntries(folder, "*", SearchOption.AllDirectories).Select(p => Path.GetRelativePath(folder, p)).Order(StringComparer.Ordinal)];

    private static async Task<string> OriginalAsync(params IEnumerable<string> arguments)
    {
        CommandResult result = await CapturedProcess.RunAsync(RealEtcd.Util, arguments, cancellation: Token);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }

    private async Task SaveAsync(ServerProcess server)
    {
        CommandResult saved = await EtcdCtl.RunAsync(server.Endpoint, ["snapshot", "save", File], Token);
        Assert.True(saved.ExitCode == 0, saved.ToString());
    }
}
