namespace Etcd.Server.Archive.Writing;

/// <summary>The archive's lag and restorability on the leader. The archive thread updates it; any thread reads it.</summary>
/// <param name="clock">The clock.</param>
internal sealed class ArchiveStatus(TimeProvider clock)
{
    private const long Never = long.MinValue;

    private long _archivedAt = Never;
    private long _restorableAt = Never;
    private long _conflictSeenAt;

    /// <summary>The time since the archive last had all committed entries; zero on a member that does not write the archive.</summary>
    public TimeSpan Lag => Since(ref _archivedAt) ?? TimeSpan.Zero;

    /// <summary>
    /// The age in seconds of the newest point whose objects an audit found; infinite if there is none, and null on a member that does not lead.
    /// </summary>
    public double? RestorableAge => Since(ref _archivedAt) is null ? null : Since(ref _restorableAt)?.TotalSeconds ?? double.PositiveInfinity;

    /// <summary>When the leader's latest check found another history in the archive, in Unix time; null if it found none.</summary>
    public long? ConflictSeenAt
    {
        get => Volatile.Read(ref _conflictSeenAt) is not 0 and var second ? second : null;
        set => Volatile.Write(ref _conflictSeenAt, value ?? 0);
    }

    /// <summary>Resets the status when this member becomes the leader or a follower.</summary>
    public void Reset(bool leads)
    {
        MarkLost();
        ConflictSeenAt = null;
        Volatile.Write(ref _archivedAt, leads ? clock.GetTimestamp() : Never);
    }

    /// <summary>Records that all entries committed by this timestamp have been archived.</summary>
    public void MarkArchived(long timestamp) => Volatile.Write(ref _archivedAt, timestamp);

    /// <summary>Records that an audit found all objects that a restore needs.</summary>
    public void MarkAudited() => Volatile.Write(ref _restorableAt, _archivedAt);

    /// <summary>Records that the archive has lost objects, so no point is known to be restorable.</summary>
    public void MarkLost() => Volatile.Write(ref _restorableAt, Never);

    private TimeSpan? Since(ref long timestamp) => Volatile.Read(ref timestamp) is not Never and var at ? clock.GetElapsedTime(at) : null;
}
