using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>The newest records in files, which also stay in memory up to a limit. Writer thread only.</summary>
internal sealed class ResidentRecords(long bytesMax)
{
    private readonly Queue<LogSegment> _segments = new();
    private long _bytes;

    /// <summary>Keeps a segment that was written to a file, and drops the oldest ones beyond the limit from memory.</summary>
    public void Add(LogSegment segment)
    {
        if (segment.BlockLength == 0)
            return;

        _segments.Enqueue(segment);
        _bytes += segment.BlockLength;
        while (_bytes > bytesMax)
        {
            LogSegment oldest = _segments.Dequeue();
            _bytes -= oldest.BlockLength;
            oldest.DropBlock();
        }
    }
}
