using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Revisions;

/// <summary>
/// The revision log: segments in history order. The last one receives the appends. Segments that no checkpoint has written yet are
/// only in memory; the others may be replaced by copies without dead records (<see cref="Replace"/>). <see cref="Segments"/> is a snapshot: a
/// reader that holds it sees every record of its time, whatever is rewritten later. Writer thread only, apart from static members.
/// </summary>
internal sealed class RevisionLog
{
    private LogSegment[] _segments = [];
    private bool _lastSealed = true;

    public RevisionLog()
    {
    }

    /// <summary>Creates a log from segments that are in files.</summary>
    public RevisionLog(LogSegment[] segments)
    {
        _segments = segments;
        foreach (LogSegment segment in segments)
            Count(segment, 1);
    }

    /// <summary>The current segments. The array never changes.</summary>
    public LogSegment[] Segments => _segments;

    /// <summary>Number of records, including dead ones.</summary>
    public long Records { get; private set; }

    /// <summary>Bytes in records.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>Bytes in records that are not dead.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Bytes in records that are only in memory.</summary>
    public long UnwrittenBytes { get; private set; }

    /// <summary>Live bytes that are only in memory; the next checkpoint writes them.</summary>
    public long UnwrittenLiveBytes { get; private set; }

    /// <summary>Reserves room for the next record. Fill it completely, then call <see cref="Commit"/>.</summary>
    /// <param name="revision">Above every revision in the log.</param>
    /// <param name="bytes">The record's size.</param>
    /// <returns>The room.</returns>
    public Span<byte> Reserve(Revision revision, int bytes)
    {
        if (!_lastSealed)
        {
            Span<byte> room = _segments[^1].Reserve(revision, bytes);
            if (!room.IsEmpty)
                return room;

            SealLast();
        }

        var next = new LogSegment(revision, Math.Max(LogSegment.BlockBytes, bytes), records: 1023);
        _segments = [.. _segments, next];
        _lastSealed = false;
        return next.Reserve(revision, bytes);
    }

    /// <summary>Adds the record that was written to the reserved room.</summary>
    public ReadOnlyMemory<byte> Commit(Revision revision, int bytes, bool tombstone, uint key)
    {
        Records++;
        UsedBytes += bytes;
        LiveBytes += bytes;
        UnwrittenBytes += bytes;
        UnwrittenLiveBytes += bytes;
        return _segments[^1].Commit(revision, bytes, tombstone, key);
    }

    /// <summary>Adds a copy of a record.</summary>
    public void Append(Revision revision, ReadOnlySpan<byte> record, bool tombstone, uint key)
    {
        record.CopyTo(Reserve(revision, record.Length));
        Commit(revision, record.Length, tombstone, key);
    }

    /// <summary>Replaces a run of segments, which may be empty, with those of another log. Only for a log that is not in use yet.</summary>
    public void Splice(int first, int count, RevisionLog other)
    {
        Invariant.Check(_lastSealed && other._lastSealed, "only sealed segments are spliced");
        foreach (LogSegment segment in _segments.AsSpan(first, count))
            Count(segment, -1);
        foreach (LogSegment segment in other._segments)
            Count(segment, 1);

        _segments = [.. _segments.AsSpan(0, first), .. other._segments, .. _segments.AsSpan(first + count)];
    }

    /// <summary>Marks a record as dropped by compaction.</summary>
    public void MarkDead(Revision revision)
    {
        LogSegment segment = _segments[IndexOf(_segments, revision)];
        int before = segment.DeadBytes;
        segment.MarkDead(revision);
        int died = segment.DeadBytes - before;
        LiveBytes -= died;
        UnwrittenLiveBytes -= segment.Extent is null ? died : 0;
    }

    /// <summary>Ends the last segment, so that it can be written to a file. The next record starts a new one.</summary>
    public void SealLast()
    {
        if (_lastSealed)
            return;

        _segments[^1].Seal();
        _lastSealed = true;
    }

    /// <summary>Index of the first segment after the last one that is in a file.</summary>
    public int FirstUnwritten()
    {
        int at = _segments.Length;
        while (at > 0 && _segments[at - 1].Extent is null)
            at--;

        return at;
    }

    /// <summary>Replaces a run of sealed segments with copies.</summary>
    /// <param name="first">The first segment of the run.</param>
    /// <param name="sources">The run, with the marks of records that the copies omit.</param>
    /// <param name="copies">The copies, in files.</param>
    public void Replace(int first, ReadOnlySpan<SegmentSource> sources, IReadOnlyList<LogSegment> copies)
    {
        LogSegment[] replaced = [.. copies];
        for (int i = 0; i < sources.Length; i++)
        {
            LogSegment source = _segments[first + i];
            Invariant.Check(source == sources[i].Segment, "only the run that was copied is replaced");
            Records -= source.Count;
            UsedBytes -= source.UsedBytes;
            UnwrittenBytes -= source.Extent is null ? source.UsedBytes : 0;
            UnwrittenLiveBytes -= source.Extent is null ? source.LiveBytes : 0;
            foreach (Revision dead in source.DeadSince(sources[i].Dead))
                replaced[IndexOf(replaced, dead)].MarkDead(dead);
        }

        foreach (LogSegment copy in replaced)
        {
            Records += copy.Count;
            UsedBytes += copy.UsedBytes;
        }

        _segments = [.. _segments.AsSpan(0, first), .. replaced, .. _segments.AsSpan(first + sources.Length)];
    }

    /// <summary>Index of the only segment that can contain a revision.</summary>
    public static int IndexOf(LogSegment[] segments, Revision revision)
    {
        int last = segments.Length - 1;
        if (last <= 0 || segments[last].First <= revision)
            return last;

        int low = 0;
        int high = last;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (segments[middle].First <= revision)
                low = middle + 1;
            else
                high = middle;
        }

        return Math.Max(0, low - 1);
    }

    /// <summary>The bytes of a revision that is in the index.</summary>
    public static ReadOnlyMemory<byte> Read(LogSegment[] segments, Revision revision)
    {
        (int segment, int at) = Find(segments, revision);
        return segments[segment].BytesOf(at);
    }

    /// <summary>Locates a revision that is in the index: the segment's number and the position in it.</summary>
    public static (int Segment, int At) Find(LogSegment[] segments, Revision revision)
    {
        int segment = IndexOf(segments, revision);
        int at = segment < 0 ? -1 : segments[segment].Find(revision);
        if (at < 0)
            Invariant.Fail($"revision {revision} is in the index and not in the log");

        return (segment, at);
    }

    private void Count(LogSegment segment, int sign)
    {
        Records += sign * segment.Count;
        UsedBytes += sign * segment.UsedBytes;
        LiveBytes += sign * segment.LiveBytes;
        if (segment.Extent is not null)
            return;

        UnwrittenBytes += sign * segment.UsedBytes;
        UnwrittenLiveBytes += sign * segment.LiveBytes;
    }
}

/// <summary>A sealed segment to copy, with its marks of dead records at that moment.</summary>
internal readonly record struct SegmentSource(LogSegment Segment, ulong[]? Dead)
{
    public static SegmentSource Of(LogSegment segment) => new(segment, segment.CopyDead());
}
