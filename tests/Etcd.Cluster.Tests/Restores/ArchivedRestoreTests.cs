using System.Globalization;
using Etcd.Client;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Restores;

/// <summary>
/// Goal: an operator brings a running cluster back to a second, and then to what was there before, by the commands that etcdctl shows. Method: three
/// members that write to an archive, and etcdctl as a program.
/// </summary>
[Collection(ClusterQueues.Main)]
public sealed class ArchivedRestoreTests : IDisposable
{
    private const string BackWith = "to go back: ";

    private readonly TempFolder _temp = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Point_in_time_restore_of_a_running_cluster_can_be_undone()
    {
        string archive = _temp.File("archive");
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", $"--archive={archive}");
        ClusterMember leader = await cluster.StartAsync(Token);
        await using var client = new EtcdClient(leader.Addresses.ClientUrl);
        // The archive goes back to seconds after that of its first state.
        await leader.Process.WaitUntilAsync("a state in the archive", () => new(HasState(archive)), Token);
        await NextSecondAsync();
        for (int i = 0; i < 200; i++)
            await client.Kv.PutAsync($"k{i}", "then", cancellationToken: Token);

        string second = await NextSecondAsync();
        await client.Kv.DeleteAsync(EtcdRange.Prefix("k1"), cancellationToken: Token);
        long last = (await client.Kv.PutAsync("k0", "now", cancellationToken: Token)).Revision;
        await using EtcdCache cache = await EtcdCache.StartAsync(client, EtcdRange.All, Token);

        string[] restore = ["restore", "--archive", archive, "--scratch-dir", _temp.Path, "--to", second];
        Assert.Contains($"would replace revision {last} by revision 201 of ", await RunAsync(cluster, [.. restore, "--dry-run"]), StringComparison.Ordinal);
        string told = await RunAsync(cluster, restore);
        Assert.Contains("all members have revision 201 with 200 keys\n", told, StringComparison.Ordinal);
        Assert.Equal(200, await CountAsync(cluster, "then"));
        // Clients that run notice it.
        Assert.Equal(200, (await cache.GetLatestAsync(Token)).Count);

        // Another member leads, and writes the archive from here on.
        await cluster.MakeLeaderAsync(cluster.Members.First(member => member != leader), Token);
        await client.Kv.PutAsync("later", "", cancellationToken: Token);
        string back = Assert.Single(told.Split('\n'), line => line.StartsWith(BackWith, StringComparison.Ordinal)).Split(" etcdctl ")[1];
        Assert.Equal($"--endpoints={cluster.Endpoints} restore --archive {archive} --to {last}", back);
        await RunAsync(cluster, back.Split(' '));
        Assert.Equal(88, await CountAsync(cluster, "then"));
        Assert.Equal("now", (await client.Kv.GetAsync("k0", cancellationToken: Token))!.Value.ToString());
        Assert.Null(await client.Kv.GetAsync("later", cancellationToken: Token));
        Assert.Equal(["archive"], Directory.EnumerateFileSystemEntries(_temp.Path).Select(Path.GetFileName));
    }

    private static async Task<string> RunAsync(ServerCluster cluster, string[] words)
    {
        await using CapturedProcess program = CtlProgram.Own.StartReading(["--endpoints", cluster.Endpoints, .. words]);
        program.EndInput();
        CommandResult result = await program.WaitForExitAsync(Token);
        Assert.True(result.ExitCode == 0, $"{result}\n{cluster.Logs()}");
        return result.Stdout;
    }

    private static bool HasState(string archive) =>
        Directory.Exists(archive) && Directory.EnumerateFiles(archive, "*.json", SearchOption.AllDirectories).Any(static file => file.Contains("/state/", StringComparison.Ordinal));

    /// <summary>Requires that all members have the same, and counts the keys with this value.</summary>
    private static async Task<int> CountAsync(ServerCluster cluster, string value)
    {
        await MemberContents.RequireEqualAsync(cluster, Token);
        return (await MemberContents.KeysAsync(cluster.Members[0], Token)).Count(kv => kv.Value.ToStringUtf8() == value);
    }

    /// <summary>Waits until the clock shows another second, and writes it as people do.</summary>
    private static async Task<string> NextSecondAsync()
    {
        long next = DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 1;
        await UntilAsync(() => DateTimeOffset.UtcNow.ToUnixTimeSeconds() >= next);
        return DateTimeOffset.FromUnixTimeSeconds(next).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
    }
}
