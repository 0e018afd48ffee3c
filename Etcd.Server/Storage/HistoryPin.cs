using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage;

/// <summary>
/// The whole history at one moment, for export. Holds the log's segments, their files, and a copy of their marks of dead records (one bit per
/// record), so later writes and compactions neither change it nor wait for it. The writer thread creates it
/// (<see cref="MvccStore.PinHistory"/>); one thread at a time reads it, any number of times.
/// </summary>
internal sealed class HistoryPin : IDisposable
{
    private readonly LogSegment[] _segments;
    private readonly ulong[]?[] _dead;
    private readonly FilePins _files;

    internal HistoryPin(in StoreState state, long finishedCompactRevision, Action released)
    {
        _segments = state.Segments;
        _dead = Array.ConvertAll(_segments, static s => s.CopyDead());
        _files = new FilePins(_segments) { Released = released };
        Revision = state.Revision;
        CompactRevision = state.CompactRevision;
        FinishedCompactRevision = finishedCompactRevision;
    }

    public long Revision { get; }

    /// <summary>The revision of the last compaction; -1 if there was none.</summary>
    public long CompactRevision { get; }

    /// <summary>The last finished compaction; -1 if there is none.</summary>
    public long FinishedCompactRevision { get; }

    /// <summary>Starts reading the records in history order.</summary>
    public HistoryReader Read() => new(this);

    /// <summary>Releases the files. Any thread.</summary>
    public void Dispose() => _files.Dispose();

    /// <summary>A position in a pinned history.</summary>
    public sealed class HistoryReader
    {
        private readonly HistoryPin _pin;
        private readonly SegmentBytes _bytes = new();
        private LogRecord _record;
        private int _segment;
        private int _at = -1;

        internal HistoryReader(HistoryPin pin) => _pin = pin;

        /// <summary>The record's revision.</summary>
        public Revision Revision => _record.Revision;

        /// <summary>Whether the record deletes its key.</summary>
        public bool IsTombstone => _record.IsTombstone;

        /// <summary>The stored bytes: an encoded mvccpb.KeyValue; for a tombstone only the key. Valid until <see cref="MoveNext"/>.</summary>
        public ReadOnlySpan<byte> Stored => LogSegment.Stored(_record.ReadBytes(_bytes), _record.IsTombstone);

        /// <summary>The length of <see cref="Stored"/>, without reading it.</summary>
        public int StoredLength => _record.StoredLength;

        /// <summary>Moves to the next record. False at the end.</summary>
        public bool MoveNext()
        {
            for (; _segment < _pin._segments.Length; _segment++, _at = -1)
            {
                LogSegment segment = _pin._segments[_segment];
                int count = segment.Count;
                while (++_at < count)
                {
                    if (LogSegment.IsDead(_pin._dead[_segment], _at))
                        continue;

                    LogRecord record = segment.Read(_at);
                    if (record.Revision.Main > _pin.Revision)
                    {
                        _segment = _pin._segments.Length;
                        return false;
                    }

                    _record = record;
                    return true;
                }
            }

            return false;
        }
    }
}
