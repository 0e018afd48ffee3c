using Etcd.Server.Primitives;

namespace Etcd.Server.Storage;

/// <summary>The kind of change, with the values of mvccpb.Event.EventType.</summary>
internal enum StoreEventType : byte
{
    /// <summary>The key was created or changed.</summary>
    Put = 0,

    /// <summary>The key was deleted by a client or because its lease ended.</summary>
    Delete = 1,
}

/// <summary>One change as watchers see it. Immutable; its memory stays valid while anything holds it.</summary>
/// <param name="Type">Put or delete.</param>
/// <param name="Revision">The revision of the change.</param>
/// <param name="Key">The key.</param>
/// <param name="KeyValue">
/// The event's mvccpb.KeyValue, encoded. For a put, the stored bytes; for a delete, the key and the mod_revision, which the stored tombstone
/// lacks.
/// </param>
/// <param name="IsCreate">Whether a put created the key.</param>
internal readonly record struct StoreEvent(
    StoreEventType Type,
    Revision Revision,
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> KeyValue,
    bool IsCreate)
{
    /// <summary>The memory of an event on its way to watchers, besides its record.</summary>
    public const int OverheadBytes = 256;
}

/// <summary>The result of a read of history.</summary>
internal enum EventReadStatus
{
    /// <summary>All requested events were delivered, if there were any.</summary>
    Ok,

    /// <summary>The first requested revision is compacted, so the history is incomplete.</summary>
    Compacted,

    /// <summary>The first revision has too many events for this member's memory. The history continues at the next revision.</summary>
    TooLarge,
}

/// <summary>History for watchers. Any thread may call it at any time; it never blocks a writer, nor is blocked by one.</summary>
internal interface IEventHistory
{
    /// <summary>The newest revision visible to readers.</summary>
    long CurrentRevision { get; }

    /// <summary>The last compaction. A watch may begin at this revision, but not below it.</summary>
    long CompactRevision { get; }

    /// <summary>
    /// Appends the events from <paramref name="fromRevision"/> on to <paramref name="into"/>, in order. Each revision is delivered completely
    /// or not at all.
    /// </summary>
    /// <param name="fromRevision">The first revision to return.</param>
    /// <param name="eventsMax">Stops before a revision that would exceed this number, unless it is the first one.</param>
    /// <param name="into">Receives the events.</param>
    /// <param name="nextRevision">Where to continue: all events below it were delivered.</param>
    /// <param name="bytesMax">As <paramref name="eventsMax"/>, for the size of the events, which are all in memory on return.</param>
    /// <param name="revisionBytesMax">The memory for the first revision, beyond which it is too large.</param>
    /// <returns>Ok, or why nothing was delivered.</returns>
    EventReadStatus ReadEvents(
        long fromRevision, int eventsMax, List<StoreEvent> into, out long nextRevision, long bytesMax = long.MaxValue, long revisionBytesMax = long.MaxValue);

    /// <summary>Passes on the events of one revision without holding them. False if it is compacted.</summary>
    bool VisitEvents(long revision, Action<StoreEvent> visit);

    /// <summary>
    /// The encoded mvccpb.KeyValue of <paramref name="key"/> just before <paramref name="revision"/>; empty if the key did not exist or that
    /// state is compacted.
    /// </summary>
    /// <param name="key">The key.</param>
    /// <param name="revision">The main revision of the change.</param>
    /// <returns>The bytes, or empty.</returns>
    ReadOnlyMemory<byte> PreviousKeyValue(ReadOnlySpan<byte> key, long revision);
}

/// <summary>Receives the changes of each applied batch. The apply thread calls it, in order, once readers can see the batch.</summary>
internal interface IEventSink
{
    /// <summary>Receives a batch. Must neither block nor keep the span.</summary>
    /// <param name="events">The batch's events, in order and in whole revisions.</param>
    /// <param name="revision">The store's revision after the batch; above the last event's if the batch changed nothing.</param>
    void OnCommitted(ReadOnlySpan<StoreEvent> events, long revision);

    /// <summary>
    /// The store now holds another state, whose revision is not below the last delivered one. Changes in between are only in its history.
    /// Also called for a batch with too many events to deliver.
    /// </summary>
    void OnStoreReplaced();
}
