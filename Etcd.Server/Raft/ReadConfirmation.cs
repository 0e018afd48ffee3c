using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>
/// Reads that a leader must confirm (raft thesis 6.4). Each read gets a number, and heartbeats carry the newest number as a mark. Once a
/// majority has returned a mark, this member was still the leader after all reads up to that number had begun.
/// </summary>
/// <remarks>
/// Numbers start at one in each term, so marks are unique within a term, whatever contexts the requests have: a response to an earlier
/// heartbeat never confirms a later read (etcd #20418, raft #397). Responses from earlier terms do not get here.
/// </remarks>
internal sealed class ReadConfirmation
{
    /// <summary>The most waiting reads; further ones are dropped.</summary>
    public const int ReadsMax = 65536;

    private readonly Queue<Read> _unconfirmed = new();
    private readonly Queue<Read> _postponed = new();
    private ulong _confirmed;
    private byte[]? _mark;

    /// <summary>Whether to drop new reads.</summary>
    public bool IsFull => _unconfirmed.Count + _postponed.Count >= ReadsMax;

    /// <summary>The number of the newest read.</summary>
    public ulong Newest => _confirmed + (ulong)_unconfirmed.Count;

    /// <summary>The mark for heartbeats; empty if no read is waiting.</summary>
    public ReadOnlyMemory<byte> Mark
    {
        get
        {
            if (_unconfirmed.Count == 0)
                return default;

            if (_mark is null)
            {
                _mark = new byte[sizeof(ulong)];
                System.Buffers.Binary.BinaryPrimitives.WriteUInt64LittleEndian(_mark, Newest);
            }

            return _mark;
        }
    }

    /// <summary>Holds a read until the first entry of the term is committed.</summary>
    public void Postpone(MemberId from, ReadOnlyMemory<byte> context) => _postponed.Enqueue(new Read(from, context, default));

    /// <summary>Takes the next postponed read.</summary>
    public bool TryTakePostponed(out Read read) => _postponed.TryDequeue(out read);

    /// <summary>Adds a read that waits for confirmation.</summary>
    public void Add(in Read read)
    {
        _unconfirmed.Enqueue(read);
        _mark = null;
    }

    /// <summary>The number in a returned mark; zero if the mark is not from this leader.</summary>
    public ulong Read(ReadOnlySpan<byte> mark)
    {
        ulong number = mark.Length == sizeof(ulong) ? System.Buffers.Binary.BinaryPrimitives.ReadUInt64LittleEndian(mark) : 0;
        return number <= Newest ? number : 0;
    }

    /// <summary>Takes the next read up to a mark that a majority has returned.</summary>
    public bool TryTakeConfirmed(ulong mark, out Read read)
    {
        if (mark <= _confirmed || !_unconfirmed.TryDequeue(out read))
        {
            read = default;
            return false;
        }

        _confirmed++;
        return true;
    }

    /// <summary>Drops all reads, for a new term or role.</summary>
    public void Clear()
    {
        _unconfirmed.Clear();
        _postponed.Clear();
        _confirmed = 0;
        _mark = null;
    }
}

/// <summary>A read that is waiting at the leader.</summary>
/// <param name="From">The member that asked.</param>
/// <param name="Context">The context of the request.</param>
/// <param name="Index">The commit index when the read arrived.</param>
internal readonly record struct Read(MemberId From, ReadOnlyMemory<byte> Context, LogIndex Index);
