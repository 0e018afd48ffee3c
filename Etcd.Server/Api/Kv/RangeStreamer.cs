using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Validation;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>
/// KV.RangeStream of etcd v3.7: a range of any size in chunks, read at one revision. The first chunk has a few keys; later ones
/// double or halve to stay within half and twice the request limit, or less while many responses are in transit. Header,
/// count and <c>more</c> come with the last chunk only. No store memory is pinned between chunks.
/// <para>As in etcd, a sort target without an order is accepted and sorts within each chunk. In etcd, the next chunk then starts after the
/// last key in sort order, which loses or repeats keys; here it starts after the keys already sent.</para>
/// </summary>
internal sealed class RangeStreamer(ApiContext api)
{
    private long ChunkBytesMax => api.Admission.ChunkBytes(PinnedRecords.ChunkBytes);

    public async Task Stream(RangeExchange request, IServerStreamWriter<RangeChunk> chunks, ServerCallContext context)
    {
        Check(request.Request);
        if (!RangeRequestReader.Read(request.Request).Serializable)
            await api.Reads.LinearizeAsync(context.CancellationToken);

        AuthInfo who = await api.Auth.IdentifyOrAnonymousAsync(context);
        AuthSnapshot rights = Permit(who, request);
        if (RangeRequestReader.Read(request.Request).CountOnly)
        {
            RangeChunk count = Count(request);
            Recheck(rights, who);
            await chunks.SendAsync(count, context.CancellationToken);
            return;
        }

        await SendAll(request, chunks, rights, who, context);
    }

    private AuthSnapshot Permit(AuthInfo who, RangeExchange request)
    {
        AuthSnapshot rights = api.Auth.Current;
        RangeQuery query = RangeRequestReader.Read(request.Request);
        return rights.CheckKeys(who, KeyAccess.Read, query.Key, query.RangeEnd) is { } refusal ? throw refusal.ToException() : rights;
    }

    // etcd checks once, after sending everything; here, nothing read after a permission was revoked is sent.
    private void Recheck(AuthSnapshot rights, AuthInfo who)
    {
        if ((rights.IsEnabled || api.Auth.IsEnabled) && api.Auth.Recheck(rights, who) is { } refusal)
            throw refusal.ToException();
    }

    private static void Check(ReadOnlySpan<byte> request)
    {
        if (RequestChecks.RangeStream(Read(request)) is { } error)
            throw error.ToException();
    }

    private static RangeQuery Read(ReadOnlySpan<byte> request)
    {
        try
        {
            return RangeRequestReader.Read(request);
        }
        catch (ProtoFormatException malformed)
        {
            throw MalformedRequest.StreamError(malformed);
        }
    }

    private static long AdjustLimit(long limit, long chunkBytes, long targetBytes)
    {
        if (chunkBytes < targetBytes / 2)
            return limit * 2;

        return chunkBytes > targetBytes * 2 ? Math.Max(limit / 2, 1) : limit;
    }

    private static void Throw(ReadStatus status)
    {
        if (status.ToError() is { } error)
            throw error.ToException();
    }

    private RangeChunk Count(RangeExchange request)
    {
        var result = new RangeResult();
        Throw(api.Reads.Store.Range(RangeRequestReader.Read(request.Request), result));
        return new RangeChunk([], IsLast: true, result.Revision, result.Count, More: false);
    }

    private async Task SendAll(
        RangeExchange request, IServerStreamWriter<RangeChunk> chunks, AuthSnapshot rights, AuthInfo who, ServerCallContext context)
    {
        long wanted = RangeRequestReader.Read(request.Request).Limit;
        wanted = wanted <= 0 ? long.MaxValue : wanted;
        long limit = Math.Min(Limits.RangeStreamFirstChunkKeys, wanted);
        (long count, long sentBytes) = (0, 0);
        Reservation memory = context.Memory();
        RangeCursor? first = null;
        ReadOnlyMemory<byte> lastKey = default;
        while (true)
        {
            (RangeCursor cursor, RangeResult result) = ReadNext(request, lastKey, first?.Revision, limit, memory);
            first ??= cursor;
            lastKey = result.LastKey;
            Recheck(rights, who);
            count += result.Kvs.Length;
            bool last = !result.More || count == wanted;
            long bytes = result.KvBytes;
            memory.Hold(MemoryUse.Response, bytes);
            await chunks.SendAsync(Chunk(cursor, result, last, first.HeaderRevision, count), context.CancellationToken);

            // Only the memory is released: the call keeps its fair-share slot to the end.
            memory.Release(MemoryUse.Work);
            memory.Release(MemoryUse.Response);
            memory.RecordReadSize(sentBytes += bytes);
            if (last)
                return;

            limit = Math.Min(AdjustLimit(result.Kvs.Length, bytes, Math.Min(api.Options.MaxRequestBytes, ChunkBytesMax / 2)), wanted - count);
        }
    }

    /// <summary>Reads the keys after <paramref name="lastKey"/>: up to the limit, or fewer if they exceed the available memory.</summary>
    private (RangeCursor Cursor, RangeResult Result) ReadNext(
        RangeExchange request, ReadOnlyMemory<byte> lastKey, long? revision, long limit, Reservation memory)
    {
        // Up to this many records are returned whole instead of pinned.
        for (limit = Math.Min(limit, PinnedRecords.ItemsMax - 2); ; limit /= 2)
        {
            RangeQuery query = RangeRequestReader.Read(request.Request);
            query.Key = lastKey.IsEmpty ? query.Key : (byte[])[.. lastKey.Span, 0];
            query.Revision = revision ?? query.Revision;
            var cursor = new RangeCursor(api.Reads.Store, query);
            // Each chunk needs its own result: the previous one may still be in transit.
            var result = new RangeResult { BytesMax = limit == 1 ? long.MaxValue : ChunkBytesMax, Memory = memory };
            Throw(cursor.Next((int)limit, result));
            if (result.Pinned is null)
                return (cursor, result);

            result.Clear();
        }
    }

    private static RangeChunk Chunk(RangeCursor cursor, RangeResult result, bool last, long headerRevision, long count)
    {
        ReadOnlyMemory<byte>[] kvs = result.Kvs.ToArray();
        if (!last)
            return new RangeChunk(kvs, IsLast: false, 0, 0, More: false);

        long rest = 0;
        if (result.More)
            Throw(cursor.CountRest(out rest));

        return new RangeChunk(kvs, IsLast: true, headerRevision, count + rest, result.More);
    }
}

/// <summary>One message of a RangeStream response.</summary>
/// <param name="Kvs">Encoded mvccpb.KeyValue records.</param>
/// <param name="IsLast">Whether it includes the header.</param>
/// <param name="Revision">The header's revision; last chunk only.</param>
/// <param name="Count">Number of keys in the range; last chunk only.</param>
/// <param name="More">Whether the limit truncated the result; last chunk only.</param>
internal sealed record RangeChunk(ReadOnlyMemory<byte>[] Kvs, bool IsLast, long Revision, long Count, bool More);
