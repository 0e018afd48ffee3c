using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Log;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage;

/// <summary>The result of a put.</summary>
/// <param name="Revision">The main revision of the put.</param>
/// <param name="PreviousLease">The lease of the key's previous version, if any.</param>
internal readonly record struct PutOutcome(long Revision, LeaseId PreviousLease);

/// <summary>A deleted key that belonged to a lease.</summary>
/// <param name="Lease">The lease.</param>
/// <param name="Key">The key; valid for as long as it is held.</param>
internal readonly record struct LeasedKey(LeaseId Lease, ReadOnlyMemory<byte> Key);

/// <summary>
/// One transaction on the store. All its changes share one main revision, one above the store's, and are numbered in the order in which they
/// are made. Its reads see its own changes. A transaction without changes takes no revision. It cannot be rolled back, so the caller must
/// validate everything first. Writer thread only.
/// </summary>
internal sealed class WriteTxn : IStoreReads
{
    private readonly WorkingState _state;
    private readonly List<StoreEvent> _events;
    private readonly List<uint> _found = [];
    private readonly List<LeasedKey> _detached = [];
    private long _changes;

    internal WriteTxn(WorkingState state, List<StoreEvent> events)
    {
        _state = state;
        _events = events;
    }

    /// <summary>Whether the transaction has begun and not ended.</summary>
    public bool IsOpen { get; private set; }

    /// <inheritdoc/>
    public long BaseRevision { get; private set; }

    /// <summary>The revision that reads inside the transaction see: the base, plus one after the first change.</summary>
    public long Revision => _changes > 0 ? BaseRevision + 1 : BaseRevision;

    /// <inheritdoc/>
    public long CompactRevision => _state.CompactRevision;

    /// <summary>The keys of the last delete that had leases, in key order.</summary>
    public ReadOnlySpan<LeasedKey> Detached => CollectionsMarshal.AsSpan(_detached);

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

    /// <summary>Deletes a key or a range, in key order. <see cref="Detached"/> then holds the keys that had leases.</summary>
    /// <param name="key">The key, or the first of the range.</param>
    /// <param name="rangeEnd">As in <see cref="RangeQuery.RangeEnd"/>.</param>
    /// <returns>Number of deleted keys.</returns>
    public long DeleteRange(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        Invariant.Check(IsOpen, "a transaction is begun before it writes");
        _detached.Clear();
        if (rangeEnd.IsEmpty)
            return Delete(key) ? 1 : 0;

        CollectLive(new KeyRange(key, rangeEnd));
        foreach (uint handle in _found)
            Delete(KeyRecord.Span(_state.Index.Slabs, handle));

        return _found.Count;
    }

    /// <summary>Ends the transaction. Its changes become visible with <see cref="MvccStore.Publish"/>.</summary>
    /// <returns>The store's new revision.</returns>
    public long End()
    {
        Invariant.Check(IsOpen, "a transaction is ended once");
        IsOpen = false;
        _detached.Clear();
        long revision = Revision;
        _state.Revision = revision;
        return revision;
    }

    /// <summary>Drops the transaction without ending it.</summary>
    internal void Abandon()
    {
        IsOpen = false;
        _detached.Clear();
        _found.Clear();
    }

    internal void Start(long baseRevision)
    {
        Invariant.Check(!IsOpen, "one transaction at a time");
        IsOpen = true;
        BaseRevision = baseRevision;
        _changes = 0;
        _detached.Clear();
    }

    private Revision NextRevision()
    {
        Invariant.Check(IsOpen, "a transaction is begun before it writes");
        return new Revision(BaseRevision + 1, _changes++);
    }

    private void CollectLive(KeyRange range)
    {
        _found.Clear();
        IndexWalker walker = new IndexReader(_state.Index, _state.Index.Root).From(range.Start);
        for (; walker.IsValid && range.EndsAfter(KeyRecord.Span(_state.Index.Slabs, walker.Key)); walker.Next())
        {
            if (walker.IsLive)
                _found.Add(walker.Key);
        }
    }

    private bool Delete(ReadOnlySpan<byte> key)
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
            _detached.Add(new LeasedKey(LeaseOf(previous), KeyOf(record)));

        Emit(StoreEventType.Delete, revision, record, isCreate: false);
        return true;
    }

    private LeaseId LeaseOf(in KeyVersion version) =>
        KeyValueCodec.Read(RevisionLog.Read(_state.Log.Segments, version.Modified).Span).Lease;

    private void Emit(StoreEventType type, Revision revision, ReadOnlyMemory<byte> record, bool isCreate)
    {
        if (_events.Count <= BatchWriter.EventsMax)
            _events.Add(new StoreEvent(type, revision, KeyOf(record), record, isCreate));
    }

    private static ReadOnlyMemory<byte> KeyOf(ReadOnlyMemory<byte> record)
    {
        (int start, int length) = KeyValueCodec.KeyPlace(record.Span);
        return record.Slice(start, length);
    }
}
