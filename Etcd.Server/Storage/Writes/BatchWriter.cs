using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Reads;

namespace Etcd.Server.Storage.Writes;

/// <summary>
/// Writes batches of transactions: readers and watchers see either all of a batch or nothing of it. Writer thread only.
/// </summary>
internal sealed class BatchWriter
{
    // Capacity beyond this, from an unusual batch (a delete of a whole prefix), is released.
    private const int EventsKept = 16 * 1024;

    private readonly WorkingState _state;
    private readonly List<StoreEvent> _events = [];
    private readonly WriteTxn _txn;
    private IEventSink? _sink;

    public BatchWriter(WorkingState state, IRecordSpill? spill)
    {
        _state = state;
        _txn = new WriteTxn(state, _events, spill);
    }

    /// <summary>Whether <see cref="Abandon"/> was called and the state was not replaced since.</summary>
    public bool IsAbandoned { get; private set; }

    public bool IsInTransaction => _txn.IsOpen;

    /// <summary>Whether all transactions are published. The mark of a compaction may still be unpublished.</summary>
    public bool IsBetweenBatches => !_txn.IsOpen && _state.Published.Current.Revision == _state.Revision;

    public void ConnectSink(IEventSink sink)
    {
        Invariant.Check(_sink is null, "the store has one event sink");
        _sink = sink;
    }

    public WriteTxn Begin()
    {
        Invariant.Check(!IsAbandoned, "nothing is written to a state that was given up");
        _txn.Start(_state.Revision);
        return _txn;
    }

    public void Publish()
    {
        Invariant.Check(!_txn.IsOpen, "a transaction is ended before its batch is published");
        StoreState published = _state.Published.Current;
        if (published.Revision != _state.Revision || published.CompactRevision != _state.CompactRevision)
            _state.Publish();

        if (_state.Index.Slabs.HasRetired)
            _state.Index.Collect();

        if (_events.Count == 0 && !_txn.HasDroppedEvents)
            return;

        if (_txn.HasDroppedEvents)
            _sink?.OnStoreReplaced();
        else
            _sink?.OnCommitted(CollectionsMarshal.AsSpan(_events), _state.Revision);

        _txn.HasDroppedEvents = false;
        _events.Clear();
        if (_events.Capacity > EventsKept)
            _events.Capacity = 0;
    }

    /// <summary>Gives up the batch, because it cannot be finished.</summary>
    public void Abandon()
    {
        _txn.Abandon();
        _events.Clear();
        IsAbandoned = true;
    }

    /// <summary>Prepares the replacement of the whole state, after which writes are possible again.</summary>
    public void BeginReplacement()
    {
        Invariant.Check(!_txn.IsOpen && _events.Count == 0, "a state is replaced between batches");
        IsAbandoned = false;
    }

    /// <summary>Tells the watchers of the new state, which readers can see by now.</summary>
    public void EndReplacement() => _sink?.OnStoreReplaced();
}
