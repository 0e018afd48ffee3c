using Etcd.Server.Primitives;

namespace Etcd.Server.Wal;

/// <summary>Consecutive entries in the log's own encoding (raftpb.Entry), one after the other in one buffer.</summary>
internal sealed class EncodedEntryBuffer
{
    private const int FirstBytes = 64 * 1024;

    private readonly List<int> _ends = [];
    private byte[] _buffer = new byte[FirstBytes];

    /// <summary>The index of the first entry, or of the one that is to come if there is none.</summary>
    public LogIndex First { get; private set; }

    /// <summary>The index of the last entry, or the one before <see cref="First"/> if there is none.</summary>
    public LogIndex Last => new(First.Value + (ulong)_ends.Count - 1);

    /// <summary>Size of all entries.</summary>
    public int Bytes => _ends.Count == 0 ? 0 : _ends[^1];

    /// <summary>An entry. Valid until the run changes.</summary>
    public ReadOnlyMemory<byte> this[LogIndex index]
    {
        get
        {
            int at = (int)(index.Value - First.Value);
            int start = at == 0 ? 0 : _ends[at - 1];
            return _buffer.AsMemory(start, _ends[at] - start);
        }
    }

    /// <summary>Removes everything; the next entry has this index.</summary>
    public void Restart(LogIndex first)
    {
        First = first;
        _ends.Clear();
    }

    /// <summary>Adds an entry. One with an existing index replaces that entry and all after it, as in the log.</summary>
    /// <param name="index">Its index: not before <see cref="First"/>, and at most one after <see cref="Last"/>.</param>
    /// <param name="entry">The encoded entry; copied.</param>
    public void Add(LogIndex index, ReadOnlySpan<byte> entry)
    {
        Invariant.Check(index >= First && index.Value <= Last.Value + 1, "a run of entries has no gap");
        int at = (int)(index.Value - First.Value);
        _ends.RemoveRange(at, _ends.Count - at);
        int start = Bytes;
        if (start + entry.Length > _buffer.Length)
            Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, start + entry.Length));

        entry.CopyTo(_buffer.AsSpan(start));
        _ends.Add(start + entry.Length);
    }

    /// <summary>Removes the entries up to an index, which must be in the run.</summary>
    public void DropThrough(LogIndex index)
    {
        int count = (int)(index.Value - First.Value) + 1;
        int bytes = _ends[count - 1];
        _buffer.AsSpan(bytes, Bytes - bytes).CopyTo(_buffer);
        _ends.RemoveRange(0, count);
        for (int i = 0; i < _ends.Count; i++)
            _ends[i] -= bytes;

        First = index.Next;
    }
}
