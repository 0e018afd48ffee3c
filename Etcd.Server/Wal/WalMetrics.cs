using Etcd.Server.Primitives;

namespace Etcd.Server.Wal;

/// <summary>Data for etcd's etcd_disk_wal_* metrics. The log's writer updates it; any thread may read it.</summary>
/// <param name="clock">The clock.</param>
/// <param name="slow">Called by the log's writer with the duration of a slow sync. Must return soon.</param>
internal sealed class WalMetrics(TimeProvider clock, Action<TimeSpan>? slow = null)
{
    /// <summary>Longer syncs count as slow, as in etcd.</summary>
    public static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(1);

    private long _writtenBytes;

    /// <summary>etcd_disk_wal_fsync_duration_seconds; empty if syncs are turned off.</summary>
    public DurationHistogram Syncs { get; } = new(0.001, 14);

    /// <summary>etcd_disk_wal_write_duration_seconds.</summary>
    public DurationHistogram Writes { get; } = new(0.001, 14);

    /// <summary>etcd_disk_wal_write_bytes_total.</summary>
    public long WrittenBytes => Volatile.Read(ref _writtenBytes);

    internal long Now => clock.GetTimestamp();

    internal long Wrote(long began, long bytesEver)
    {
        Volatile.Write(ref _writtenBytes, bytesEver);
        return Observe(Writes, began);
    }

    internal void Synced(long began)
    {
        TimeSpan took = clock.GetElapsedTime(began, Observe(Syncs, began));
        if (took > SlowSync)
            slow?.Invoke(took);
    }

    private long Observe(DurationHistogram histogram, long began)
    {
        long now = clock.GetTimestamp();
        histogram.Observe(clock.GetElapsedTime(began, now));
        return now;
    }
}
