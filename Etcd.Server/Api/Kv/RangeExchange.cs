using System.Buffers;
using System.Collections.Concurrent;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>
/// One Range call: the request's bytes, and the response. Serves as both request and response type of the bound method, and
/// returns to a pool once the response is written, so that a small read allocates nothing. If a call fails, the garbage
/// collector takes the object.
/// </summary>
internal sealed class RangeExchange
{
    // Enough for what two cores have in progress; after an unusual burst, the excess is dropped.
    private const int PoolMax = 4096;
    private const int RequestBytesKept = 512;

    private static readonly ConcurrentQueue<RangeExchange> Pool = new();

    // Most calls begin and end on one thread. That thread's last exchange is still in the CPU cache; pooled ones may not be.
    [ThreadStatic]
    private static RangeExchange? s_last;

    private byte[] _request = new byte[256];
    private int _requestLength;

    /// <summary>The encoded etcdserverpb.RangeRequest.</summary>
    public ReadOnlySpan<byte> Request => _request.AsSpan(0, _requestLength);

    /// <summary>The result. If its records are pinned, <see cref="LargeRangeWriter"/> sends them.</summary>
    public RangeResult Result { get; } = new();

    /// <summary>Takes an exchange from the pool and copies the request into it.</summary>
    /// <param name="payload">Valid during the call only.</param>
    public static RangeExchange Read(DeserializationContext payload)
    {
        RangeExchange? exchange = s_last;
        s_last = null;
        if (exchange is null && !Pool.TryDequeue(out exchange))
            exchange = new RangeExchange();

        ReadOnlySequence<byte> bytes = payload.PayloadAsReadOnlySequence();
        exchange._requestLength = (int)bytes.Length;
        if (exchange._request.Length < exchange._requestLength)
            exchange._request = new byte[exchange._requestLength];

        bytes.CopyTo(exchange._request);
        return exchange;
    }

    /// <summary>Writes the response (etcdserverpb.RangeResponse) and returns the exchange to the pool.</summary>
    /// <param name="to">The call's serialization context.</param>
    /// <param name="header">The encoded header field.</param>
    /// <returns>Bytes written.</returns>
    public int WriteAndReturn(SerializationContext to, ReadOnlySpan<byte> header)
    {
        int length = checked(header.Length + RangeFields.Size(Result.Kvs, Result.More, Result.Count));
        to.SetPayloadLength(length);
        var fields = new BufferedProtoWriter(to.GetBufferWriter());
        RangeFields.Write(ref fields, header, Result.Kvs, Result.More, Result.Count);
        to.Complete();
        Return();
        return length;
    }

    /// <summary>Size of what <see cref="WriteRest"/> writes.</summary>
    public int RestSize() => RangeFields.Size([], Result.More, Result.Count);

    /// <summary>Writes what precedes a record in the response.</summary>
    public static void WriteRecordHead(IBufferWriter<byte> output, int length)
    {
        var fields = new BufferedProtoWriter(output);
        fields.Length(RangeFields.KvsTag, length);
        fields.Flush();
    }

    /// <summary>Writes the fields that follow the records.</summary>
    public void WriteRest(IBufferWriter<byte> output)
    {
        var fields = new BufferedProtoWriter(output);
        RangeFields.Write(ref fields, header: [], kvs: [], Result.More, Result.Count);
    }

    private void Return()
    {
        bool small = _request.Length <= RequestBytesKept && Result.IsSmall;
        Result.Clear();
        Result.Memory = null;
        if (small && s_last is null)
            s_last = this;
        else if (small && Pool.Count < PoolMax)
            Pool.Enqueue(this);
    }
}
