using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Clusters;

/// <summary>An operator or NTP may set the system's date back. That must not make waits longer.</summary>
public sealed class ClockChangeTests
{
    private readonly SetClock _clock = new();

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_healthy_cluster_takes_a_member_after_the_date_was_set_back()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(2, static options => options with { StrictReconfigCheck = true }, _clock);
        RunningMember member = await cluster.WaitForLeaderAsync();
        var learner = new MemberAddRequest { PeerURLs = { cluster.Name("m3") }, IsLearner = true };

        _clock.SetDateBack();

        await member.DoAsync("a new member", async () =>
        {
            // The answer of an earlier try may have been lost.
            if (member.Member.Members.Count == 2)
                await member.Cluster.MemberAdd(learner, new TestCall(TestContext.Current.CancellationToken));
        });
        Assert.Single(member.Member.Members, static m => m.IsLearner);
    }

    [Fact]
    public async Task A_warning_is_repeated_after_the_date_was_set_back()
    {
        var throttle = new LoggerThrottle(_clock, TimeSpan.FromMilliseconds(1));
        Assert.True(throttle.IsDue());

        _clock.SetDateBack();

        await UntilAsync(throttle.IsDue, "the next warning");
    }

    private sealed class SetClock : TimeProvider
    {
        private volatile int _hours;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddHours(_hours);

        public void SetDateBack() => _hours = -1;
    }
}
