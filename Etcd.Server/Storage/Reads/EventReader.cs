using Etcd.Server.Primitives;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Reads;

/// <summary>Reads the history for watchers, as <see cref="IEventHistory"/> describes. Any thread.</summary>
internal sealed class EventReader(PublishedState published)
{
    public EventReadStatus ReadEvents(long fromRevision, int eventsMax, List<StoreEvent> into, out long nextRevision, long bytesMax, long revisionBytesMax)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        nextRevision = fromRevision;
        if (fromRevision < state.CompactRevision)
            return EventReadStatus.Compacted;

        int before = into.Count;
        int wholeRevisions = before;
        long reading = 0;
        long bytes = 0;
        var walker = new LogWalker(state.Segments, new Revision(fromRevision, 0));
        while (walker.TryNext(state.Revision, out LogRecord record))
        {
            if (record.Revision.Main != reading)
            {
                wholeRevisions = into.Count;
                reading = record.Revision.Main;
                nextRevision = reading;
            }

            // The pin keeps compaction from dropping records that this read needs, so a dead record here is hidden by a later change of the
            // same revision. The mark of a bumped revision is not an event.
            if (record.IsDead || record.Length == 0)
                continue;

            bool isFirst = wholeRevisions == before;
            bytes += record.Length;
            if (!isFirst && (into.Count - before >= eventsMax || bytes > bytesMax))
            {
                into.RemoveRange(wholeRevisions, into.Count - wholeRevisions);
                return EventReadStatus.Ok;
            }

            if (isFirst && bytes + ((long)(into.Count - before) * StoreEvent.OverheadBytes) > revisionBytesMax)
            {
                into.RemoveRange(before, into.Count - before);
                nextRevision = reading + 1;
                return EventReadStatus.TooLarge;
            }

            into.Add(ToEvent(record));
        }

        nextRevision = Math.Max(fromRevision, state.Revision + 1);
        return EventReadStatus.Ok;
    }

    public bool VisitEvents(long revision, Action<StoreEvent> visit)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        if (revision < state.CompactRevision)
            return false;

        var walker = new LogWalker(state.Segments, new Revision(revision, 0));
        while (walker.TryNext(revision, out LogRecord record))
        {
            if (!record.IsDead && record.Length > 0)
                visit(ToEvent(record));
        }

        return true;
    }

    public ReadOnlyMemory<byte> PreviousKeyValue(ReadOnlySpan<byte> key, long revision)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        long before = Math.Min(revision - 1, state.Revision);
        if (before < state.CompactRevision)
            return default;

        var reader = new IndexReader(state.Index, state.Root);
        return RangeExecutor.TryFind(state.Index, reader, key, before, out _, out KeyVersion version)
            ? RevisionLog.Read(state.Segments, version.Modified)
            : default;
    }

    private static StoreEvent ToEvent(in LogRecord record)
    {
        ReadOnlyMemory<byte> bytes = record.ReadBytes();
        KeyValueFields fields = KeyValueCodec.Read(bytes.Span);
        (int start, int length) = KeyValueCodec.KeyPlace(bytes.Span);
        ReadOnlyMemory<byte> key = bytes.Slice(start, length);
        return record.IsTombstone
            ? new StoreEvent(StoreEventType.Delete, record.Revision, key, bytes, IsCreate: false)
            : new StoreEvent(StoreEventType.Put, record.Revision, key, bytes, fields.CreateRevision == fields.ModRevision);
    }
}
