using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Etcd.Simulation.Network;

namespace Etcd.Simulation.Liveness;

/// <summary>Checks that a member that returns now catches up with one snapshot, about as fast as its link allows.</summary>
/// <param name="cluster">The cluster.</param>
/// <param name="leader">The leader.</param>
/// <param name="laggard">The member.</param>
/// <param name="spareBytesPerSecond">The link's bandwidth minus the write rate.</param>
internal sealed class CatchUpChecker(SimCluster cluster, Machine leader, Machine laggard, long spareBytesPerSecond)
{
    // A starting member publishes its attributes before it serves. If the snapshot skips that entry, the request times out first.
    private const long StartupMax = 10 * Scheduler.Second;
    private const int LagEntriesMax = 5;

    private readonly long _returnedAt = cluster.Scheduler.Now;
    private readonly LinkTraffic _before = cluster.Network.Traffic(leader.Id, laggard.Id);

    /// <exception cref="SimulationFailure">It needs a second snapshot, or twice the time that its link explains.</exception>
    public bool HasCaughtUp()
    {
        LinkTraffic traffic = cluster.Network.Traffic(leader.Id, laggard.Id);
        if (traffic.Snapshots - _before.Snapshots > 1)
            throw Failure("needs a second snapshot");

        long transferTime = (traffic.SnapshotBytes - _before.SnapshotBytes) * Scheduler.Second / spareBytesPerSecond;
        if (cluster.Scheduler.Now - _returnedAt > StartupMax + (2 * transferTime))
            throw Failure("has not caught up");

        return laggard.SimMemberProcess is { IsServing: true } simMemberProcess && simMemberProcess.Applied + LagEntriesMax >= cluster.Consensus.Committed;
    }

    private SimulationFailure Failure(string what) => new(
        "catch-up",
        $"{laggard.Name} {what} {(cluster.Scheduler.Now - _returnedAt) / Scheduler.Millisecond} ms after its return, with "
        + $"{spareBytesPerSecond} B/s to spare: {laggard.SimMemberProcess?.Describe()}; the cluster has committed {cluster.Consensus.Committed}");
}
