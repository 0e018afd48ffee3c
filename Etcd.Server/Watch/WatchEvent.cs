using System.Buffers;
using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Watch;

/// <summary>
/// One event, shared by all watchers that receive it. The store serialized its bytes once; each response only adds a few bytes
/// of framing. The previous value is loaded under the hub's lock; an event does not change once it is handed out.
/// </summary>
internal sealed class WatchEvent
{
    private readonly StoreEvent _event;
    private readonly ReadOnlyMemory<byte> _previous;
    private WatchEvent? _withPrevious;
    private int _holders;

    public WatchEvent(in StoreEvent source, ReadOnlyMemory<byte> previous = default)
    {
        _previous = Detach(previous);
        ReadOnlyMemory<byte> record = Detach(source.KeyValue);
        bool hasKey = source.KeyValue.Span.Overlaps(source.Key.Span, out int at);
        _event = source with { KeyValue = record, Key = hasKey ? record.Slice(at, source.Key.Length) : source.Key };
    }

    public StoreEvent Source => _event;

    public long Revision => _event.Revision.Main;

    public bool IsFilteredBy(WatchFilters filters) =>
        (filters & (_event.Type == StoreEventType.Put ? WatchFilters.NoPut : WatchFilters.NoDelete)) != 0;

    /// <summary>The same event with its previous value, loaded once for all watchers. There is none if it is compacted, as in etcd.</summary>
    public WatchEvent WithPrevious(IEventHistory history) =>
        _event.IsCreate ? this : _withPrevious ??= new(_event, history.PreviousKeyValue(_event.Key.Span, _event.Revision.Main));

    /// <summary>Forgets the previous value, so that a stream that did not ask for it does not keep it alive.</summary>
    public void EndStep() => _withPrevious = null;

    /// <summary>As <see cref="EventRun.CountHolder"/>, for a run that holds this event.</summary>
    public long CountHolder(int change) =>
        WatchBacklog.IsOnlyHolder(ref _holders, change) ? _event.KeyValue.Length + _previous.Length + StoreEvent.OverheadBytes : 0;

    /// <summary>The size of the mvccpb.Event, without the tag and length that precede it in a response.</summary>
    public int EncodedSize(bool withPrevious) =>
        (_event.Type == StoreEventType.Delete ? 2 : 0)
        + BufferedProtoWriter.FieldSize(_event.KeyValue.Length)
        + (withPrevious && _previous.Length > 0 ? BufferedProtoWriter.FieldSize(_previous.Length) : 0);

    /// <summary>Writes the event as field 11 of a WatchResponse.</summary>
    public void WriteTo(ref BufferedProtoWriter wire, bool withPrevious)
    {
        WriteHead(ref wire, withPrevious);
        wire.Bytes(WatchTags.EventKeyValueTag, _event.KeyValue.Span);
        if (withPrevious && _previous.Length > 0)
            wire.Bytes(WatchTags.EventPreviousTag, _previous.Span);
    }

    /// <summary>The same bytes as <see cref="WriteTo"/>, but without copying the store's records.</summary>
    /// <param name="withPrevious">Whether to include the previous value.</param>
    /// <param name="small">Buffer for the framing between records; a part is valid until the next one is requested.</param>
    public IEnumerable<ReadOnlyMemory<byte>> Parts(bool withPrevious, ArrayBufferWriter<byte> small)
    {
        small.ResetWrittenCount();
        var wire = new BufferedProtoWriter(small);
        WriteHead(ref wire, withPrevious);
        wire.Length(WatchTags.EventKeyValueTag, _event.KeyValue.Length);
        wire.Flush();
        yield return small.WrittenMemory;
        yield return _event.KeyValue;
        if (withPrevious && _previous.Length > 0)
        {
            small.ResetWrittenCount();
            wire = new BufferedProtoWriter(small);
            wire.Length(WatchTags.EventPreviousTag, _previous.Length);
            wire.Flush();
            yield return small.WrittenMemory;
            yield return _previous;
        }
    }

    // Copies a small record out of its block. In the queue of a slow client, it would otherwise keep the whole block of the store alive.
    private static ReadOnlyMemory<byte> Detach(ReadOnlyMemory<byte> record) =>
        MemoryMarshal.TryGetArray(record, out ArraySegment<byte> block) && block.Array!.Length / 4 > record.Length ? record.ToArray() : record;

    private void WriteHead(ref BufferedProtoWriter wire, bool withPrevious)
    {
        wire.Length(WatchTags.EventsTag, EncodedSize(withPrevious));
        if (_event.Type == StoreEventType.Delete)
            wire.Varint(WatchTags.EventTypeTag, (ulong)StoreEventType.Delete);
    }
}
