using Etcd.Server.Primitives;

namespace Etcd.Server.Snapshots;

/// <summary>Data for etcd's metrics about .snap files. The log's writer updates it; any thread may read it.</summary>
/// <param name="clock">The clock.</param>
internal sealed class SnapshotMetrics(TimeProvider clock)
{
    /// <summary>etcd_debugging_snap_save_marshalling_duration_seconds.</summary>
    public DurationHistogram Encodings { get; } = new(0.001, 14);

    /// <summary>etcd_snap_fsync_duration_seconds.</summary>
    public DurationHistogram Syncs { get; } = new(0.001, 14);

    /// <summary>etcd_debugging_snap_save_total_duration_seconds.</summary>
    public DurationHistogram Saves { get; } = new(0.001, 14);

    internal long Now => clock.GetTimestamp();

    internal void Observe(DurationHistogram histogram, long began) => histogram.Observe(clock.GetElapsedTime(began));
}
