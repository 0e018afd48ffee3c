using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Corruption;

/// <summary>
/// Checks all data on disk, pass after pass, because readers check only what they read. Reports corruption and continues. The store's own thread
/// calls <see cref="RunOnce"/>; the other members are for any thread.
/// </summary>
internal sealed class Scrubber(PublishedState published, StoreFolder folder, CorruptionReports damages)
{
    private readonly ExtentCheck _check = new(damages);
    private Revision _next;
    private long _bytes;
    private long _passes;
    private StoreCorruption? _first;

    /// <summary>Number of bytes read.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Number of complete passes.</summary>
    public long Passes => Volatile.Read(ref _passes);

    /// <summary>Makes the next step check a place that an earlier run of the member found corrupt.</summary>
    public void CheckFirst(StoreCorruption known) => Volatile.Write(ref _first, known);

    /// <summary>Checks the next chunk: heads and indexes of files, pages of records, manifests.</summary>
    /// <returns>Number of bytes read, at most 256 KiB or one index; zero after a complete pass, when the next one begins.</returns>
    public int RunOnce()
    {
        int read = Interlocked.Exchange(ref _first, null) is { } known ? CheckPlace(known) : CheckNext();
        Interlocked.Add(ref _bytes, read);
        if (read > 0)
            return read;

        Interlocked.Add(ref _bytes, folder.CheckManifests(damages));
        Interlocked.Increment(ref _passes);
        _check.Restart();
        _next = default;
        return 0;
    }

    private int CheckPlace(StoreCorruption known)
    {
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        int read = 0;
        foreach (LogSegment segment in state.Segments)
        {
            if (segment.Extent is not { } extent || extent.File.Path != known.File || !IsAt(extent.Place, known.Offset))
                continue;

            _check.Restart();
            // An offset in the file's head is before the run.
            long at = known.Offset - extent.Place.Offset ?? -1;
            bool isRecord = at >= 0 && at < extent.Place.DataBytes;
            read += _check.Begin(extent, isRecord ? (int)(at / StoreFormat.PageBytes) : 0);
            if (isRecord)
                read += _check.CheckPages(isLost: segment.BlockLength == 0);

            break;
        }

        // The pass continues with the whole run that it had begun.
        _check.Restart();
        return Math.Max(1, read);
    }

    // The first run of a file also stands for corruption of the file's head or of the whole file.
    private static bool IsAt(ExtentPlace place, long? offset) =>
        offset is null or < StoreFormat.FileHeadBytes || (offset >= place.Offset && offset < place.Offset + place.DataBytes + place.IndexBytes);

    private int CheckNext()
    {
        // The pin keeps all files of this state readable, as for any reader.
        using EpochGate.Pin pin = published.Enter(out StoreState state);
        if (NextSegment(state.Segments) is not { } segment)
            return 0;

        if (segment.Extent != _check.Extent)
            return _check.Begin(segment.Extent!);

        int read = _check.CheckPages(isLost: segment.BlockLength == 0);
        if (_check.IsDone)
            _next = segment.Last with { Sub = segment.Last.Sub + 1 };

        return read;
    }

    private LogSegment? NextSegment(LogSegment[] segments)
    {
        for (int at = Math.Max(0, RevisionLog.IndexOf(segments, _next)); at < segments.Length; at++)
        {
            if (segments[at].Extent is not null && segments[at].Last >= _next)
                return segments[at];
        }

        return null;
    }
}
