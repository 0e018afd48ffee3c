using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

internal sealed partial class KvClient
{
    public IAsyncEnumerable<EtcdPage> ListPagesAsync(EtcdRange range, EtcdListOptions? options, CancellationToken cancellationToken)
    {
        options ??= new EtcdListOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.PageSize, 1, nameof(options));
        return ListAsync(Below(range), options, cancellationToken);
    }

    // The first page is a unary request, to learn the revision. A stream reports the revision only at its end, and without it the
    // listing could not resume after a lost connection. After a broken stream, the next page is again a unary request, because
    // those try other endpoints and know when to give up. Members choose the size of a stream's chunks, so the client falls back to
    // pages if a chunk exceeds its size limit.
    private async IAsyncEnumerable<EtcdPage> ListAsync(
        EtcdRange range, EtcdListOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        EtcdRange rest = range;
        long revision = options.Revision;
        ulong cluster = 0;
        bool mayStream = !options.HasFilters && !range.IsSingle;
        while (true)
        {
            RangeResponseFields page = await GetPageAsync(rest, options, revision, cancellationToken).ConfigureAwait(false);
            // The first page has settled the revision, so any member will do for the others.
            options = options with { Asked = null };
            revision = revision != 0 ? revision : page.Header.Revision;
            cluster = RequireSame(cluster, page);
            rest = page.More ? Behind(page) : rest;
            yield return new EtcdPage(cluster, revision, page.TakeItems(prefix.Length), !page.More);
            if (!page.More)
                yield break;
            if (!mayStream)
                continue;

            await using var stream = new RangeStreamCall(connection, StreamRequest(rest, options, revision), options);
            RangeStep step;
            while ((step = await stream.NextAsync(cancellationToken).ConfigureAwait(false)) == RangeStep.Chunk)
            {
                RangeResponseFields chunk = stream.Chunk;
                if (chunk.Items.Length == 0)
                    continue;
                cluster = RequireSame(cluster, chunk);
                rest = Behind(chunk);
                yield return new EtcdPage(cluster, revision, chunk.TakeItems(prefix.Length), isLast: false);
            }

            if (step == RangeStep.End)
                yield break;
            mayStream = step == RangeStep.Broken;
        }

        // The rest of the range after a response, whose keys must still have the namespace.
        EtcdRange Behind(RangeResponseFields fields) => range.After(fields.Items[^1].Key);
    }

    // A revision pins the pages within one cluster only. In a stream, only the last chunk has a header.
    private static ulong RequireSame(ulong cluster, RangeResponseFields page)
    {
        ulong found = page.Header.ClusterId;
        if (cluster != 0 && found != 0 && found != cluster)
            throw new EtcdClusterChangedException(cluster, found, null);
        return cluster != 0 ? cluster : found;
    }

    private static RangeRequest StreamRequest(EtcdRange range, EtcdListOptions options, long revision)
    {
        RangeRequest request = KvRequests.Range(range, options);
        request.Revision = revision;
        return request;
    }

    private async ValueTask<RangeResponseFields> GetPageAsync(
        EtcdRange range, EtcdListOptions options, long revision, CancellationToken cancellation)
    {
        RangeRequest request = StreamRequest(range, options, revision);
        request.Limit = options.PageSize;
        try
        {
            return await _callExecutor.CallAsync(RpcMethods.Range, request, options, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.FutureRevision && options.Serializable && options.Revision == 0)
        {
            // The previous page came from a member that is ahead of this one; a linearizable read waits for this one to catch up.
            request.Serializable = false;
            return await _callExecutor.CallAsync(RpcMethods.Range, request, options, cancellation).ConfigureAwait(false);
        }
    }
}
