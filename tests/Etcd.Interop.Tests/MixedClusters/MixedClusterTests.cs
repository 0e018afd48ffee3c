using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Interop.Tests.MixedClusters;

/// <summary>
/// Goal: members of etcd 3.5 and of this project, which claims to be 3.5, are one cluster (docs/migrate.md, Mixed clusters, says what that
/// is good for and where it ends). Method: three processes of the one, a learner of the other that is promoted and made to lead.
/// </summary>
[Collection(ClusterQueues.Main)]
[Needs("etcd")]
public sealed class MixedClusterTests
{
    private const int Keys = 500;

    private static readonly string[] OursFlags = ["--unsafe-no-fsync", "--strict-reconfig-check=false", "--claimed-version=3.5"];
    private static readonly string[] EtcdFlags = ["--unsafe-no-fsync", "--strict-reconfig-check=false"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_learner_of_the_other_kind_follows_votes_and_leads(bool oursFound)
    {
        (ServerProgram founders, ServerProgram joins) = oursFound ? (ServerProgram.Ours, ServerProgram.Real) : (ServerProgram.Real, ServerProgram.Ours);
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(4);
        await using var cluster = ServerCluster.Create(founders, [.. places.Take(3)], oursFound ? OursFlags : EtcdFlags);
        ClusterMember leader = await cluster.StartAsync(Token);
        await Load.PutAsync(cluster, "before", Keys, Token);
        ulong added = await cluster.AddMemberAsync(leader, places[3].PeerUrl, isLearner: true, Token);

        ClusterMember joined = cluster.Add(places[3], joins);
        joined.Flags = oursFound ? EtcdFlags : OursFlags;
        await joined.StartAsync(Token);
        await cluster.WaitUntilLevelAsync(Token);
        await Load.RequireAsync(joined, "before", Keys, Token);
        await cluster.ChangeMembersAsync(
            leader, members => PromoteAsync(members, added), list => list.Members.Any(m => m.ID == added && !m.IsLearner), Token);
        await cluster.WaitUntilKnownAsync(joined, cluster.Members, Token);
        await Load.PutAsync(cluster, "between", Keys, Token, [joined]);
        await MemberContents.RequireEqualAsync(cluster, Token);

        await cluster.MakeLeaderAsync(joined, Token);
        await Load.PutAsync(cluster, "after", Keys, Token);
        await UseLeaseAsync(leader);
        await MemberContents.RequireEqualAsync(cluster, Token);
        foreach (ClusterMember member in cluster.Members)
            await Load.RequireAsync(member, "after", Keys, Token);
    }

    [Fact]
    public async Task A_write_that_our_limits_refuse_is_applied_by_all_if_etcd_admits_it()
    {
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(2);
        string[] limits = ["--user-limits=*:write-bytes=10KB/720h", "--quota-reserve-percent=10", "--quota-auto-disarm"];
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, [places[0]], [.. OursFlags, .. limits]);
        ClusterMember ours = await cluster.StartAsync(Token);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[8000]) };
        await new KV.KVClient(ours.Channel).PutAsync(put, cancellationToken: Token);
        ulong added = await cluster.AddMemberAsync(ours, places[1].PeerUrl, isLearner: true, Token);
        ClusterMember etcd = cluster.Add(places[1], ServerProgram.Real);
        etcd.Flags = EtcdFlags;
        await etcd.StartAsync(Token);
        await cluster.ChangeMembersAsync(
            ours, members => PromoteAsync(members, added), list => list.Members.Any(m => m.ID == added && !m.IsLearner), Token);
        await cluster.WaitUntilKnownAsync(etcd, cluster.Members, Token);

        RpcException refused = await Assert.ThrowsAsync<RpcException>(
            () => new KV.KVClient(ours.Channel).PutAsync(put, cancellationToken: Token).ResponseAsync);
        await Load.PutAsync(cluster, "beyond", Keys, Token, [etcd]);

        Assert.Equal("user_write_bytes", refused.Trailers.GetValue("etcd-limit"));
        await Load.RequireAsync(ours, "beyond", Keys, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
    }

    private static async Task PromoteAsync(Cluster.ClusterClient members, ulong id)
    {
        try
        {
            await members.MemberPromoteAsync(new MemberPromoteRequest { ID = id }, cancellationToken: Token);
        }
        catch (RpcException e) when (e.Status.Detail == "etcdserver: can only promote a learner member which is in sync with leader")
        {
            // It will be.
        }
    }

    /// <summary>Granted, renewed and revoked through one that does not lead: the leader, of the other kind, keeps its time.</summary>
    private static async Task UseLeaseAsync(ClusterMember follower)
    {
        var leases = new Lease.LeaseClient(follower.Channel);
        LeaseGrantResponse lease = await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 100 }, cancellationToken: Token);
        await new KV.KVClient(follower.Channel).PutAsync(
            new PutRequest { Key = ByteString.CopyFromUtf8("leased"), Lease = lease.ID }, cancellationToken: Token);
        using (AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> alive = leases.LeaseKeepAlive(cancellationToken: Token))
        {
            await alive.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease.ID }, Token);
            Assert.True(await alive.ResponseStream.MoveNext(Token));
            Assert.Equal(100, alive.ResponseStream.Current.TTL);
        }

        LeaseTimeToLiveResponse left = await leases.LeaseTimeToLiveAsync(
            new LeaseTimeToLiveRequest { ID = lease.ID, Keys = true }, cancellationToken: Token);
        Assert.Equal(["leased"], left.Keys.Select(k => k.ToStringUtf8()));
        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease.ID }, cancellationToken: Token);
    }
}
