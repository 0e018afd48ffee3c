using Etcd.Server.Primitives;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage;

/// <summary>The result of a put.</summary>
/// <param name="Revision">The main revision of the put.</param>
/// <param name="PreviousLease">The lease of the key's previous version, if any.</param>
internal readonly record struct PutOutcome(long Revision, LeaseId PreviousLease);

/// <summary>A key that belongs to a lease.</summary>
/// <param name="Lease">The lease.</param>
/// <param name="Key">The key; valid for as long as it is held.</param>
internal readonly record struct LeasedKey(LeaseId Lease, ReadOnlyMemory<byte> Key);

/// <summary>
/// One transaction on the store. All its changes share one main revision, one above the store's, and are numbered in the order in which they
/// are made. Its reads see its own changes. A transaction without changes takes no revision. It cannot be rolled back, so the caller must
/// validate everything first. Writer thread only.
/// <para>A few bytes of request can rewrite or delete the whole store. So beyond a share of the memory, its records go to the disk while it
/// runs, and its events are dropped: watchers read them from the history.</para>
/// </summary>
internal sealed class WriteTxn : IStoreReads
{
    // A range is deleted in parts of so many keys, because deleting changes the tree that is walked.
    private const int FoundMax = 1024;

    private readonly WorkingState _state;
    private readonly List<StoreEvent> _events;
    private readonly IRecordSpill? _spill;
    private readonly long _eventsMax;
    private readonly long _spillBytes;
    private readonly List<uint> _found = [];
    private long _changes;
    private int _firstOwnSegment;
    private long _spillsAt;

    internal WriteTxn(WorkingState state, List<StoreEvent> events, IRecordSpill? spill)
    {
        _state = state;
        _events = events;
        _spill = spill;
        _eventsMax = Math.Min(Limits.WatchRingEvents - 1, state.Budget.QueueBytes / StoreEvent.OverheadBytes);
        _spillBytes = Math.Min(state.Budget.QueueBytes, Limits.CheckpointBytes);
    }

    /// <summary>Whether the transaction has begun and not ended.</summary>
    public bool IsOpen { get; private set; }

    /// <inheritdoc/>
    public long BaseRevision { get; private set; }

    /// <summary>The revision that reads inside the transaction see: the base, plus one after the first change.</summary>
    public long Revision => _changes > 0 ? BaseRevision + 1 : BaseRevision;

    /// <inheritdoc/>
    public long CompactRevision => _state.CompactRevision;

    /// <summary>Whether the batch lacks events.</summary>
    internal bool HasDroppedEvents { get; set; }

    /// <inheritdoc/>
    public ReadStatus Range(in RangeQuery query, RangeResult result) =>
        RangeExecutor.Execute(_state.Index, _state.ToState() with { Revision = Revision }, query, result);

    /// <summary>Reads one key, including the transaction's own changes.</summary>
    /// <param name="key">The key.</param>
    /// <param name="record">Its encoded mvccpb.KeyValue.</param>
    /// <returns>Whether the key exists.</returns>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> record)
    {
        StoreState state = _state.ToState();
        if (RangeExecutor.TryFind(_state.Index, new IndexReader(_state.Index, state.Root), key, Revision, out _, out KeyVersion version))
        {
            record = RevisionLog.Read(state.Segments, version.Modified);
            return true;
        }

        record = default;
        return false;
    }

