using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.DataDirectory;

/// <summary>
/// Replays a log whose entries do not fit into memory, for example after the memory limit was lowered. Raft holds all entries
/// that it starts with in memory. So the committed entries are applied while the log is read a second time, and raft starts
/// after them. Call it only before the member's threads run.
/// </summary>
internal sealed class StreamingLogReplay
{
    // The memory of an entry's slot in a list and of its array header.
    private const int EntryOverheadBytes = 96;
    private const int BatchBytes = 256 * 1024;

    private readonly RecoveredLog _log;
    private readonly StateMachine _machine;
    private readonly MvccStore _store;
    private readonly ICommittedTerms _terms;
    private Entry _last;
    private long _unpublishedBytes;
    private long _keptBytes;
    private StoreException? _damage;

    private StreamingLogReplay(RecoveredLog log, StateMachine machine, MvccStore store, ICommittedTerms terms, StoreException? damage)
    {
        (_log, _machine, _store, _terms, _damage) = (log, machine, store, terms, damage);
        _last = new Entry(log.Snapshot?.Term ?? default, log.Applied, EntryType.Normal, default);
    }

    private long KeptBytesMax => _store.Budget.UsableBytes / 2;

    /// <summary>Selects the entries whose data a first read keeps: as many as a running member may hold, and all membership changes.</summary>
    /// <param name="budget">The member's memory.</param>
    /// <param name="onLong">Called if the data of some entries is dropped. Only <see cref="Replay"/> can use the entries then.</param>
    public static Func<Entry, bool> Selector(MemoryBudget budget, Action onLong)
    {
        long bytesLeft = budget.RetainedLogBytes + (2 * budget.QueueBytes);
        return entry =>
        {
            if ((bytesLeft -= EntryOverheadBytes + entry.Data.Length) >= 0 || entry.Type != EntryType.Normal)
                return true;

            onLong();
            return false;
        };
    }

    /// <summary>Applies the committed entries, unless the store is corrupt.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="wal">The log's folder.</param>
    /// <param name="log">The result of the first read.</param>
    /// <param name="machine">Has the state that the log starts from.</param>
    /// <param name="store">Its store.</param>
    /// <param name="terms">Gets the applied entries, which raft never sees.</param>
    /// <param name="damage">Corruption of the store that is known, or found here.</param>
    /// <returns>What raft starts from.</returns>
    /// <exception cref="InsufficientMemoryException">The state, or the entries that cannot be applied yet, do not fit.</exception>
    public static RecoveredLog Replay(
        IFileSystem files, string wal, RecoveredLog log, StateMachine machine, MvccStore store, ICommittedTerms terms, ref StoreException? damage)
    {
        var replay = new StreamingLogReplay(log, machine, store, terms, damage);
        machine.Awaiting = static _ => null;
        var from = new WalSnapshotMark(log.Applied, replay._last.Term, null);
        IReadOnlyList<Entry> entries = WriteAheadLog.Read(files, wal, from, replay.ApplyOrKeep).Entries;
        if (replay._keptBytes > replay.KeptBytesMax)
        {
            long mebibytes = (store.Budget.LimitToRestart(store.MemoryBytes + replay._keptBytes) >> 20) + 1;
            throw new InsufficientMemoryException($"the end of the log does not fit into memory: raise the memory limit to {mebibytes} MiB");
        }

        damage = replay._damage;
        (LogIndex index, Term term) = (replay._last.Index, replay._last.Term);
        if (index == log.Applied)
            return log with { Entries = entries };

        if (damage is null)
            replay.Publish();

        var start = new Snapshot(index, term, machine.Configuration, default);
        return new RecoveredLog(log.HardState, start, [.. entries.Where(entry => entry.Index > index)], index, start.Configuration);
    }

    private bool ApplyOrKeep(Entry entry)
    {
        // The file also has entries that a later leader has replaced. The first read knows which stayed.
        int position = (int)(entry.Index.Value - _log.Applied.Value - 1);
        if (entry.Index <= _last.Index || position >= _log.Entries.Count || _log.Entries[position].Term != entry.Term)
            return false;

        // A forced new cluster replaces entries by membership changes of the same term.
        entry = _log.Entries[position].Type == EntryType.Normal ? entry : _log.Entries[position];
        if (_damage is null && entry.Index <= _log.HardState.Commit && entry.Index == _last.Index.Next && TryApply(entry))
            return false;

        return (_keptBytes += EntryOverheadBytes + entry.Data.Length) <= KeptBytesMax;
    }

    private bool TryApply(in Entry entry)
    {
        try
        {
            if (entry.Type == EntryType.Normal)
                _machine.Apply(entry, out _);
            else
                _machine.ApplyConfChange(entry, out _, out _);
        }
        catch (StoreException e)
        {
            _machine.Abandon();
            _damage = e;
            return false;
        }

        _terms.Add([entry]);
        _last = entry with { Data = default };
        if ((_unpublishedBytes += EntryOverheadBytes + entry.Data.Length) >= BatchBytes || _machine.IsBacklogged)
            Publish();

        return true;
    }

    private void Publish()
    {
        _unpublishedBytes = 0;
        _machine.Publish(_last.Index);
        _machine.MaintainInline();
    }
}
