namespace Etcd.Protocol.Wire;

/// <summary>The kinds of malformed messages.</summary>
internal enum ProtoFault
{
    /// <summary>The message ends within a value.</summary>
    Truncated,

    /// <summary>A varint is longer than ten bytes.</summary>
    VarintTooLong,

    /// <summary>A varint has more bits than allowed: 64 for a value, 32 for a tag, 31 for a length.</summary>
    VarintTooWide,

    /// <summary>A tag with field number zero.</summary>
    FieldNumberZero,

    /// <summary>A tag with wire type 6 or 7.</summary>
    UnknownWireType,

    /// <summary>An end of a group without a matching start.</summary>
    UnmatchedEndGroup,

    /// <summary>Groups nested deeper than <see cref="ProtoReader.GroupDepthMax"/>.</summary>
    TooDeep,
}

/// <summary>The bytes are not a valid protobuf message.</summary>
internal sealed class ProtoFormatException(ProtoFault fault, int position)
    : FormatException($"Malformed protobuf message at byte {position}: {fault}.")
{
    /// <summary>The kind of error.</summary>
    public ProtoFault Fault { get; } = fault;

    /// <summary>The offset where reading stopped, from the start of the span passed to the reader.</summary>
    public int Position { get; } = position;
}
