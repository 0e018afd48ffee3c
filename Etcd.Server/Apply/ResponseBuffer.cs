using Etcd.Protocol.Errors;
using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>
/// Encodes a response front to back, including nested messages: a message's length is inserted when it ends. Reusable, for
/// one thread.
/// </summary>
/// <param name="bytesMax">The size limit of a response.</param>
internal sealed class ResponseBuffer(int bytesMax = Limits.WholeResponseBytesMax)
{
    private const int FirstBytes = 1024;
    private const int KeptBytesMax = 64 * 1024;

    private byte[] _bytes = new byte[FirstBytes];
    private int _length;
    private Reservation? _memory;

    /// <summary>
    /// Why the response does not fit into memory; null if it fits. Once set, the response is unusable, and further keys are neither
    /// read nor written.
    /// </summary>
    public EtcdError? Refusal { get; private set; }

    /// <summary>Starts a new response.</summary>
    /// <param name="memory">Reserves memory for the response and its reads; null for no limit.</param>
    public void Clear(Reservation? memory = null) => (_memory, Refusal, _length) = (memory, null, 0);

    /// <summary>Reads keys for this response. A committed entry cannot be refused, so lack of memory only sets <see cref="Refusal"/>.</summary>
    public ReadStatus Read<TReads>(scoped in TReads reads, in RangeQuery query, RangeResult found)
        where TReads : IStoreReads, allows ref struct
    {
        try
        {
            found.Memory = _memory;
            ReadStatus status = Refusal is null ? reads.Range(query, found) : ReadStatus.Ok;

            // Grow in one step, so that the array does not double repeatedly.
            if (TryGrow(found.KvBytes + ((long)found.Kvs.Length * Reservation.BytesPerKey)))
                return status;
        }
        catch (EtcdErrorException e)
        {
            Refusal = e.Error;
        }

        found.Clear();
        return ReadStatus.Ok;
    }

    /// <summary>Ends the response and returns it. A long one is not copied.</summary>
    public ReadOnlyMemory<byte> Take()
    {
        _memory = null;
        ReadOnlyMemory<byte> written = _bytes.AsMemory(0, Refusal is null ? _length : 0);
        if (_bytes.Length <= KeptBytesMax)
            return written.ToArray();

        _bytes = new byte[FirstBytes];
        return written;
    }

    /// <summary>Writes a number; zero is omitted.</summary>
    public void Number(int field, long value)
    {
        if (value != 0)
            _length += ProtoWriter.WriteVarintField(GetSpan(2 * ProtoWriter.VarintSizeMax), field, (ulong)value);
    }

    /// <summary>Writes a bool; false is omitted.</summary>
    public void Bool(int field, bool value) => Number(field, value ? 1 : 0);

    /// <summary>Writes bytes or an encoded message, even if empty.</summary>
    public void Bytes(int field, ReadOnlySpan<byte> value)
    {
        int size = ProtoWriter.BytesFieldSize(field, value.Length);
        if (TryGrow(size))
            _length += ProtoWriter.WriteBytesField(GetSpan(size), field, value);
    }

    /// <summary>Begins a nested message.</summary>
    /// <returns>A mark for <see cref="End"/>.</returns>
    public int Begin(int field)
    {
        _length += ProtoWriter.WriteTag(GetSpan(ProtoWriter.VarintSizeMax), field, ProtoWireType.LengthDelimited);
        return _length++;
    }

    /// <summary>Ends a nested message. Most lengths fit into the one reserved byte; otherwise the message is moved.</summary>
    public void End(int mark)
    {
        int length = _length - mark - 1;
        int extra = ProtoWriter.VarintSize((uint)length) - 1;
        if (extra > 0)
        {
            GetSpan(extra);
            _bytes.AsSpan(mark + 1, length).CopyTo(_bytes.AsSpan(mark + 1 + extra));
            _length += extra;
        }

        ProtoWriter.WriteVarint(_bytes.AsSpan(mark), (uint)length);
    }

    // Numbers and nested messages are written even after a refusal. They take a few bytes for each operation of the request.
    private Span<byte> GetSpan(int bytes)
    {
        if (!TryGrow(bytes) && _length + bytes + 1 > _bytes.Length)
            Array.Resize(ref _bytes, _length + bytes + KeptBytesMax);

        return _bytes.AsSpan(_length);
    }

    private bool TryGrow(long bytes)
    {
        // One spare byte for the length that Begin reserves.
        long needed = _length + bytes + 1;
        if (Refusal is null && needed > bytesMax)
            Refusal = EtcdErrors.RequestTooLarge;
        if (Refusal is not null || needed <= _bytes.Length)
            return Refusal is null;

        // Growth within the existing reservation cannot be refused.
        long size = Math.Max(needed, Math.Min(2L * _bytes.Length, bytesMax));
        if (_memory is { } memory && size > KeptBytesMax)
        {
            long reserved = memory[MemoryUse.Response] / memory.ResponseCopies;

            // Growing only by what is needed would copy a huge array for every further key.
            size = needed <= reserved ? Math.Min(size, reserved)
                : memory.TryHold(MemoryUse.Response, size * memory.ResponseCopies) ? size
                : Math.Max(needed, Math.Min(size, _bytes.Length + (_bytes.Length / 8L)));
            long missing = (size * memory.ResponseCopies) - memory[MemoryUse.Response];
            Refusal = missing > 0 ? memory.Add(MemoryUse.Response, missing) : null;
        }

        if (Refusal is not null)
            return false;

        byte[] grown = LargeArrayAllocator.Bytes((int)size);
        _bytes.AsSpan(0, _length).CopyTo(grown);
        _bytes = grown;
        return true;
    }
}
