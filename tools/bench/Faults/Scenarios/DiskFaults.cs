using Etcd.Bench.Faults.Injection;

namespace Etcd.Bench.Faults.Scenarios;

/// <summary>Slow and stalled disks.</summary>
internal static class DiskFaults
{
    private const int SlowSyncMilliseconds = 30;
    private const int PutsPerSecond = 300;

    public static Fault Slow(string name, string whose, int? victim) => new(
        name, $"{whose} fsync takes {SlowSyncMilliseconds} ms longer.", victim,
        (cluster, cancellationToken) => DelayAsync(cluster, TimeSpan.FromMilliseconds(SlowSyncMilliseconds), cancellationToken))
    {
        DiskCalls = DiskCalls.Sync,
        ExtraPutsPerSecond = PutsPerSecond,
        IsHeavy = true,
    };

    public static Fault Stalled(string name, string description, DiskCalls calls) =>
        new(name, description, Fault.Leader, (cluster, cancellationToken) => DelayAsync(cluster, TimeSpan.MaxValue, cancellationToken))
        {
            DiskCalls = calls,
        };

    private static async Task<string> DelayAsync(FaultCluster cluster, TimeSpan delay, CancellationToken cancellationToken)
    {
        List<SlowDisk> disks = [.. cluster.Hosts.Select(host => host.Disk).OfType<SlowDisk>()];
        disks.ForEach(disk => disk.Delay = delay);
        await Task.Delay(Fault.Duration, cancellationToken);
        disks.ForEach(disk => disk.Delay = TimeSpan.Zero);
        int[] delayed = [.. disks.Select(disk => disk.DelayedCalls)];
        return Evidence.Require(delayed.Min() > 0, $"delayed calls: {string.Join(" + ", delayed)}");
    }
}
