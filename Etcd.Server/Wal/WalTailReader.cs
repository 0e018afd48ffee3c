using System.Buffers.Binary;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;

namespace Etcd.Server.Wal;

/// <summary>
/// Tails the WAL of a running member by reading its files, and returns the committed entries. The member is unaware of the
/// reader, so segments may be deleted before they are read. One thread at a time.
/// <para>The last write may be in progress, so the first incomplete record is the current end of the log. A later record may
/// still replace an entry that was read. An entry is final once a later hard state in the log commits it, or once the reader
/// has read everything that was in the log when the caller knew the entry to be committed.</para>
/// </summary>
internal sealed class WalTailReader : IDisposable
{
    private const int ReadBytes = 256 * 1024;

    private readonly IFileSystem _files;
    private readonly string _directory;
    private Segment _segment;
    private byte[] _buffer = new byte[ReadBytes];
    private long _bufferStart;
    private int _buffered;
    private long _offset;
    private uint _crc;
    private bool _isFirstRecord = true;
    private bool _isSegmentFinal;
    private ulong _commit;

    /// <summary>Opens the log at an entry.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The folder of the log.</param>
    /// <param name="from">The first entry to return.</param>
    /// <exception cref="WalException">The files with this entry are deleted.</exception>
    public WalTailReader(IFileSystem files, string directory, LogIndex from)
    {
        _files = files;
        _directory = directory;
        _segment = Open(SegmentDirectory.NamesFrom(files, directory, from.Value)[0]);
        Entries.Restart(from);
    }

    /// <summary>
    /// The entries that were read and not yet dropped (<see cref="EncodedEntryBuffer.DropThrough"/>). Only those up to <see cref="Final"/>
    /// are final.
    /// </summary>
    public EncodedEntryBuffer Entries { get; } = new();

    /// <summary>The last entry that cannot be replaced any more.</summary>
    public LogIndex Final => new(Math.Min(_commit, Entries.Last.Value));

    /// <summary>Continues reading, up to the end of the log or until there are enough final entries.</summary>
    /// <param name="committed">An entry that is known to be committed, and durable in this log.</param>
    /// <param name="bytes">How many bytes of entries are enough.</param>
    /// <returns>Whether there may be more to read.</returns>
    /// <exception cref="WalException">The log is corrupt, or its files were deleted before they were read.</exception>
    public bool Read(LogIndex committed, int bytes)
    {
        // The file has grown since the last call, so what is in the buffer may end before the committed entry.
        Forget();
        while (Entries.Bytes < bytes || Final < Entries.First)
        {
            if (TryReadRecord(out RecordHead head, out ReadOnlyMemory<byte> data))
            {
                Take(head, data);
            }
            else if (!TryOpenNext())
            {
                if (Entries.Last < committed)
                    throw Refuse(WalError.Malformed, $"wal: the log cannot be read up to index {committed}, which is committed");

                _commit = Math.Max(_commit, committed.Value);
                return false;
            }
        }

        return true;
    }

    /// <inheritdoc/>
    public void Dispose() => _segment.Dispose();

    private Segment Open(SegmentName name)
    {
        string path = Path.Combine(_directory, name.ToString());
        return new Segment(_files.Open(path, FileOpenMode.Read), name, path);
    }

    private void Take(in RecordHead head, ReadOnlyMemory<byte> data)
    {
        if (head.Type == (ulong)RecordType.State)
        {
            if (!HardStateCodec.TryRead(data.Span, out HardState state))
                throw Refuse(WalError.Malformed, "wal: the record is not a hard state");

            _commit = Math.Max(_commit, state.Commit.Value);
        }
        else if (head.Type == (ulong)RecordType.Entry)
        {
            if (!EntryCodec.TryRead(data, out Entry entry))
                throw Refuse(WalError.Malformed, "wal: the record is not an entry");

            if (entry.Index < Entries.First)
            {
                // It replaced all the entries after it.
                Entries.Restart(Entries.First);
            }
            else if (entry.Index.Value > Entries.Last.Value + 1)
            {
                throw Refuse(WalError.SliceOutOfRange, $"wal: entry {entry.Index} follows {Entries.Last}");
            }
            else
            {
                Entries.Add(entry.Index, data.Span);
            }
        }
        else if (head.Type == (ulong)RecordType.Snapshot)
        {
            if (!SnapshotMarkCodec.TryRead(data.Span, out WalSnapshotMark mark))
                throw Refuse(WalError.Malformed, "wal: the record is not a snapshot");

            // A received snapshot replaced the log, unless the log had its last entry.
            if (mark.Index >= Entries.First && !(mark.Index <= Entries.Last && TermAt(mark.Index) == mark.Term))
                throw Refuse(WalError.SliceOutOfRange, $"wal: a snapshot at {mark.Index} follows entry {Entries.Last}");
        }
    }

