namespace Etcd.Client;

/// <summary>The result of a rollback.</summary>
public sealed class EtcdRollbackResult
{
    private readonly List<EtcdKey> _restored = [];
    private readonly List<EtcdKey> _deleted = [];
    private readonly List<EtcdKey> _kept = [];
    private readonly List<EtcdKey> _leftOut = [];
    private readonly List<EtcdKey> _leased = [];

    internal EtcdRollbackResult(long revision, long revisionBefore)
    {
        Revision = UndoFromRevision = revision;
        RevisionBefore = revisionBefore;
    }

    /// <summary>The revision whose keys were restored.</summary>
    public long Revision { get; }

    /// <summary>The newest revision before the rollback.</summary>
    public long RevisionBefore { get; }

    /// <summary>To undo the rollback, and keep what others have written, roll back to this revision from <see cref="UndoFromRevision"/>.</summary>
    /// <remarks>
    /// If the rollback stopped, or other writes came between its transactions, the undo cannot tell who gave a key its value of the target.
    /// It then reverts that key too.
    /// </remarks>
    public long UndoToRevision { get; internal set; }

    /// <summary>The <see cref="EtcdRollbackOptions.FromRevision"/> of the undo.</summary>
    public long UndoFromRevision { get; internal set; }

    /// <summary>The number of keys that were restored to their earlier values.</summary>
    public long RestoredCount { get; private set; }

    /// <summary>How many keys were deleted.</summary>
    public long DeletedCount { get; private set; }

    /// <summary>The keys that were restored to their earlier values.</summary>
    public IReadOnlyList<EtcdKey> Restored => _restored;

    /// <summary>The keys that were deleted.</summary>
    public IReadOnlyList<EtcdKey> Deleted => _deleted;

    /// <summary>The keys that were kept, because somebody had written them since the rollback began, or since the revision it started from.</summary>
    public IReadOnlyList<EtcdKey> Kept => _kept;

    /// <summary>The keys that had a lease at the target and were not restored; see <see cref="EtcdRollbackAction.LeaveOut"/>.</summary>
    public IReadOnlyList<EtcdKey> LeftOut => _leftOut;

    /// <summary>The keys that differ but were kept, because they have a live lease; see <see cref="EtcdRollbackOptions.KeepLeases"/>.</summary>
    public IReadOnlyList<EtcdKey> Leased => _leased;

    /// <summary>The prefixes of the schedules that differ but were kept, so that no job runs again and no pause is lifted.</summary>
    public IReadOnlyList<EtcdKey> KeptSchedules { get; internal set; } = [];

    internal void Add(EtcdRollbackChange change, bool countOnly)
    {
        switch (change.Action)
        {
            case EtcdRollbackAction.Restore:
                RestoredCount++;
                break;
            case EtcdRollbackAction.Delete:
                DeletedCount++;
                break;
        }

        List<EtcdKey>? list = change.Action switch
        {
            EtcdRollbackAction.Keep => _kept,
            EtcdRollbackAction.LeaveOut => _leftOut,
            EtcdRollbackAction.KeepLeased => _leased,
            _ when countOnly => null,
            EtcdRollbackAction.Restore => _restored,
            _ => _deleted,
        };
        // A copy, because the key shares its memory with the value.
        list?.Add(change.Key.Memory.ToArray());
    }
}