    /// <summary>Creates or changes a key.</summary>
    /// <param name="key">The key; copied. Must not be empty.</param>
    /// <param name="value">The value; copied.</param>
    /// <param name="lease">Its lease, or none.</param>
    public PutOutcome Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, LeaseId lease)
    {
        Revision revision = NextRevision();
        bool existed = _state.Index.Put(key, revision, !lease.IsNone, out KeyVersion previous, out uint handle);
        LeaseId previousLease = previous.HasLease ? LeaseOf(previous) : LeaseId.None;
        var fields = new KeyValueFields
        {
            Key = key,
            CreateRevision = existed ? previous.Created : revision.Main,
            ModRevision = revision.Main,
            Version = previous.Version + 1,
            Value = value,
            Lease = lease,
        };
        int size = KeyValueCodec.Size(fields);
        KeyValueCodec.Write(_state.Log.Reserve(revision, size), fields);
        ReadOnlyMemory<byte> record = _state.Log.Commit(revision, size, tombstone: false, handle);
        Emit(StoreEventType.Put, revision, record, isCreate: fields.CreateRevision == revision.Main);
        return new PutOutcome(revision.Main, previousLease);
    }

    /// <summary>Deletes a key or a range, in key order.</summary>
    /// <param name="key">The key, or the first of the range.</param>
    /// <param name="rangeEnd">As in <see cref="RangeQuery.RangeEnd"/>.</param>
    /// <param name="detach">Receives each deleted key that had a lease.</param>
    /// <returns>Number of deleted keys.</returns>
    public long DeleteRange(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd, Action<LeaseId, ReadOnlyMemory<byte>>? detach = null)
    {
        Invariant.Check(IsOpen, "a transaction is begun before it writes");
        if (rangeEnd.IsEmpty)
            return Delete(key, detach) ? 1 : 0;

        long before = _changes;
        var range = new KeyRange(key, rangeEnd);
        for (CollectLive(range.Start, range); _found.Count > 0; CollectLive(KeyRecord.Span(_state.Index.Slabs, _found[^1]), range))
        {
            foreach (uint handle in _found)
                Delete(KeyRecord.Span(_state.Index.Slabs, handle), detach);

            if (_found.Count < FoundMax)
                break;
        }

        return _changes - before;
    }

    /// <summary>Ends the transaction. Its changes become visible with <see cref="MvccStore.Publish"/>.</summary>
    /// <returns>The store's new revision.</returns>
    public long End()
    {
        Invariant.Check(IsOpen, "a transaction is ended once");
        IsOpen = false;
        long revision = Revision;
        _state.Revision = revision;
        return revision;
    }

    /// <summary>Drops the transaction without ending it.</summary>
    internal void Abandon()
    {
        IsOpen = false;
        HasDroppedEvents = false;
    }

    internal void Start(long baseRevision)
    {
        Invariant.Check(!IsOpen, "one transaction at a time");
        IsOpen = true;
        BaseRevision = baseRevision;
        _changes = 0;
        ResetSpill();
    }

    private void ResetSpill() => (_firstOwnSegment, _spillsAt) = (_state.Log.Segments.Length, _state.Log.UnwrittenBytes + _spillBytes);

    private void SpillIfDue()
    {
        if (_state.Log.UnwrittenBytes < _spillsAt || _spill is null)
            return;

        DropEvents();
        if (_spill.TrySpill(_firstOwnSegment))
        {
            ResetSpill();
            return;
        }

        _spillsAt += _spillBytes;
        if (IndexMemory.Of(_state.Index, _state.Log) + _spillsAt > _state.Budget.UsableBytes)
            throw new InsufficientMemoryException("the disk is full, and the records of a write do not fit into memory: free disk space");
    }

    private void DropEvents()
    {
        HasDroppedEvents = true;
        _events.Clear();
    }

    private Revision NextRevision()
    {
        Invariant.Check(IsOpen, "a transaction is begun before it writes");
        return new Revision(BaseRevision + 1, _changes++);
    }

    private void CollectLive(ReadOnlySpan<byte> from, KeyRange range)
    {
        _found.Clear();
        IndexWalker walker = new IndexReader(_state.Index, _state.Index.Root).From(from, skipsDeleted: true);
        for (; _found.Count < FoundMax && walker.IsValid && range.EndsAfter(KeyRecord.Span(_state.Index.Slabs, walker.Key)); walker.Next())
        {
            if (walker.IsLive)
                _found.Add(walker.Key);
        }
    }

    private bool Delete(ReadOnlySpan<byte> key, Action<LeaseId, ReadOnlyMemory<byte>>? detach)
    {
        var revision = new Revision(BaseRevision + 1, _changes);
        if (!_state.Index.Delete(key, revision, out KeyVersion previous, out uint handle))
            return false;

        _changes++;
        var fields = new KeyValueFields { Key = key, ModRevision = revision.Main };
        int size = KeyValueCodec.Size(fields);
        KeyValueCodec.Write(_state.Log.Reserve(revision, size), fields);
        ReadOnlyMemory<byte> record = _state.Log.Commit(revision, size, tombstone: true, handle);
        if (previous.HasLease)
            detach?.Invoke(LeaseOf(previous), KeyOf(record));

        Emit(StoreEventType.Delete, revision, record, isCreate: false);
        return true;
    }

    private LeaseId LeaseOf(in KeyVersion version) =>
        KeyValueCodec.Read(RevisionLog.Read(_state.Log.Segments, version.Modified).Span).Lease;

    private void Emit(StoreEventType type, Revision revision, ReadOnlyMemory<byte> record, bool isCreate)
    {
        if (_events.Count >= _eventsMax)
            DropEvents();
        if (!HasDroppedEvents)
            _events.Add(new StoreEvent(type, revision, KeyOf(record), record, isCreate));

        SpillIfDue();
    }

    private static ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> record)
    {
        (int start, int length) = KeyValueCodec.KeyPlace(record.Span);
        return record.Slice(start, length);
    }
}
