using System.Buffers;
using Etcd.Protocol.Wire;

namespace Etcd.Server.Primitives;

/// <summary>
/// Writes protobuf fields straight into a sender's buffer. It asks for room only when it has none left, because Kestrel takes a lock each time.
/// Field numbers must be below 16, so that a tag is one byte.
/// </summary>
internal ref struct BufferedProtoWriter
{
    private const int TagAndVarintMax = 1 + ProtoWriter.VarintSizeMax;
    private const int FreshSpanMin = 512;

    private readonly IBufferWriter<byte>? _output;
    private Span<byte> _span;
    private int _written;

    public BufferedProtoWriter(IBufferWriter<byte> output) => _output = output;

    /// <summary>Writes into a fixed buffer that is large enough for everything.</summary>
    public BufferedProtoWriter(Span<byte> target) => _span = target;

    public readonly int Written => _written;

    /// <summary>The size of a length-delimited field with its tag.</summary>
    public static int FieldSize(int length) => 1 + ProtoWriter.VarintSize((uint)length) + length;

    /// <summary>The size of a varint field; proto3 omits zeros.</summary>
    public static int VarintFieldSize(ulong value) => value == 0 ? 0 : 1 + ProtoWriter.VarintSize(value);

    public void VarintUnlessZero(byte tag, ulong value)
    {
        if (value != 0)
            Varint(tag, value);
    }

    public void Varint(byte tag, ulong value)
    {
        Reserve();
        _span[_written++] = tag;
        _written += ProtoWriter.WriteVarint(_span[_written..], value);
    }

    /// <summary>Tag and length of a field; the caller writes the content next.</summary>
    public void Length(byte tag, int length) => Varint(tag, (uint)length);

    public void Bytes(byte tag, scoped ReadOnlySpan<byte> content)
    {
        Length(tag, content.Length);
        Raw(content);
    }

    /// <summary>Writes fields that are already encoded.</summary>
    public void Raw(scoped ReadOnlySpan<byte> content)
    {
        if (_span.IsEmpty && !content.IsEmpty)
            Reserve();

        if (content.Length <= _span.Length - _written)
        {
            content.CopyTo(_span[_written..]);
            _written += content.Length;
            return;
        }

        Flush();
        _output!.Write(content);
    }

    /// <summary>Commits the written bytes to the output. Call it again after any further write.</summary>
    public void Flush()
    {
        if (_written > 0)
            _output!.Advance(_written);

        _span = default;
        _written = 0;
    }

    private void Reserve()
    {
        if (_output is not null && _span.Length - _written < TagAndVarintMax)
        {
            Flush();
            _span = _output.GetSpan(FreshSpanMin);
        }
    }
}
