using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Clusters;
using Etcd.TestKit.Members;
using Google.Protobuf;

namespace Etcd.Server.Tests.LiveRestore;

/// <summary>
/// Goal: a snapshot takes the place of the keys and leases of a running cluster, on all members at one entry of the log, whoever ends meanwhile.
/// Method: whole members in this process that talk to each other over loopback.
/// </summary>
[Collection(nameof(ClusterTests))]
public sealed class RestoreClusterTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task All_members_have_the_keys_and_leases_of_the_snapshot_and_go_on()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember one = await cluster.WaitForLeaderAsync();
        RunningMember other = cluster.Running.Values.First(m => m != one);
        LeaseId lease = await one.GrantAsync(600);
        await PutAsync(one, "leased", "v", lease);
        await one.PutAsync("kept", "old");
        await one.PutAsync("deleted later", "old");
        byte[] snapshot = await SavedSnapshot.OfAsync(one.Member);
        long saved = one.Member.Revision;

        await one.PutAsync("kept", "new");
        await one.PutAsync("written later", "new");
        await one.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(
            RaftCommandKind.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("deleted later") }.ToByteArray()));
        await one.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(
            RaftCommandKind.LeaseRevoke, new LeaseRevokeRequest { ID = lease.Value }.ToByteArray()));
        LeaseId second = await one.GrantAsync(600);

        PreparedSnapshot prepared = await other.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), snapshot.Length, Cancel);
        Assert.Equal((saved, 3L), (prepared.Revision, prepared.Keys));
        Assert.Equal("new", await other.GetAsync("kept"));
        long before = other.Member.Revision;
        SwitchedState switched = await one.Member.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel);
        Assert.Equal(before, switched.ReplacedRevision);
        Assert.True(switched.Revision > before);

        foreach (RunningMember member in cluster.Running.Values)
        {
            Assert.Equal("old", await member.GetAsync("kept"));
            Assert.Equal("old", await member.GetAsync("deleted later"));
            Assert.Equal("v", await member.GetAsync("leased"));
            Assert.Null(await member.GetAsync("written later"));
            Assert.Equal(switched.Revision, member.Member.Revision);
            Assert.True(member.Member.Leases.Exists(lease));
            Assert.False(member.Member.Leases.Exists(second));
        }

        // The leader keeps the time of the leases that have come, and ends them with their keys.
        Assert.Equal(600, await other.Member.Api.LeaseRenewals.RenewAsync(lease, Cancel));
        await one.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(
            RaftCommandKind.LeaseRevoke, new LeaseRevokeRequest { ID = lease.Value }.ToByteArray()));
        Assert.Null(await other.GetAsync("leased"));
        await other.PutAsync("kept", "newer");
        Assert.Single(await HashesAsync(cluster));
        await UntilAsync(() => cluster.Running.Keys.All(name => Files(cluster, name).Length == 0), "the files to be deleted");

        // It is used up.
        RestoreException again = await Assert.ThrowsAsync<RestoreException>(() => one.Member.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel));
        Assert.Equal(RestoreRefusal.NotFound, again.Why);
        Assert.Equal("newer", await one.GetAsync("kept"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_that_ends_after_the_preparation_has_the_new_state_when_it_is_back()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        await leader.PutAsync("k", "old");
        byte[] snapshot = await SavedSnapshot.OfAsync(leader.Member);
        await leader.PutAsync("k", "new");
        PreparedSnapshot prepared = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        await cluster.KillAsync(leader.Name);
        RunningMember other = cluster.Running.Values.First();
        await UntilAsync(async () =>
        {
            try
            {
                await other.Member.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel);
                return true;
            }
            catch (Protocol.Errors.EtcdErrorException)
            {
                // There is no new leader yet.
                return false;
            }
        }, "the switch");
        Assert.Equal("old", await other.GetAsync("k"));

        RunningMember back = await cluster.StartAsync(leader.Name);
        await back.StartedAsync();
        Assert.Equal("old", await back.GetAsync("k"));
        // Not the command, because it might be of another version now.
        Assert.True(back.Member.Api.Metrics.Peers.SnapshotSaves.Count > 0);
        await back.PutAsync("k", "newer");
        Assert.Single(await HashesAsync(cluster));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_that_has_lost_the_snapshot_takes_the_state_of_another_one()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        await leader.PutAsync("k", "old");
        byte[] snapshot = await SavedSnapshot.OfAsync(leader.Member);
        await leader.PutAsync("k", "new");
        PreparedSnapshot prepared = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        RunningMember follower = cluster.Running.Values.First(m => m != leader);
        await cluster.KillAsync(follower.Name);
        File.Delete(Assert.Single(Files(cluster, follower.Name)));

        await leader.Member.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel);
        RunningMember back = await cluster.StartAsync(follower.Name);
        await UntilAsync(() => back.GetHere("k") == "old" && !back.Member.Node.IsCorrupt, "the state of another member");
        Assert.Single(await HashesAsync(cluster));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_preparation_that_ends_early_leaves_nothing_behind()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        await leader.PutAsync("k", "old");
        byte[] snapshot = await SavedSnapshot.OfAsync(leader.Member);
        using var client = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        IAsyncEnumerable<ReadOnlyMemory<byte>> half = SavedSnapshot.Pieces(
            snapshot, 4096, at => at > snapshot.Length / 2 ? client.CancelAsync() : Task.CompletedTask);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leader.Member.Api.LiveRestores.PrepareAsync(half, snapshot.Length, client.Token));
        await UntilAsync(() => cluster.Running.Keys.All(name => Files(cluster, name).Length == 0), "no files");

        // A later one takes the place of the one before, and can be discarded.
        PreparedSnapshot first = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        PreparedSnapshot second = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        Assert.True(second.Id > first.Id);
        await UntilAsync(() => cluster.Running.Keys.All(name => Files(cluster, name).Length == 1), "one file");
        await Assert.ThrowsAsync<RestoreException>(() => leader.Member.Api.LiveRestores.SwitchAsync(first.Id, Cancel));
        await leader.Member.Api.LiveRestores.DiscardAsync(second.Id, Cancel);
        await Assert.ThrowsAsync<RestoreException>(() => leader.Member.Api.LiveRestores.SwitchAsync(second.Id, Cancel));
        await UntilAsync(() => cluster.Running.Keys.All(name => Files(cluster, name).Length == 0), "no files again");
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_that_joins_ends_the_preparation_and_gets_a_snapshot()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        await leader.PutAsync("k", "old");
        byte[] snapshot = await SavedSnapshot.OfAsync(leader.Member);
        await leader.PutAsync("k", "new");
        PreparedSnapshot used = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        await leader.Member.Api.LiveRestores.SwitchAsync(used.Id, Cancel);
        PreparedSnapshot prepared = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        await UntilAsync(() => leader.Member.ClusterVersion is not null, "a version");
        await leader.Cluster.MemberAdd(new MemberAddRequest { PeerURLs = { cluster.Name("m2") }, IsLearner = true }, new TestCall(Cancel));
        RestoreException refused = await Assert.ThrowsAsync<RestoreException>(() => leader.Member.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel));
        Assert.Equal(RestoreRefusal.NotFound, refused.Why);
        refused = await Assert.ThrowsAsync<RestoreException>(
            () => leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel));
        Assert.Contains("has not started yet", refused.Message, StringComparison.Ordinal);

        RunningMember learner = await cluster.StartAsync("m2", Server.Hosting.Flags.InitialClusterState.Existing);
        await learner.StartedAsync();
        Assert.Equal("old", learner.GetHere("k"));
        Assert.True(learner.Member.Recovered.Log.Applied == default && learner.Member.Api.Metrics.Peers.SnapshotSaves.Count > 0);
        Assert.Single(await HashesAsync(cluster));
    }

    private static string[] Files(InProcessCluster cluster, string name) =>
        Directory.GetFiles(Path.Combine(cluster.DataDir(name), "member", "snap"), "*prepared*");

    private static Task PutAsync(RunningMember member, string key, string value, LeaseId lease) => member.Member.Api.Proposals.ProposeAsync(
        RaftCommand.Create(RaftCommandKind.Put, new PutRequest
        {
            Key = ByteString.CopyFromUtf8(key),
            Value = ByteString.CopyFromUtf8(value),
            Lease = lease.Value,
        }.ToByteArray()));

    /// <summary>The hashes of the members' histories once all have applied the same.</summary>
    private static async Task<HashSet<uint>> HashesAsync(InProcessCluster cluster)
    {
        await UntilAsync(() =>
            cluster.Running.Values.Select(m => m.Member.Applied).Distinct().Count() == 1, "the same applied index");
        HashSet<uint> hashes = [];
        foreach (RunningMember member in cluster.Running.Values)
        {
            PeerHash hash = await member.Member.PeerServices.HashKvAsync(0, Cancel);
            hashes.Add(hash.Hash);
        }

        return hashes;
    }
}
