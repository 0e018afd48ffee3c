using Etcd.Client;
using Etcd.Protocol.Restorepb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Grpc.Core;

namespace Etcd.Interop.Tests.MixedClusters;

/// <summary>
/// Goal: etcd, which would stop at a restore's commands, never gets them. Method: a member of etcd joins a cluster whose log has just had a restore, and
/// another one is asked for while it is there.
/// </summary>
[Collection(ClusterQueues.Main)]
[Needs("etcd")]
public sealed class RestoreMixedTests
{
    private const int Keys = 200;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_member_of_etcd_joins_after_a_restore()
    {
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(4);
        await using var cluster = ServerCluster.Create(
            ServerProgram.Ours, [.. places.Take(3)], "--unsafe-no-fsync", "--strict-reconfig-check=false", "--claimed-version=3.5");
        ClusterMember leader = await cluster.StartAsync(Token);
        await Load.PutAsync(cluster, "saved", Keys, Token);
        byte[] snapshot = await RestoreClient.SaveAsync(leader, Token);
        await Load.PutAsync(cluster, "later", Keys, Token);
        PrepareResponse prepared = await RestoreClient.PrepareAsync(leader, snapshot, Token);
        await RestoreClient.SwitchAsync(leader, prepared.Id, Token);
        // etcd must also read a state in which a kept key lies between the snapshot's records.
        await using var client = new EtcdClient(leader.Addresses.ClientUrl);
        EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Token)).Id;
        await client.Kv.PutAsync("lock", "", new EtcdPutOptions { Lease = lease }, Token);
        long held = (await client.Kv.PutAsync("lock", "held", new EtcdPutOptions { Lease = lease }, Token)).Revision;
        await RestoreForeignAsync(client, held + 1);
        // This one is never used, and must not reach the new member either.
        await RestoreClient.PrepareAsync(leader, snapshot, Token);
        await Load.PutAsync(cluster, "after", Keys, Token);

        await cluster.AddMemberAsync(leader, places[3].PeerUrl, isLearner: false, Token);
        ClusterMember joined = cluster.Add(places[3], ServerProgram.Real);
        joined.Flags = ["--unsafe-no-fsync", "--strict-reconfig-check=false"];
        await joined.StartAsync(Token);
        await cluster.WaitUntilKnownAsync(joined, cluster.Members, Token);
        await Load.PutAsync(cluster, "joined", Keys, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
        Assert.Equal((3 * Keys) + 1, (await MemberContents.KeysAsync(joined, Token)).Count);
        Assert.Contains(
            await MemberContents.KeysAsync(joined, Token),
            kv => (kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease) == (held - 1, held, 2, lease.Value));

        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => RestoreClient.PrepareAsync(leader, snapshot, Token));
        Assert.Equal(StatusCode.FailedPrecondition, refused.StatusCode);
        Assert.Contains($"member {joined.Name} runs etcd, which cannot", refused.Status.Detail, StringComparison.Ordinal);
        Assert.True(joined.IsActive);
        await cluster.MakeLeaderAsync(joined, Token);
        await Load.PutAsync(cluster, "last", Keys, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
    }

    /// <summary>Restores as many keys as before from another cluster, whose history reaches a revision.</summary>
    private static async Task RestoreForeignAsync(EtcdClient client, long revision)
    {
        await using ServerProcess other = await ServerProcess.StartAsync(ServerProgram.Real, ["--unsafe-no-fsync"], Token);
        await using var foreign = new EtcdClient(other.ClientUrl);
        for (int i = 0; i < revision; i++)
            await foreign.Kv.PutAsync($"foreign{i % Keys}", "", cancellationToken: Token);
        await foreign.Kv.PutAsync("lock", "foreign", cancellationToken: Token);

        await using EtcdSnapshotStream snapshot = await foreign.Maintenance.SnapshotAsync(cancellationToken: Token);
        await using EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        Assert.Equal(1, (await prepared.SwitchAsync(cancellationToken: Token)).Kept.KeyCount);
    }
}
