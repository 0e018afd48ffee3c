using Etcd.Bench.Faults.Injection;
using Etcd.Bench.Faults.Scenarios;

namespace Etcd.Bench.Faults;

/// <summary>The faults, in the order of the report.</summary>
internal static class FaultCatalog
{
    // The longest IPv4 packet that can be a bare TCP acknowledgement. Without those, the other direction would stall too.
    private const string WithPayload = "ip length > 80";
    private const string OneInTen = "numgen random mod 10 == 0";

    private static readonly string FromLeader = PeerNetwork.From(Fault.Leader);
    private static readonly string ToLeader = PeerNetwork.To(Fault.Leader);

    public static readonly IReadOnlyList<Fault> All =
    [
        DiskFaults.Slow("slow-follower", "A follower's", Fault.Follower),
        DiskFaults.Slow("slow-leader", "The leader's", Fault.Leader),
        DiskFaults.Slow("slow-all", "Every member's", victim: null) with { ForbidsElections = true },
        DiskFaults.Stalled("stalled-fsync", "The leader's fsync does not return.", DiskCalls.Sync),
        DiskFaults.Stalled("stalled-write", "The leader's writes to its data directory do not return.", DiskCalls.Write),
        ReturningFollower.Fault,
        HeavyTxn.Fault,
        ProcessFaults.UnreadStderr,
        ProcessFaults.Pause,
        ProcessFaults.Kill,
        ProcessFaults.RollingRestart,
        NetworkFaults.Drop("blackhole", "All packets between the leader and its peers are dropped.", Fault.Leader, FromLeader, ToLeader),
        NetworkFaults.Drop("one-way", "The leader's messages arrive, but it receives none.", Fault.Leader, $"{ToLeader} {WithPayload}"),
        NetworkFaults.Drop(
            "cut-link", "The leader and one follower cannot reach each other.", Fault.Follower,
            $"{FromLeader} {PeerNetwork.To(Fault.Follower)}", $"{PeerNetwork.From(Fault.Follower)} {ToLeader}"),
        NetworkFaults.Drop(
            "packet-loss", "The leader's link loses 10 % of the packets in each direction.", Fault.Leader,
            $"{FromLeader} {OneInTen}", $"{ToLeader} {OneInTen}"),
    ];
}
