using System.IO.Pipelines;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Lease;
using Etcd.Server.Api.Watch;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lease;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Api;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using LeaseStatus = Etcd.Server.Lease.LeaseStatus;

namespace Etcd.Server.Tests.Clusters;

/// <summary>
/// Goal: members that were started from flags are one cluster: each serves, one that ends is missed by nobody, members come and go.
/// Method: whole members in this process over loopback; what must come is waited for with a deadline.
/// </summary>
[Collection(nameof(ClusterTests))]
[Trait("Category", "CI")]
public sealed class ClusterTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_member_serves_and_one_that_is_killed_catches_up()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        foreach (RunningMember member in cluster.Running.Values)
            await member.PutAsync(member.Name, "first");

        foreach (RunningMember member in cluster.Running.Values)
        {
            Assert.Equal("first", await member.GetAsync("m1"));
            Assert.Equal("first", await member.GetAsync("m3"));
            Assert.Equal(["m1", "m2", "m3"], member.Member.Members.Select(m => m.Name).Order());
            await UntilAsync(() => member.Member.ClusterVersion == EtcdVersion.Cluster, "an agreed version");
        }

        RunningMember leader = await cluster.WaitForLeaderAsync();
        await cluster.KillAsync(leader.Name);
        RunningMember other = cluster.Running.Values.First();
        await other.PutAsync("m1", "second");
        Assert.NotEqual(leader.Member.MemberId, other.Member.Leader);

        RunningMember back = await cluster.StartAsync(leader.Name);
        await back.StartedAsync();
        Assert.Equal("second", await back.GetAsync("m1"));
        Assert.Equal(leader.Member.MemberId, back.Member.MemberId);
        await UntilAsync(() =>
            cluster.Running.Values.Select(m => m.Member.Applied).Distinct().Count() == 1, "the same applied index");
        Assert.Single(await HashesAsync(cluster));
    }

    [Fact]
    public async Task A_member_comes_as_a_learner_is_promoted_and_goes_for_good()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember follower = await cluster.WaitForFollowerAsync();
        // Nobody can join a cluster that has not agreed on a version yet.
        await UntilAsync(() => cluster.Running.Values.All(m => m.Member.ClusterVersion is not null), "a version");
        string url = cluster.Name("m4");
        MemberAddResponse added = await follower.Cluster.MemberAdd(
            new MemberAddRequest { PeerURLs = { url }, IsLearner = true }, new TestCall(Cancel));
        Assert.Equal((4, true, "", 0L), (added.Members.Count, added.Member.IsLearner, added.Member.Name, added.Header.Revision));
        await RefusedAsync(EtcdErrors.PeerUrlExists, () => follower.Cluster.MemberAdd(
            new MemberAddRequest { PeerURLs = { url, "http://127.0.0.1:2" } }, new TestCall(Cancel)));
        await RefusedAsync(EtcdErrors.TooManyLearners, () => follower.Cluster.MemberAdd(
            new MemberAddRequest { PeerURLs = { "http://127.0.0.1:1" }, IsLearner = true }, new TestCall(Cancel)));
        await RefusedAsync(EtcdErrors.LearnerNotReady, () => PromoteAsync(follower, added.Member.ID));

        RunningMember learner = await cluster.StartAsync("m4", InitialClusterState.Existing);
        Assert.Equal(added.Member.ID, learner.Member.MemberId.Value);
        await learner.StartedAsync();
        await follower.PutAsync("k", "v");
        await UntilAsync(() => learner.GetHere("k") == "v", "the learner to follow");
        Assert.True(learner.Member.IsLearner);

        // 3.6.12: new URLs make no voter of a learner.
        await follower.Cluster.MemberUpdate(new MemberUpdateRequest { ID = added.Member.ID, PeerURLs = { url } }, new TestCall(Cancel));
        Assert.True(follower.Member.Members.Single(m => m.Id.Value == added.Member.ID).IsLearner);

        MemberPromoteResponse? promoted = null;
        await UntilAsync(async () =>
        {
            try
            {
                promoted = await PromoteAsync(follower, added.Member.ID);
                return true;
            }
            catch (EtcdErrorException e) when (e.Error == EtcdErrors.LearnerNotReady)
            {
                return false;
            }
        }, "the leader to know how far the learner is");
        Assert.False(promoted!.Members.Single(m => m.ID == added.Member.ID).IsLearner);
        await RefusedAsync(EtcdErrors.MemberNotLearner, () => PromoteAsync(follower, added.Member.ID));
        await UntilAsync(() => !learner.Member.IsLearner, "the promotion to arrive");
        await learner.PutAsync("k", "w");

        MemberRemoveResponse removed = await follower.Cluster.MemberRemove(new MemberRemoveRequest { ID = added.Member.ID }, new TestCall(Cancel));
        Assert.Equal(3, removed.Members.Count);
        await learner.Member.Removed.WaitAsync(Patience, Cancel);
        await RefusedAsync(EtcdErrors.MemberNotFound, () => follower.Cluster.MemberRemove(
            new MemberRemoveRequest { ID = added.Member.ID }, new TestCall(Cancel)));
        await RefusedAsync(EtcdErrors.MemberNotFound, () => follower.Cluster.MemberUpdate(
            new MemberUpdateRequest { ID = added.Member.ID }, new TestCall(Cancel)));
        await RefusedAsync(EtcdErrors.MemberBadUrls, () => follower.Cluster.MemberUpdate(
            new MemberUpdateRequest { ID = removed.Members[0].ID }, new TestCall(Cancel)));

        // It remembers its removal.
        await cluster.KillAsync("m4");
        Exception exit = await Assert.ThrowsAsync<InvalidOperationException>(() => cluster.StartAsync("m4", InitialClusterState.Existing));
        Assert.Equal("m4 has exited with 0", exit.Message);
        Assert.Equal("w", await follower.GetAsync("k"));
    }

    [Fact]
    public async Task A_member_that_comes_late_raises_the_clusters_version()
    {
        await using var cluster = new InProcessCluster();
        string[] names = ["m1", "m2", "m3"];
        foreach (string name in names)
            cluster.Name(name);

        await Task.WhenAll(cluster.StartAsync("m1"), cluster.StartAsync("m2"));
        RunningMember leader = await cluster.WaitForLeaderAsync();
        // As in etcd: one that everybody can work with, until the last one has said what it is.
        await UntilAsync(() => leader.Member.ClusterVersion == "3.0.0", "a version");
        await cluster.StartAsync("m3");
        await UntilAsync(() => cluster.Running.Values.All(m => m.Member.ClusterVersion == "3.7.0"), "the version of all");
    }

    [Fact]
    public async Task Joining_member_must_be_listed_in_both_flags_and_cluster()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        cluster.Name("m2");
        ClusterStartException error = await Assert.ThrowsAsync<ClusterStartException>(
            () => cluster.StartAsync("m2", InitialClusterState.Existing));
        Assert.EndsWith("member count is unequal", error.Message, StringComparison.Ordinal);
        cluster.Forget("m2");
        await cluster["m1"].Cluster.MemberAdd(new MemberAddRequest { PeerURLs = { $"http://127.0.0.1:{FreePorts.Take()}" } }, new TestCall(Cancel));
        cluster.Name("m2");
        error = await Assert.ThrowsAsync<ClusterStartException>(() => cluster.StartAsync("m2", InitialClusterState.Existing));
        Assert.Contains("PeerURLs: no match found for existing member", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Leases_are_renewed_through_each_member_and_live_on_with_a_new_leader()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember follower = await cluster.WaitForFollowerAsync();
        LeaseId lease = await follower.GrantAsync(600);
        foreach (RunningMember member in cluster.Running.Values)
        {
            Assert.Equal(600, await member.Member.Api.LeaseRenewals.RenewAsync(lease, Cancel));
            LeaseTimeToLive known = await member.Member.Api.LeaseRenewals.TimeToLiveAsync(lease, withKeys: true, Cancel);
            Assert.Equal((LeaseStatus.Ok, 600L), (known.Status, known.GrantedSeconds));
            Assert.InRange(known.RemainingSeconds, 500, 600);
            Assert.Equal(0, await member.Member.Api.LeaseRenewals.RenewAsync(new LeaseId(7), Cancel));
            Assert.Equal(LeaseStatus.NotFound, (await member.Member.Api.LeaseRenewals.TimeToLiveAsync(new LeaseId(7), false, Cancel)).Status);
        }

        await cluster.KillAsync((await cluster.WaitForLeaderAsync()).Name);
        await cluster.WaitForLeaderAsync();
        foreach (RunningMember member in cluster.Running.Values)
        {
            LeaseTimeToLive known = await member.Member.Api.LeaseRenewals.TimeToLiveAsync(lease, withKeys: false, Cancel);
            Assert.Equal((LeaseStatus.Ok, 600L), (known.Status, known.GrantedSeconds));
            Assert.Equal(600, await member.Member.Api.LeaseRenewals.RenewAsync(lease, Cancel));
        }
    }

    [Fact]
    public async Task A_watch_through_a_follower_sees_what_the_leader_takes()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember follower = await cluster.WaitForFollowerAsync();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        var answers = new Pipe();
        var requests = new OneRequest<WatchRequest>(new WatchRequest
        {
            CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("w"), StartRevision = 1 },
        });
        Task call = new WatchService(follower.Member.Api).Watch(requests, answers.Writer, new TestCall(end.Token));
        await (await cluster.WaitForLeaderAsync()).PutAsync("w", "x");
        await using Stream responses = answers.Reader.AsStream();
        Assert.True(WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses)).Created);
        Assert.Equal("x", WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses)).Events[0].Kv.Value.ToStringUtf8());
        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<RpcException>(() => call);
    }

    [Fact]
    public async Task Streams_that_require_a_leader_end_after_a_long_time_without_one()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(
            3, options => options with { HeartbeatMilliseconds = 20, ElectionMilliseconds = 200 });
        RunningMember left = await cluster.WaitForFollowerAsync();
        var headers = new Grpc.Core.Metadata { { "hasleader", "true" } };
        Task stream = new LeaseService(left.Member.Api).LeaseKeepAlive(
            new OneRequest<LeaseKeepAliveRequest>(null), new NoAnswers<LeaseKeepAliveResponse>(), new TestCall(Cancel, headers));
        foreach (string name in cluster.Running.Keys.Where(n => n != left.Name).ToArray())
            await cluster.KillAsync(name);

        await RefusedAsync(EtcdErrors.NoLeader, () => stream);
        await UntilAsync(() => left.Member.Leader.IsNone, "no leader");
    }

    private static Task<MemberPromoteResponse> PromoteAsync(RunningMember at, ulong id) =>
        at.Cluster.MemberPromote(new MemberPromoteRequest { ID = id }, new TestCall(Cancel));

    /// <summary>
    /// Asks again where the leadership has changed meanwhile, as a client does, or where the leader has written something that the others have not
    /// confirmed yet: that counts before any other reason not to promote a member. A refusal changes nothing.
    /// </summary>
    private static async Task RefusedAsync(EtcdError expected, Func<Task> call)
    {
        EtcdError error;
        using var patience = new CancellationTokenSource(Patience);
        do
        {
            error = (await Assert.ThrowsAsync<EtcdErrorException>(call)).Error;
        }
        while (error != expected && !patience.IsCancellationRequested
            && (error.Code == Grpc.Core.StatusCode.Unavailable || error == EtcdErrors.LearnerNotReady));

        Assert.Equal(expected, error);
    }

    private static async Task<HashSet<uint>> HashesAsync(InProcessCluster cluster)
    {
        var hashes = new HashSet<uint>();
        foreach (RunningMember member in cluster.Running.Values)
            hashes.Add((await member.Member.PeerServices.HashKvAsync(0, Cancel)).Hash);

        return hashes;
    }

    /// <summary>Asks once, and then nothing more until the call ends.</summary>
    private sealed class OneRequest<T>(T? request) : IAsyncStreamReader<T>
        where T : class
    {
        private bool _asked = request is null;

        public T Current => request!;

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (_asked)
                await Task.Delay(Timeout.Infinite, cancellationToken);

            return _asked = true;
        }
    }

    private sealed class NoAnswers<T> : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => Task.CompletedTask;
    }
}
