using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle;
using Etcd.Server.Membership;
using Etcd.Server.Peers.Services;
using Etcd.Server.Primitives;
using Etcd.TestKit.Members;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Clusters;

/// <summary>How a learner that has joined asks for its promotion.</summary>
public sealed class LearnerSelfPromotionTests
{
    [Fact]
    public async Task A_request_that_is_never_answered_is_repeated()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        ServerMember leader = cluster["m1"].Member;
        var self = new MemberId(2);
        var state = new ClusterState(leader.ClusterId);
        state.Put(leader.Members[0]);
        state.Put(leader.Members[0] with { Id = self, IsLearner = true });
        var starts = new StartRecords(OsFileSystem.Instance, cluster.DataDir("m2"), syncs: false);
        starts.BeginReplacement(wasVoter: true);
        var learner = new LearnerSelfPromotion(
            self, leader.Node, state, new SilentOnce(state), starts, TimeSpan.FromMilliseconds(1), TimeProvider.System, NullLogger.Instance);

        await learner.RequestPromotionAsync(cancel).WaitAsync(Patience, cancel);

        Assert.False(starts.IsReplaced);
    }

    private sealed class SilentOnce(ClusterState state) : UnreachablePeers
    {
        private int _requests;

        public override async Task PromoteReplacementAsync(IReadOnlyList<string> leaderUrls, MemberId learner, CancellationToken cancellation)
        {
            if (++_requests == 1)
                await Task.Delay(Timeout.Infinite, cancellation);

            state.Put(state.Current.Find(learner)! with { IsLearner = false });
        }
    }
}
