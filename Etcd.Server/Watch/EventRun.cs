using System.Runtime.InteropServices;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Watch;

/// <summary>
/// The events of one response: whole revisions in order, after filtering. Immutable, and shared by all watchers that receive
/// them.
/// </summary>
internal sealed class EventRun
{
    // Above this average, copying the event's bytes dominates, and caching them would only double the memory.
    private const int EncodedBytesPerEventMax = 4096;

    // Arrays on the large object heap are only collected in generation 2.
    private const int EncodedBytesMax = 1024 * 1024;

    private byte[]? _encoded;
    private bool _written;
    private int _holders;

    private EventRun(WatchEvent[] events, bool withPrevious, int encodedSize)
    {
        Events = events;
        WithPrevious = withPrevious;
        EncodedSize = encodedSize;
    }

    public WatchEvent[] Events { get; }

    public bool WithPrevious { get; }

    /// <summary>Bytes in a response, including tags and lengths.</summary>
    public int EncodedSize { get; }

    /// <summary>Whether a stream already holds these events, so that queuing them on another needs no more memory.</summary>
    public bool IsHeld => Volatile.Read(ref _holders) > 0;

    public long FirstRevision => Events[0].Revision;

    public long LastRevision => Events[^1].Revision;

    /// <summary>
    /// The events encoded for a response, cached for all receivers. Null if it is better to write them one by one: for the first receiver,
    /// because most events have only one watcher, and for large events. Thread-safe.
    /// </summary>
    /// <param name="uses">How many responses the caller will write with it.</param>
    public byte[]? EncodedFor(int uses)
    {
        byte[]? encoded = Volatile.Read(ref _encoded);
        if (encoded is not null || EncodedSize > EncodedBytesMax || EncodedSize > (long)Events.Length * EncodedBytesPerEventMax)
            return encoded;

        if (uses == 1 && !Volatile.Read(ref _written))
        {
            Volatile.Write(ref _written, true);
            return null;
        }

        // Two threads may both encode; the results are equal.
        encoded = new byte[EncodedSize];
        var wire = new BufferedProtoWriter(encoded);
        foreach (WatchEvent e in Events)
            e.WriteTo(ref wire, WithPrevious);

        Volatile.Write(ref _encoded, encoded);
        return encoded;
    }

    /// <summary>Changes the reference count: +1 when a stream queues these events, and -1 when it drops them.</summary>
    /// <returns>The bytes that this change retains or releases; zero if other streams hold the events too.</returns>
    public long CountHolder(int change)
    {
        if (!WatchBacklog.IsOnlyHolder(ref _holders, change))
            return 0;

        long bytes = (long)Events.Length * IntPtr.Size;
        foreach (WatchEvent e in Events)
            bytes += e.CountHolder(change);

        return bytes;
    }

    /// <summary>Joins consecutive runs of the same watchers.</summary>
    public static EventRun Concat(List<EventRun> runs) =>
        new([.. runs.SelectMany(static run => run.Events)], runs[0].WithPrevious, runs.Sum(static run => run.EncodedSize));

    public static int SizeInResponse(WatchEvent e, bool withPrevious) => BufferedProtoWriter.FieldSize(e.EncodedSize(withPrevious));

    /// <summary>
    /// Selects a watcher's events from <paramref name="matched"/> and splits them into responses of about <paramref name="bytesMax"/>.
    /// A revision is never split: a client that reconnects between two responses continues after the last revision it saw, and
    /// would miss the rest. It stops at the end of the revision in which the previous values reach the soft limit of
    /// <paramref name="previousBytes"/>, and throws if they exceed the hard limit.
    /// </summary>
    /// <returns>The first revision left for later because of that limit; <see cref="long.MaxValue"/> if there is none.</returns>
    /// <exception cref="InsufficientMemoryException">The previous values do not fit into memory.</exception>
    public static long Build(
        List<WatchEvent> matched,
        long minRevision,
        in WatchResponseFormat form,
        IEventHistory history,
        int bytesMax,
        (long Soft, long Hard) previousBytes,
        List<EventRun> into)
    {
        bool withPrevious = form.WithPrevious;
        long left = long.MaxValue;
        int start = 0;
        int boundary = 0;
        long bytes = 0;
        long bytesAtBoundary = 0;
        List<WatchEvent> wanted = Select(matched, minRevision, form.Filters);
        if (withPrevious)
            wanted = LoadPrevious(wanted, history, previousBytes, out left);

        for (int i = 0; i < wanted.Count; i++)
        {
            WatchEvent e = wanted[i];
            if (i > start && e.Revision != wanted[i - 1].Revision)
            {
                boundary = i;
                bytesAtBoundary = bytes;
            }

            bytes += SizeInResponse(e, withPrevious);
            if (bytes > bytesMax && boundary > start)
            {
                into.Add(Cut(wanted, start, boundary, withPrevious, bytesAtBoundary));
                bytes -= bytesAtBoundary;
                start = boundary;
            }
        }

        if (start < wanted.Count)
            into.Add(Cut(wanted, start, wanted.Count, withPrevious, bytes));

        return left;
    }

    private static List<WatchEvent> Select(List<WatchEvent> matched, long minRevision, WatchFilters filters)
    {
        if (filters == WatchFilters.None && matched[0].Revision >= minRevision)
            return matched;

        return matched.FindAll(e => e.Revision >= minRevision && !e.IsFilteredBy(filters));
    }

    /// <summary>
    /// Loads previous values. A value that has been compacted since it was loaded for an earlier watcher is left out, as in etcd: a
    /// watcher's events must not depend on other watchers.
    /// </summary>
    private static List<WatchEvent> LoadPrevious(List<WatchEvent> events, IEventHistory history, (long Soft, long Hard) limits, out long left)
    {
        long compacted = history.CompactRevision;
        long bytes = 0;
        List<WatchEvent> loaded = [];
        left = long.MaxValue;
        for (int i = 0; i < events.Count; i++)
        {
            WatchEvent e = events[i];
            if (bytes >= limits.Soft && e.Revision != events[i - 1].Revision)
            {
                left = e.Revision;
                break;
            }

            e = e.Revision - 1 < compacted ? e : e.WithPrevious(history);
            loaded.Add(e);
            bytes += e.EncodedSize(withPrevious: true);
            if (bytes > limits.Hard)
                throw new InsufficientMemoryException();
        }

        return loaded;
    }

    private static EventRun Cut(List<WatchEvent> events, int start, int end, bool withPrevious, long bytes) =>
        new(CollectionsMarshal.AsSpan(events)[start..end].ToArray(), withPrevious, checked((int)bytes));
}

/// <summary>The responses made from a list of events.</summary>
internal sealed class EventRuns : List<EventRun>
{
    /// <summary>The first revision whose previous values were not loaded, and that must be read again; <see cref="long.MaxValue"/> for none.</summary>
    public long ResumeRevision { get; set; }
}
