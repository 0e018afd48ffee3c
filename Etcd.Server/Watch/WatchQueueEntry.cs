namespace Etcd.Server.Watch;

/// <summary>
/// An entry of a stream's queue: either one response, or one response per watch, equal except for the watch id.
/// Immutable; its parts are shared.
/// </summary>
internal readonly struct WatchQueueEntry
{
    private readonly long[]? _ids;
    private readonly int _first;

    public WatchQueueEntry(WatchBatch single)
    {
        Single = single;
        Count = 1;
        Revision = single.Revision;
    }

    /// <summary>The same events for several watches.</summary>
    /// <param name="run">The events.</param>
    /// <param name="revision">The revision of the responses' headers.</param>
    /// <param name="ids">The watch ids; must not change any more.</param>
    /// <param name="first">Index of the first id to use.</param>
    /// <param name="count">How many ids to use.</param>
    public WatchQueueEntry(EventRun run, long revision, long[] ids, int first, int count)
    {
        Run = run;
        Revision = revision;
        _ids = ids;
        _first = first;
        Count = count;
    }

    /// <summary>The response, if there is only one.</summary>
    public WatchBatch? Single { get; }

    /// <summary>The events, if they go to several watches.</summary>
    public EventRun? Run { get; }

    /// <summary>The events that this entry keeps alive.</summary>
    public EventRun? Held => Run ?? Single?.Run;

    public long Revision { get; }

    public int Count { get; }

    public ReadOnlySpan<long> Ids => _ids.AsSpan(_first, _ids is null ? 0 : Count);

    /// <summary>Events per response.</summary>
    public int EventsEach => Single?.EventCount ?? Run!.Events.Length;

    /// <summary>Bytes per response that count towards the stream's limit.</summary>
    public int PendingBytesEach => Single?.PendingBytes ?? PendingBytesOf(Run!);

    public long PendingBytes => (long)Count * PendingBytesEach;

    public static int PendingBytesOf(EventRun run) => run.EncodedSize + WatchBatch.OverheadBytes;

    /// <summary>The first <paramref name="count"/> responses.</summary>
    public WatchQueueEntry Take(int count) => Single is null ? new WatchQueueEntry(Run!, Revision, _ids!, _first, count) : this;

    /// <summary>The responses after the first <paramref name="count"/>; there must be some.</summary>
    public WatchQueueEntry Skip(int count) => new(Run!, Revision, _ids!, _first + count, Count - count);

    /// <summary>Whether both go to the same watches of a group that has not changed in between.</summary>
    public bool HasSameWatches(in WatchQueueEntry other) => _ids is not null && _ids == other._ids && _first == other._first && Count == other.Count;

    /// <summary>Other events for the same watches.</summary>
    public WatchQueueEntry With(EventRun run) => new(run, run.LastRevision, _ids!, _first, Count);

    /// <summary>The first response, as a separate object.</summary>
    public WatchBatch ToBatch() => Single ?? new WatchBatch(_ids![_first], Revision, Run!);
}
