using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>
/// Goal: a cluster of the last release upgrades, rolls back and upgrades again, and loses nothing (docs/upgrade.md). Method: three processes
/// that are configured as by the chart change their program one by one, while the SDK writes and holds a lock.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("git")]
public sealed class RollingUpgradeTests(ReleasedServer release) : IClassFixture<ReleasedServer>, IAsyncLifetime
{
    private const string Password = "secret";
    private const int EntriesPerCheckpoint = 50;

    private readonly Deployment _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _cluster.Volume(0) + ".archive";

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_cluster_upgrades_and_rolls_back_member_by_member_and_loses_no_write()
    {
        ServerProgram released = await release.GetAsync();
        Array.Fill(_cluster.Programs, released);
        await StartWithUsersAsync();

        await using EtcdClient client = Connect("app");
        await using var locks = new EtcdLocks(client, new EtcdLocksOptions { TimeToLive = TimeSpan.FromSeconds(60) });
        await using EtcdLock held = await locks.AcquireAsync("report", Cancel);
        await using EtcdClient root = Connect("root");
        EtcdLeaseId lease = (await root.Leases.GrantAsync(TimeSpan.FromHours(1), null, Cancel)).Id;
        long revision = (await root.Kv.PutAsync("leased", "value", new EtcdPutOptions { Lease = lease }, Cancel)).Revision;
        await root.Kv.CompactAsync(revision, null, Cancel);

        await using (var writers = new KeyWriters(client))
        {
            foreach (ServerProgram program in new[] { ServerProgram.Ours, released, ServerProgram.Ours })
            {
                await ChangeProgramAsync(0, program, writers);
                // The snapshot comes from the other release.
                await ReplaceVolumeAsync(2, writers);
                await ChangeProgramAsync(1, program, writers);
                await ChangeProgramAsync(2, program, writers);
            }

            TestContext.Current.TestOutputHelper!.WriteLine($"{writers.Acknowledged} puts; failed: {string.Join('\n', writers.Failures)}");
        }

        Assert.True((await client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld), null, Cancel)).Succeeded);
        Assert.Equal(lease, (await root.Kv.GetAsync("leased", null, Cancel))!.Lease);
        await root.Leases.RevokeAsync(lease, null, Cancel);
        Assert.Null(await root.Kv.GetAsync("leased", null, Cancel));
        await held.DisposeAsync();
        await RequireWholeArchiveAsync(root);
    }

    private EtcdClient Connect(string user) =>
        new($"Endpoints={string.Join(',', Deployment.All.Select(_cluster.ClientUrl))};Username={user};Password={Password}");

    private async Task StartWithUsersAsync()
    {
        _cluster.Flags = ["--auto-bootstrap", $"--archive={Archive}", $"--snapshot-count={EntriesPerCheckpoint}", "--snapshot-catchup-entries=20"];
        _cluster.Variables["ETCD_INITIAL_ROOT_PASSWORD"] = Password;
        _cluster.Variables["ETCD_QUOTA_RESERVE_PERCENT"] = "10";
        _cluster.Variables["ETCD_QUOTA_AUTO_DISARM"] = "true";
        _cluster.Variables["ETCD_USER_LIMITS"] = "app:watches=100";
        await _cluster.StartAsync(Deployment.All);

        await using EtcdClient root = Connect("root");
        await root.Auth.AddRoleAsync("app", null, Cancel);
        await root.Auth.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix(KeyWriters.Prefix), null, Cancel);
        await root.Auth.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix("locks/"), null, Cancel);
        await root.Auth.AddUserAsync("app", Password, null, Cancel);
        await root.Auth.GrantRoleAsync("app", "app", null, Cancel);
    }

    // Members that stop cleanly archive their last writes, once they know their lineage.
    private async Task StopArchivedAsync()
    {
        foreach (string bookmark in Deployment.All.Select(i => Path.Combine(_cluster.Volume(i), "member", "archive")))
            await _cluster[0].WaitUntilAsync(bookmark, () => new(File.Exists(bookmark) && File.ReadAllText(bookmark) is [not '\n', ..]), Cancel);

        await _cluster.StopAsync(Deployment.All);
    }

    // The leader has dropped the start of its log, so the new member gets a snapshot.
    private async Task ReplaceVolumeAsync(int member, KeyWriters writers)
    {
        await WritePastCheckpointAsync(writers);
        ulong id = (await StatusAsync(member)).Header.MemberId;
        await _cluster.KillAsync(member);
        _cluster.DeleteVolumes(member);
        await _cluster.StartAsync(member);
        await _cluster[member].WaitUntilAsync("its promotion", async () => !(await StatusAsync(member)).IsLearner, Cancel);

        Assert.NotEqual(id, (await StatusAsync(member)).Header.MemberId);
        await VerifyAsync(writers);
    }

    // Each member stops as the leader, and leads again with its new program. One is killed, so that the other release replays its log.
    private async Task ChangeProgramAsync(int member, ServerProgram program, KeyWriters writers)
    {
        await _cluster.LeadAsync(member, Password);
        await WritePastCheckpointAsync(writers);
        await (member == 1 ? _cluster.KillAsync(member) : _cluster.StopAsync(member));
        await WritePastCheckpointAsync(writers);

        _cluster.Programs[member] = program;
        await _cluster.StartAsync(member);
        await _cluster.LeadAsync(member, Password);
        await WritePastCheckpointAsync(writers);
        await VerifyAsync(writers);
    }

    private Task WritePastCheckpointAsync(KeyWriters writers)
    {
        int wanted = writers.Acknowledged + (2 * EntriesPerCheckpoint);
        return _cluster.WaitUntilAsync("puts to succeed", () => new(writers.Acknowledged >= wanted));
    }

    private async Task<EtcdMemberStatus> StatusAsync(int member)
    {
        await using EtcdClient root = Connect("root");
        return await root.Maintenance.GetStatusAsync(_cluster.ClientUrl(member), null, Cancel);
    }

    private async Task VerifyAsync(KeyWriters writers)
    {
        await using EtcdClient app = Connect("app");
        await Assert.ThrowsAsync<EtcdAuthException>(async () => await app.Kv.GetAsync("leased", null, Cancel));

        // Each member reaches this revision before its linearizable read returns.
        long revision = (await StatusAsync(0)).Header.Revision;
        HashSet<(uint Hash, long Compacted)> hashes = [];
        foreach (int member in Deployment.All)
        {
            await using EtcdClient root = _cluster.Connect(member, Password);
            await writers.VerifyAsync(root);
            Assert.Empty(await root.Maintenance.ListAlarmsAsync(null, Cancel));
            EtcdHashKv hash = await root.Maintenance.GetHashKvAsync(_cluster.ClientUrl(member), revision, null, Cancel);
            hashes.Add((hash.Hash, hash.CompactRevision));
        }

        Assert.Single(hashes);
    }

    // Leaders of both releases have written it. A second lineage would make the restore ask for a timeline.
    private async Task RequireWholeArchiveAsync(EtcdClient root)
    {
        EtcdRangeResult lived = await root.Kv.GetRangeAsync(EtcdRange.All, null, Cancel);
        await StopArchivedAsync();
        await UtlProgram.RunAsync("archive", "verify", Archive);

        await using var restored = ServerProcess.Create(ServerProgram.Ours);
        await UtlProgram.RunAsync("archive", "restore", Archive, "--data-dir", restored.DataFolder);
        await restored.StartAsync(Cancel);
        await using var client = new EtcdClient($"Endpoints={restored.ClientUrl};Username=root;Password={Password}");
        Assert.Equal(Describe(lived), Describe(await client.Kv.GetRangeAsync(EtcdRange.All, null, Cancel)));

        static IEnumerable<string> Describe(EtcdRangeResult range) => range.Items.Select(static kv => $"{kv.Key} {kv.Value} {kv.ModRevision}");
    }
}
