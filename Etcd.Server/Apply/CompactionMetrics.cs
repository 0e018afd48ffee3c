using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>
/// etcd's etcd_debugging_mvcc_db_compaction_* metrics. Written by the apply thread, which runs a compaction in small steps; readable
/// from any thread.
/// </summary>
/// <param name="clock">The clock.</param>
internal sealed class CompactionMetrics(TimeProvider clock)
{
    private long _began;
    private long _dropped;
    private long _lastEnded;

    /// <summary>etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds: how long a step delayed entries.</summary>
    public DurationHistogram Pauses { get; } = new(1, 13);

    /// <summary>etcd_debugging_mvcc_db_compaction_total_duration_milliseconds.</summary>
    public DurationHistogram Totals { get; } = new(100, 14);

    /// <summary>etcd_debugging_mvcc_db_compaction_last: end of the last compaction in Unix seconds; zero if there was none.</summary>
    public long LastEnded => Volatile.Read(ref _lastEnded);

    internal long Now => clock.GetTimestamp();

    /// <summary>Records a step.</summary>
    /// <param name="began">The step's start.</param>
    /// <param name="store">The store.</param>
    /// <param name="hasEnded">Whether the step completed a compaction.</param>
    /// <returns>The compaction, if it is complete.</returns>
    internal CompletedCompaction? Count(long began, MvccStore store, bool hasEnded)
    {
        Pauses.Observe(clock.GetElapsedTime(began).TotalMilliseconds);
        _began = _began == 0 ? began : _began;
        if (!hasEnded)
            return null;

        TimeSpan took = clock.GetElapsedTime(_began);
        long dropped = store.DroppedVersions;
        Totals.Observe(took.TotalMilliseconds);
        Volatile.Write(ref _lastEnded, clock.GetUtcNow().ToUnixTimeSeconds());
        var end = new CompletedCompaction(store.FinishedCompactRevision, took, dropped - _dropped);
        _began = 0;
        _dropped = dropped;
        return end;
    }
}

/// <summary>A completed compaction.</summary>
/// <param name="Revision">The revision that was compacted to.</param>
/// <param name="Took">The duration.</param>
/// <param name="Dropped">The number of key versions dropped.</param>
internal readonly record struct CompletedCompaction(long Revision, TimeSpan Took, long Dropped);
