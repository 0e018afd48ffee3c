using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Etcd.Protocol.Wire;

/// <summary>
/// Reads one encoded message field by field, for hot paths. It allocates nothing, and returned spans point into the given one. It never reads outside
/// of it, and throws <see cref="ProtoFormatException"/> for everything that Go's protobuf rejects: once it has read to the end, the message is
/// well-formed.
/// <para>Google.Protobuf is more lenient in one case: it drops the surplus high bits of varints; see <see cref="ProtoFault.VarintTooWide"/>.</para>
/// <para>Usage: call <see cref="ReadTag"/> until it returns 0. Compare the whole tag, not only the field number. For an unknown tag, call
/// <see cref="Skip"/>; protobuf demands the same for a known field with another wire type.</para>
/// </summary>
internal ref struct ProtoReader
{
    /// <summary>The maximum nesting depth of groups, as in Google.Protobuf.</summary>
    public const int GroupDepthMax = 100;

    private const int VarintBytesMax = 10;

    private readonly ReadOnlySpan<byte> _message;
    private int _position;

    /// <summary>Creates a reader for an encoded message.</summary>
    public ProtoReader(ReadOnlySpan<byte> message) => _message = message;

    /// <summary>The offset of the next byte to read.</summary>
    public readonly int Position => _position;

    /// <summary>Whether everything was read.</summary>
    public readonly bool IsAtEnd => _position == _message.Length;

    /// <summary>Reads a whole message and throws unless it is well-formed. Nested messages are treated as opaque bytes.</summary>
    public static void Validate(ReadOnlySpan<byte> message)
    {
        var reader = new ProtoReader(message);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
            reader.Skip(tag);
    }

    /// <summary>Reads the next field's tag; returns 0 at the end of the message.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public uint ReadTag()
    {
        int at = _position;
        if ((uint)at < (uint)_message.Length)
        {
            // Fast path: tags of fields 1 to 15 fit into one byte, and a valid tag is at least 8.
            uint first = _message[at];
            if (first < 0x80 && first >= 8 && (first & 7) <= 5)
            {
                _position = at + 1;
                return first;
            }
        }

        return ReadTagSlow();
    }

    /// <summary>Reads an unsigned 64-bit varint.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ulong ReadVarint()
    {
        int at = _position;
        if ((uint)at < (uint)_message.Length && _message[at] < 0x80)
        {
            _position = at + 1;
            return _message[at];
        }

        return ReadVarintSlow();
    }

    /// <summary>Reads an int64.</summary>
    public long ReadInt64() => unchecked((long)ReadVarint());

    /// <summary>Reads an int32 or an enum: the low half of the varint, since negative numbers take ten bytes.</summary>
    public int ReadInt32() => unchecked((int)ReadVarint());

    /// <summary>Reads a bool: any number except zero is true.</summary>
    public bool ReadBool() => ReadVarint() != 0;

    /// <summary>Reads a length-delimited value: bytes, the UTF-8 of a string, or an encoded message.</summary>
    public ReadOnlySpan<byte> ReadBytes() => Take(ReadLength());

    /// <summary>
    /// As <see cref="ReadBytes()"/>, and returns the value's offset, so that a caller with the message as memory can keep a slice of it.
    /// </summary>
    public ReadOnlySpan<byte> ReadBytes(out int offset)
    {
        int length = ReadLength();
        offset = _position;
        return Take(length);
    }

    /// <summary>Reads a length-delimited value as a nested message.</summary>
    public ProtoReader ReadMessage() => new(ReadBytes());

    /// <summary>Skips the value of the field whose tag <see cref="ReadTag"/> has just returned.</summary>
    public void Skip(uint tag)
    {
        switch ((ProtoWireType)(tag & 7))
        {
            case ProtoWireType.Varint:
                ReadVarint();
                break;
            case ProtoWireType.Fixed64:
                Take(sizeof(ulong));
                break;
            case ProtoWireType.LengthDelimited:
                ReadBytes();
                break;
            case ProtoWireType.Fixed32:
                Take(sizeof(uint));
                break;
            case ProtoWireType.StartGroup:
                SkipGroup(tag >> 3);
                break;
            case ProtoWireType.EndGroup:
                Fail(ProtoFault.UnmatchedEndGroup);
                break;
            default:
                Fail(ProtoFault.UnknownWireType);
                break;
        }
    }

    // Not recursive: the sender controls the depth, so open groups are tracked in an array instead of on the call stack.
    private void SkipGroup(uint number)
    {
        Span<uint> open = stackalloc uint[GroupDepthMax];
        open[0] = number;
        int depth = 1;
        while (depth > 0)
        {
            uint tag = ReadTag();
            if (tag == 0)
                Fail(ProtoFault.Truncated);

            switch ((ProtoWireType)(tag & 7))
            {
                case ProtoWireType.StartGroup:
                    if (depth == GroupDepthMax)
                        Fail(ProtoFault.TooDeep);
                    open[depth++] = tag >> 3;
                    break;
                case ProtoWireType.EndGroup:
                    if (open[--depth] != tag >> 3)
                        Fail(ProtoFault.UnmatchedEndGroup);
                    break;
                default:
                    Skip(tag);
                    break;
            }
        }
    }

    private uint ReadTagSlow()
    {
        if (IsAtEnd)
            return 0;

        ulong tag = ReadVarint();
        if (tag > uint.MaxValue)
            Fail(ProtoFault.VarintTooWide);
        if (tag < 8)
            Fail(ProtoFault.FieldNumberZero);
        if ((tag & 7) > (uint)ProtoWireType.Fixed32)
            Fail(ProtoFault.UnknownWireType);
        return (uint)tag;
    }

    private ulong ReadVarintSlow()
    {
        ReadOnlySpan<byte> rest = _message[_position..];
        // Up to eight bytes at once: find the last one of the number, then close the gaps that the continuation bits leave.
        if (BinaryPrimitives.TryReadUInt64LittleEndian(rest, out ulong word) && (~word & 0x8080808080808080) is not 0 and ulong ends)
        {
            int bits = BitOperations.TrailingZeroCount(ends) + 1;
            word &= ulong.MaxValue >> (64 - bits);
            word = (word & 0x007f007f007f007f) | ((word & 0x7f007f007f007f00) >> 1);
            word = (word & 0x00003fff00003fff) | ((word & 0x3fff00003fff0000) >> 2);
            word = (word & 0x000000000fffffff) | ((word & 0x0fffffff00000000) >> 4);
            _position += bits / 8;
            return word;
        }

        ulong result = 0UL;
        for (int i = 0; i < VarintBytesMax; i++)
        {
            if (i == rest.Length)
                Fail(ProtoFault.Truncated);

            ulong piece = rest[i];
            result |= (piece & 0x7f) << (7 * i);
            if (piece < 0x80)
            {
                // The tenth byte can only hold bit 63.
                if (i == VarintBytesMax - 1 && piece > 1)
                    Fail(ProtoFault.VarintTooWide);
                _position += i + 1;
                return result;
            }
        }

        Fail(ProtoFault.VarintTooLong);
        return 0;
    }

    private int ReadLength()
    {
        ulong length = ReadVarint();
        if (length > int.MaxValue)
            Fail(ProtoFault.VarintTooWide);
        return (int)length;
    }

    private ReadOnlySpan<byte> Take(int count)
    {
        if ((uint)count > (uint)(_message.Length - _position))
            Fail(ProtoFault.Truncated);

        ReadOnlySpan<byte> taken = _message.Slice(_position, count);
        _position += count;
        return taken;
    }

    [DoesNotReturn]
    private readonly void Fail(ProtoFault fault) => throw new ProtoFormatException(fault, _position);
}
