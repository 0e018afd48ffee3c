using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Kv;

/// <summary>Writes an etcdserverpb.RangeResponse from the store's records.</summary>
internal static class RangeFields
{
    /// <summary>The tag of each record.</summary>
    public const byte KvsTag = (2 << 3) | 2;

    private const byte MoreTag = 3 << 3;
    private const byte CountTag = 4 << 3;

    /// <summary>The size of what <see cref="Write"/> writes after the header.</summary>
    public static int Size(ReadOnlySpan<ReadOnlyMemory<byte>> kvs, bool more, long count)
    {
        int size = BufferedProtoWriter.VarintFieldSize(more ? 1u : 0) + BufferedProtoWriter.VarintFieldSize((ulong)count);
        foreach (ReadOnlyMemory<byte> kv in kvs)
            size = checked(size + BufferedProtoWriter.FieldSize(kv.Length));

        return size;
    }

    /// <summary>Writes a response, or the end of one, and flushes.</summary>
    /// <param name="fields">Receives it.</param>
    /// <param name="header">The encoded header field; may be empty.</param>
    /// <param name="kvs">Encoded mvccpb.KeyValue records.</param>
    /// <param name="more">Whether the limit has left keys out.</param>
    /// <param name="count">Number of keys in the range.</param>
    public static void Write(ref BufferedProtoWriter fields, scoped ReadOnlySpan<byte> header, ReadOnlySpan<ReadOnlyMemory<byte>> kvs, bool more, long count)
    {
        fields.Raw(header);
        foreach (ReadOnlyMemory<byte> kv in kvs)
            fields.Bytes(KvsTag, kv.Span);

        fields.VarintUnlessZero(MoreTag, more ? 1u : 0);
        fields.VarintUnlessZero(CountTag, (ulong)count);
        fields.Flush();
    }
}
