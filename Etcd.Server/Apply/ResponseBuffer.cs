using Etcd.Protocol.Wire;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>
/// Encodes a response front to back, including nested messages: a message's length is inserted when it ends. Reusable, for
/// one thread.
/// </summary>
/// <param name="memory">Approves the memory for long responses; null for no limit.</param>
/// <param name="bytesMax">The size limit of a response.</param>
internal sealed class ResponseBuffer(IResponseBudget? memory = null, int bytesMax = ResponseBuffer.LongestBytes)
{
    /// <summary>The limit for an array that grows by doubling.</summary>
    public const int LongestBytes = 1 << 30;

    private const int KeptBytesMax = 1 << 20;

    private byte[] _bytes = new byte[1024];
    private int _length;
    private long _held;
    private int _limit = int.MaxValue;

    /// <summary>The written bytes without a copy: valid until the buffer is reused.</summary>
    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _length);

    /// <summary>Whether the response exceeded the limit. It is then unusable, and further writes are ignored.</summary>
    public bool IsTooLong { get; private set; }

    /// <inheritdoc cref="RangeResult.WorkingBytesMax"/>
    public long WorkingBytesMax { get; init; } = long.MaxValue;

    /// <summary>Starts a new response.</summary>
    /// <param name="limit">A lower size limit for this one.</param>
    public void Clear(int limit = int.MaxValue)
    {
        _limit = limit;
        IsTooLong = false;
        _length = 0;
        if (_bytes.Length > KeptBytesMax)
            _bytes = new byte[1024];
    }

    /// <summary>Releases the memory reserved from <see cref="IResponseBudget"/>.</summary>
    public void Release()
    {
        if (_held > 0)
        {
            memory!.GiveBack(_held);
            _held = 0;
        }
    }

    /// <summary>Reads keys for this response. Under a lower limit, keys that would exceed it are not loaded.</summary>
    public ReadStatus Read<TReads>(scoped in TReads reads, in RangeQuery query, RangeResult found)
        where TReads : IStoreReads, allows ref struct
    {
        bool isLimited = _limit != int.MaxValue;
        found.WorkingBytesMax = WorkingBytesMax;
        found.BytesMax = isLimited ? _limit : long.MaxValue;
        if (isLimited && !IsTooLong && query.SortTarget == RangeSortTarget.Value)
        {
            // Sorting by value loads the whole range, so measure that first.
            reads.Range(query with { SortTarget = RangeSortTarget.Key, SortOrder = RangeSortOrder.None, Limit = 0, KeysOnly = false }, found);
            IsTooLong = found.Pinned is not null;
        }

        ReadStatus status = IsTooLong ? ReadStatus.Ok : reads.Range(query, found);
        IsTooLong |= found.Pinned is not null;
        if (IsTooLong)
            found.Clear();

        return status;
    }

    public byte[] ToArray() => _length == 0 ? [] : _bytes.AsSpan(0, _length).ToArray();

    /// <summary>Writes a number; zero is omitted.</summary>
    public void Number(int field, long value)
    {
        if (value != 0)
            _length += ProtoWriter.WriteVarintField(Room(2 * ProtoWriter.VarintSizeMax), field, (ulong)value);
    }

    /// <summary>Writes a bool; false is omitted.</summary>
    public void Bool(int field, bool value) => Number(field, value ? 1 : 0);

    /// <summary>Writes bytes or an encoded message, even if empty.</summary>
    public void Bytes(int field, ReadOnlySpan<byte> value)
    {
        int size = ProtoWriter.BytesFieldSize(field, value.Length);
        IsTooLong |= size > Math.Min(bytesMax, _limit) - _length;
        if (!IsTooLong)
            _length += ProtoWriter.WriteBytesField(Room(size), field, value);
    }

    /// <summary>Begins a nested message.</summary>
    /// <returns>A mark for <see cref="End"/>.</returns>
    public int Begin(int field)
    {
        _length += ProtoWriter.WriteTag(Room(ProtoWriter.VarintSizeMax), field, ProtoWireType.LengthDelimited);
        return _length++;
    }

    /// <summary>Ends a nested message. Most lengths fit into the one reserved byte; otherwise the message is moved.</summary>
    public void End(int mark)
    {
        int length = _length - mark - 1;
        int extra = ProtoWriter.VarintSize((uint)length) - 1;
        if (extra > 0)
        {
            Room(extra);
            _bytes.AsSpan(mark + 1, length).CopyTo(_bytes.AsSpan(mark + 1 + extra));
            _length += extra;
        }

        ProtoWriter.WriteVarint(_bytes.AsSpan(mark), (uint)length);
    }

    private Span<byte> Room(int bytes)
    {
        // One spare byte for the length that Begin reserves.
        if (_length + bytes + 1 > _bytes.Length)
            Grow(Math.Max((int)Math.Min(_bytes.Length * 2L, LongestBytes), _length + bytes + 1));

        return _bytes.AsSpan(_length);
    }

    private void Grow(int size)
    {
        if (memory is not null && size > KeptBytesMax)
        {
            // While the array grows, both copies exist.
            long more = (2L * size) - _held;
            memory.Grow(_held, more);
            _held += more;
        }

        Array.Resize(ref _bytes, size);
    }
}
