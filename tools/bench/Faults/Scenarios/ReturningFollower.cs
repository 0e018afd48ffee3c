using System.Diagnostics;
using System.Globalization;

namespace Etcd.Bench.Faults.Scenarios;

/// <summary>A follower that needs a snapshot, whose transfer outlasts the log entries that a leader normally retains.</summary>
internal static class ReturningFollower
{
    private const int StoreMegabytes = 25;
    private const int MegabitsPerSecond = 16;

    public static readonly Fault Fault = new(
        "returning-follower", $"A follower that has missed {StoreMegabytes} MB of writes returns over a link of {MegabitsPerSecond} Mbit/s.",
        Fault.Follower, ReturnAsync)
    {
        // Two keys per txn give more entries than --snapshot-count, so both servers compact their logs.
        PrepareAsync = (cluster, token) => Preload.WithoutFollowerAsync(cluster, StoreMegabytes * 1000, valueBytes: 1000, keysPerTxn: 2, token),
        ExtraPutsPerSecond = 1000,
        IsHeavy = true,
    };

    /// <summary>Counts completed and running transfers, from lines like <c>etcd_network_snapshot_send_success{To="8e9e"} 2</c>.</summary>
    public static int SnapshotsIn(string metrics) => (int)metrics.Split('\n')
        .Select(line => line.Split('{', ' '))
        .Where(parts => parts[0] is "etcd_network_snapshot_send_success" or "etcd_network_snapshot_send_inflights_total")
        .Sum(parts => double.Parse(parts[^1], CultureInfo.InvariantCulture));

    private static async Task<string> ReturnAsync(FaultCluster cluster, CancellationToken cancellationToken)
    {
        await cluster.Network.ThrottleAsync(Fault.Follower, MegabitsPerSecond);
        var minimum = Task.Delay(Fault.Duration, cancellationToken);
        var elapsed = Stopwatch.StartNew();
        cluster.Members[Fault.Follower].Restart();
        bool serves = await Polling.UntilAsync(() => cluster.Clients[Fault.Follower].ServesAsync(cancellationToken), cancellationToken);
        string outcome = FormattableString.Invariant($"{(serves ? "serves" : "**does not serve**")} after {elapsed.Elapsed.TotalSeconds:0.0} s");
        await minimum;

        // Ask the senders: a member that is still catching up may not serve metrics.
        string[] metrics = await Task.WhenAll(
            cluster.Clients.Where((_, member) => member != Fault.Follower).Select(client => client.MetricsAsync(cancellationToken)));
        int snapshots = metrics.Sum(SnapshotsIn);
        long megabytes = await cluster.Network.StopThrottlingAsync(Fault.Follower) / 1_000_000;
        return Evidence.Require(snapshots > 0 && megabytes > 0, $"snapshots: {snapshots}; {outcome}; {megabytes} MB throttled");
    }
}