    private Term TermAt(LogIndex index) => EntryCodec.TryRead(Entries[index], out Entry entry) ? entry.Term : default;

    /// <summary>Reads the next record, if it is complete. A corrupt record looks the same as one that is being written.</summary>
    private bool TryReadRecord(out RecordHead head, out ReadOnlyMemory<byte> data)
    {
        head = default;
        data = default;
        if (!Fill(WalFormat.FrameBytes))
            return Forget();

        ulong frame = BinaryPrimitives.ReadUInt64LittleEndian(_buffer.AsSpan((int)(_offset - _bufferStart)));
        long length = (long)(frame & WalFormat.LengthMask);
        long whole = WalFormat.FrameBytes + length + WalFormat.PaddingOf(length);
        if (length == 0 || frame != WalFormat.Frame(length) || !Fill(whole))
            return Forget();

        int start = (int)(_offset - _bufferStart) + WalFormat.FrameBytes;
        if (!RecordHead.TryRead(_buffer.AsSpan(start, (int)length), out head))
            return Forget();

        data = _buffer.AsMemory(start + head.DataStart, head.DataLength);
        // The chain begins with the first segment that is read.
        if (head.Crc != Crc32C.Append(_crc, data.Span) && !_isFirstRecord)
            return Forget();

        _isFirstRecord = false;
        _crc = head.Crc;
        _offset += whole;
        return true;
    }

    /// <summary>Discards the buffered bytes after the last record, because they may have changed by the next read.</summary>
    private bool Forget()
    {
        _bufferStart = _offset;
        _buffered = 0;
        return false;
    }

    /// <summary>Moves to the next segment if this one is finished and read to its end.</summary>
    private bool TryOpenNext()
    {
        // The open file may hold the last copy of its entries. No other segment follows it while it still has space.
        if (!_files.DirectoryExists(_directory) && _offset < _segment.File.Length)
            return false;

        List<SegmentName> names = SegmentDirectory.Names(_files, _directory);
        int next = names.FindIndex(name => name.Sequence > _segment.Name.Sequence);
        if (next < 0)
            return false;

        if (!_isSegmentFinal)
        {
            // The last records may have been written after the end was read, and before the next segment began.
            _isSegmentFinal = true;
            return true;
        }

        if (names[next].Sequence != _segment.Name.Sequence + 1)
            throw new WalException(WalError.FileNotFound, $"wal: the file after {_segment.Path} was deleted before it was read");

        Segment opened = Open(names[next]);
        _segment.Dispose();
        _segment = opened;
        _isSegmentFinal = false;
        _offset = 0;
        _bufferStart = 0;
        _buffered = 0;
        return true;
    }

    private WalException Refuse(WalError error, string message) => new(error, message, _segment.Path, _offset);

    /// <summary>Fills the buffer with at least this many bytes from the current position.</summary>
    /// <returns>False if the file ends before.</returns>
    private bool Fill(long count)
    {
        if (_offset + count <= _bufferStart + _buffered)
            return true;

        if (_offset + count > _segment.File.Length)
            return false;

        if (count > _buffer.Length)
            _buffer = new byte[Math.Max(count, _buffer.Length * 2)];

        _bufferStart = _offset;
        _buffered = _segment.File.ReadAt(_buffer, _offset);
        return _buffered >= count;
    }
}
