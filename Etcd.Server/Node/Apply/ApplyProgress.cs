using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// The state machine's progress. Any thread may read it; only the thread inside <see cref="ApplyLoop"/> changes it.
/// </summary>
internal sealed class ApplyProgress(NodeDependencies dependencies, RetryableWriteResults writes)
{
    private long _applied = (long)dependencies.Raft.Applied.Value;
    private long _revision;
    private long _skippedThrough;
    private ulong _missedThrough;
    private ulong _appliedTerm = dependencies.AppliedTerm.Value;
    private volatile bool _isCorrupt = dependencies.Corruption is not null;

    /// <summary>The last index that readers can see.</summary>
    public LogIndex Applied => new((ulong)Volatile.Read(ref _applied));

    /// <summary>
    /// The store's revision after some applied entry; 0 before the first entry. If <see cref="Applied"/> is read afterwards, it is
    /// at or after that entry.
    /// </summary>
    public long Revision => Volatile.Read(ref _revision);

    /// <summary>The last index that is applied or skipped; raft may release entries up to here.</summary>
    public LogIndex DoneThrough => new((ulong)Math.Max(Volatile.Read(ref _applied), Volatile.Read(ref _skippedThrough)));

    /// <summary>Whether nothing can be applied because the store is corrupt.</summary>
    public bool IsCorrupt => _isCorrupt;

    /// <summary>The term of the entry at <see cref="Applied"/>. Other threads may see it a moment earlier.</summary>
    public Term AppliedTerm => new(Volatile.Read(ref _appliedTerm));

    /// <summary>The last index that was skipped, or arrived as part of a whole state.</summary>
    public LogIndex MissedThrough => new(Volatile.Read(ref _missedThrough));

    /// <param name="index">The last entry that readers can see.</param>
    /// <param name="term">Its term.</param>
    /// <param name="revision">The store's revision; 0 if unknown.</param>
    public void Advance(LogIndex index, Term term, long revision = 0)
    {
        Volatile.Write(ref _appliedTerm, term.Value);
        Volatile.Write(ref _applied, (long)index.Value);
        if (revision != 0)
            Volatile.Write(ref _revision, revision);
    }

    public void Skip(LogIndex index)
    {
        MarkMissed(index);
        Volatile.Write(ref _skippedThrough, (long)index.Value);
    }

    /// <summary>
    /// Records that this member has not seen the individual requests up to an index. Call it before advancing to that index.
    /// </summary>
    public void MarkMissed(LogIndex index)
    {
        writes.MarkMissed(index);
        Volatile.Write(ref _missedThrough, index.Value);
    }

    public void MarkCorrupt() => _isCorrupt = true;

    public void MarkRepaired() => _isCorrupt = false;
}
