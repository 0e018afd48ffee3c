namespace Etcd.Protocol.Wire;

/// <summary>The encoding of a field's value: the low three bits of its tag.</summary>
internal enum ProtoWireType
{
    /// <summary>A base-128 number: int32, int64, uint32, uint64, bool and enums.</summary>
    Varint = 0,

    /// <summary>Eight bytes, little endian.</summary>
    Fixed64 = 1,

    /// <summary>A length followed by that many bytes: strings, bytes, messages and packed numbers.</summary>
    LengthDelimited = 2,

    /// <summary>The start of a group. etcd's messages have none; unknown ones are skipped.</summary>
    StartGroup = 3,

    /// <summary>The end of a group.</summary>
    EndGroup = 4,

    /// <summary>Four bytes, little endian.</summary>
    Fixed32 = 5,
}
