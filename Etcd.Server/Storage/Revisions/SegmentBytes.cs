namespace Etcd.Server.Storage.Revisions;

/// <summary>
/// Record bytes for callers that read a whole log. A segment that is only on disk is read at once, bypassing the cache, when its first record
/// is requested. One thread at a time.
/// </summary>
internal sealed class SegmentBytes
{
    private LogSegment? _segment;
    private byte[] _buffer = [];
    private ReadOnlyMemory<byte> _bytes;

    /// <summary>The bytes of a record (<see cref="LogRecord.ReadBytes()"/>); valid until another segment's are read.</summary>
    /// <param name="segment">The segment.</param>
    /// <param name="at">The record's position in it.</param>
    public ReadOnlySpan<byte> Of(LogSegment segment, int at)
    {
        if (_segment != segment)
        {
            _segment = null;
            _bytes = segment.ReadAll(ref _buffer);
            _segment = segment;
        }

        return _bytes.Span.Slice(segment.OffsetOf(at), segment.LengthOf(at));
    }
}
