using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>
/// One member's log: its entries in memory, and how far it has been passed to the WAL, become durable, been committed, been passed to the
/// state machine, and been applied. Invariants: forgotten &lt;= applied (except while a snapshot is being installed); applied &lt;= passed on
/// &lt;= min(committed, durable); committed &lt;= last. Committed entries are never replaced.
/// </summary>
internal sealed class RaftLog
{
    private readonly EntryChunks _entries;
    private readonly PendingAppends _reports = new();
    private LogIndex _toAppend;
    private LogIndex _toApply;
    private LogIndex _takenMost;
    private LogIndex _restored;
    private Snapshot? _pendingSnapshot;

    // Size of the committed entries that are not applied.
    private long _unappliedBytes;

    // Size of the applied entries that are still in memory.
    private long _retainedBytes;

    /// <summary>Starts from the recovered log.</summary>
    public RaftLog(RecoveredLog recovered)
    {
        LogIndex start = recovered.Snapshot?.Index ?? default;
        _entries = new EntryChunks(start, recovered.Snapshot?.Term ?? default);
        foreach (Entry entry in recovered.Entries)
        {
            Invariant.Check(!(entry.Term < LastTerm), "terms never fall in a log");
            _entries.Append(entry);
        }

        Invariant.Check(recovered.Applied >= start && recovered.Applied <= Last, "what is applied is in the durable log");
        Committed = recovered.HardState.Commit > recovered.Applied ? recovered.HardState.Commit : recovered.Applied;
        Invariant.Check(Committed <= Last, "the commit index is not beyond the durable log");
        Applied = recovered.Applied;
        Durable = Last;
        _unappliedBytes = CostBetween(Applied, Committed);
        _retainedBytes = CostBetween(Forgotten, Applied);
        _takenMost = Last;
        _toAppend = Last.Next;
        _toApply = Applied.Next;
    }

    /// <summary>The index before the first entry in memory.</summary>
    public LogIndex Forgotten => _entries.Forgotten;

    public LogIndex Last => _entries.Last;

    public Term LastTerm => _entries.TermAt(_entries.Last);

    /// <summary>The highest index known to be committed.</summary>
    public LogIndex Committed { get; private set; }

    /// <summary>The highest index reported as applied.</summary>
    public LogIndex Applied { get; private set; }

    /// <summary>The index up to which the current log is durable in the WAL.</summary>
    public LogIndex Durable { get; private set; }

    /// <summary>Whether a snapshot has replaced the log but is not yet reported as installed.</summary>
    public bool IsInstalling => Applied < _restored;

    /// <summary>The index of the last snapshot that replaced the log; zero if there was none.</summary>
    public LogIndex Restored => _restored;

    /// <summary>Memory used by committed entries that are not applied: their data, plus <see cref="EntryChunks.EntryFootprintBytes"/> each.</summary>
    public long UnappliedBytes => _unappliedBytes;

    /// <summary>Whether there is anything to pass to the WAL.</summary>
    public bool HasAppends => _toAppend <= Last || _pendingSnapshot is not null;

    /// <summary>Whether there is anything to pass to the state machine.</summary>
    public bool HasCommitted => _toApply <= Committed && _toApply <= Durable;

    /// <summary>The term at an index; zero if unknown.</summary>
    public Term TermOrZero(LogIndex index) => _entries.Knows(index) ? _entries.TermAt(index) : default;

    /// <summary>Whether the log has an entry with this index and term.</summary>
    public bool Matches(LogIndex index, Term term) => _entries.Knows(index) && _entries.TermAt(index) == term;

    /// <summary>Whether a log with this end is at least as complete as this one (raft thesis 3.6.1).</summary>
    public bool IsUpToDate(LogIndex last, Term term) => term > LastTerm || (term == LastTerm && last >= Last);

    /// <summary>Slices entries for a message; see <see cref="EntryChunks.Slice"/>.</summary>
    public ReadOnlyMemory<Entry> Slice(LogIndex from, long bytesMax, out long payload, out long bytes) =>
        _entries.Slice(from, bytesMax, out payload, out bytes);

    /// <summary>Appends an entry as leader.</summary>
    public void Append(Term term, EntryType type, ReadOnlyMemory<byte> data) =>
        _entries.Append(new Entry(term, Last.Next, type, data));

    /// <summary>
    /// Appends a leader's entries as follower, if the logs agree just before them (raft thesis 3.5). Existing entries stay; the first one
    /// that differs is replaced, together with all after it.
    /// </summary>
    /// <returns>
    /// False, with nothing changed, if the logs do not agree, or if the entries would replace committed ones, which no leader does.
    /// </returns>
    public bool TryAppend(LogIndex previous, Term previousTerm, ReadOnlySpan<Entry> entries)
    {
        if (!Matches(previous, previousTerm))
            return false;

        int first = FirstNew(entries);
        if (first == entries.Length)
            return true;

        LogIndex index = entries[first].Index;
        if (index <= Committed)
            return false;

        if (index <= Last)
        {
            Replace(index);
            _entries.TruncateFrom(index);
        }

        foreach (ref readonly Entry entry in entries[first..])
            _entries.Append(entry);

        return true;
    }

    /// <summary>
    /// Finds the highest index, at most the given one, whose term is not above the given one, and returns it with its term (zero if unknown).
    /// After a refused append, both sides use this to skip whole terms in which the logs cannot agree (raft thesis 3.5).
    /// </summary>
    public (LogIndex Index, Term Term) FindConflict(LogIndex index, Term term)
    {
        for (; index > default(LogIndex); index = new LogIndex(index.Value - 1))
        {
            Term ours = TermOrZero(index);
            if (!(ours > term))
                return (index, ours);
        }

        return (index, default);
    }

