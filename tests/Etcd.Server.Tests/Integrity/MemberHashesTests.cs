using System.Reflection;
using Etcd.Server.Integrity;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Node;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: the hash of a store that takes long to go through comes from the others, too. Method: a clock by which this member's own hash has
/// taken a minute, and which tells how long the others are waited for.
/// </summary>
public sealed class MemberHashesTests
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(7);

    [Fact]
    public async Task Peer_hash_timeout_allows_for_the_local_hash_duration()
    {
        var cluster = new ClusterState(7);
        cluster.Replace([TestCluster.NewMember(1), TestCluster.NewMember(2)], [], null, null);
        var clock = new SlowClock();
        IPeerCalls calls = DispatchProxy.Create<IPeerCalls, Answers>();
        var hashes = new MemberHashes(new RepairDependencies
        {
            Self = new MemberId(1),
            Store = new MvccStore(),
            Cluster = cluster,
            Peers = new RecordingPeers([]) { Active = _ => TimeSpan.MaxValue },
            Calls = calls,
            RequestTimeout = CallTimeout,
            Clock = clock,
            Log = NullLogger.Instance,
            // For repairs only.
            Node = null!,
            Machine = null!,
            Folder = null!,
            Files = null!,
            SnapshotFolder = "",
            Metrics = null!,
        });
        CancellationToken stop = TestContext.Current.CancellationToken;
        Assert.NotNull(Assert.Single(await hashes.AskPeersAsync(0, stop)).Hash);
        Assert.Equal([CallTimeout], clock.Waits);
        await hashes.HashAsync(stop);
        await hashes.AskPeersAsync(0, stop);
        Assert.InRange(clock.Waits[1], CallTimeout + SlowClock.Step, TimeSpan.FromMinutes(10));
    }

    /// <summary>Another member, which answers every question with its hash.</summary>
    public class Answers : DispatchProxy
    {
        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) => Task.FromResult(new PeerHash(1, 2, 3, 4));
    }

    /// <summary>Later by a step with each look at it. Its timers do not fire.</summary>
    private sealed class SlowClock : TimeProvider
    {
        private long _now;

        public static TimeSpan Step { get; } = TimeSpan.FromMinutes(1);

        public List<TimeSpan> Waits { get; } = [];

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _now += Step.Ticks;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Waits.Add(dueTime);
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, period);
        }
    }
}