    /// <summary>Advances the commit index to the leader's, but not beyond the end of this log.</summary>
    public void CommitTo(LogIndex index)
    {
        if (index > Committed)
        {
            LogIndex before = Committed;
            Committed = index < Last ? index : Last;
            _unappliedBytes += CostBetween(before, Committed);
        }
    }

    /// <summary>Total size of the data of some entries.</summary>
    /// <param name="after">The index before the first entry.</param>
    /// <param name="through">The index of the last entry.</param>
    public long PayloadBetween(LogIndex after, LogIndex through)
    {
        long bytes = 0;
        for (LogIndex at = after.Next; at <= through; at = at.Next)
            bytes += _entries[at].Data.Length;

        return bytes;
    }

    /// <summary>Whether a configuration change is committed but not applied.</summary>
    public bool HasUnappliedConfChange()
    {
        for (LogIndex at = (Applied > Forgotten ? Applied : Forgotten).Next; at <= Committed; at = at.Next)
        {
            if (IsConfChange(_entries[at].Type))
                return true;
        }

        return false;
    }

    /// <summary>Whether an entry of this type changes the configuration.</summary>
    public static bool IsConfChange(EntryType type) => type is EntryType.ConfChange or EntryType.ConfChangeV2;

    /// <summary>Replaces the whole log with a leader's snapshot, which is ahead of this member's commit index.</summary>
    public void Restore(Snapshot snapshot)
    {
        Invariant.Check(snapshot.Index > Committed, "a snapshot only goes forward");
        Replace(Committed.Next);
        _entries.Restart(snapshot.Index, snapshot.Term);
        _unappliedBytes = 0;
        _retainedBytes = 0;
        Committed = snapshot.Index;
        _toAppend = snapshot.Index.Next;
        _toApply = snapshot.Index.Next;
        _restored = snapshot.Index;
        _pendingSnapshot = snapshot;
    }

    /// <summary>Passes a snapshot and new entries to the WAL.</summary>
    public void TakeAppends(Ready into)
    {
        into.Snapshot = _pendingSnapshot;
        LogIndex end = _pendingSnapshot?.Index ?? default;
        Term endTerm = _pendingSnapshot?.Term ?? default;
        _pendingSnapshot = null;
        for (; _toAppend <= Last; _toAppend = _toAppend.Next)
        {
            ref readonly Entry entry = ref _entries[_toAppend];
            into.Entries.Add(entry);
            end = entry.Index;
            endTerm = entry.Term;
        }

        if (end > default(LogIndex))
        {
            _reports.Add(end, endTerm);
            _takenMost = end > _takenMost ? end : _takenMost;
        }
    }

    /// <summary>Passes entries that are committed and durable here to the state machine.</summary>
    public void TakeCommitted(List<Entry> into)
    {
        LogIndex end = Committed < Durable ? Committed : Durable;
        for (; _toApply <= end; _toApply = _toApply.Next)
            into.Add(_entries[_toApply]);
    }

    /// <summary>A write to the WAL is durable.</summary>
    /// <returns>Whether this makes more of the current log durable.</returns>
    public bool OnAppended(LogIndex index, Term term)
    {
        Invariant.Check(index <= _takenMost, "only what was taken can have become durable");
        LogIndex proves = _reports.Take(index, term);
        if (proves <= Durable)
            return false;

        Durable = proves;
        return true;
    }

    /// <summary>Entries or a snapshot were applied.</summary>
    /// <param name="index">The last applied index.</param>
    public void OnApplied(LogIndex index)
    {
        Invariant.Check(index < _toApply && index >= Applied, "only what was taken can have been applied, once");
        // Entries that a snapshot replaced are not in memory and were not counted.
        long bytes = CostBetween(Applied > Forgotten ? Applied : Forgotten, index);
        _unappliedBytes -= bytes;
        _retainedBytes += bytes;
        Applied = index;
    }

    /// <summary>Drops applied entries from memory, up to and including an index.</summary>
    public void Forget(LogIndex index)
    {
        Invariant.Check(index <= Applied, "only applied entries are dropped");
        _retainedBytes -= CostBetween(Forgotten, index);
        _entries.ForgetThrough(index);
    }

    /// <summary>Drops the oldest applied entries until the rest fits into a number of bytes, but none after an index.</summary>
    public void LimitRetained(long bytesMax, LogIndex through)
    {
        while (_retainedBytes > bytesMax && Forgotten < through)
            Forget(Forgotten.Next);
    }

    private long CostBetween(LogIndex after, LogIndex through)
    {
        long bytes = 0;
        for (LogIndex at = after.Next; at <= through; at = at.Next)
            bytes += _entries[at].Data.Length + EntryChunks.EntryFootprintBytes;

        return bytes;
    }

    private int FirstNew(ReadOnlySpan<Entry> entries)
    {
        // Dropped entries are committed, so they are the same in every log: treat them as present.
        int first = 0;
        while (first < entries.Length
            && (entries[first].Index <= Forgotten || Matches(entries[first].Index, entries[first].Term)))
        {
            first++;
        }

        return first;
    }

    private void Replace(LogIndex from)
    {
        _reports.ReplacedFrom(from);
        _toAppend = from < _toAppend ? from : _toAppend;
        Durable = from <= Durable ? new LogIndex(from.Value - 1) : Durable;
    }
}
