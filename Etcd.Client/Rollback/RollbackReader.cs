using System.Runtime.CompilerServices;

namespace Etcd.Client;

/// <summary>
/// Reads a range at a revision with bounded memory, however large the values are. Members that stream a range choose the chunk
/// size themselves. For other members, the size of each page is derived from the values in the previous page. No response
/// reveals the size of the next values, so the only hard limit is <see cref="EtcdClientOptions.MaxReceiveMessageSize"/>: a page
/// that exceeds it is read again as smaller pages.
/// </summary>
internal sealed class RollbackReader(IEtcdClient client, EtcdRange range, EtcdRollbackOptions options)
{
    // The first values may be as large as a request (--max-request-bytes, 1.5 MiB).
    private const int FirstPageSize = 4;

    private const int GrowthMax = 8;

    private const long PageBytesMax = 4 * 1024 * 1024;

    private const long PageBytesMin = 512 * 1024;

    /// <summary>Lists the keys in order.</summary>
    public async IAsyncEnumerable<EtcdKeyValue> ReadAsync(long revision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        EtcdRange rest = range;
        int size = Math.Min(FirstPageSize, options.PageSize);
        long pageBytes = PageBytesMax;
        ulong cluster = 0;
        while (true)
        {
            var list = new EtcdListOptions { Revision = revision, PageSize = size, Timeout = options.Timeout, RequireLeader = options.RequireLeader };
            IAsyncEnumerator<EtcdPage> pages = client.Kv.ListPagesAsync(rest, list, cancellation).GetAsyncEnumerator(cancellation);
            await using ConfiguredAsyncDisposable end = pages.ConfigureAwait(false);
            int fitting = size;
            for (bool isFirst = true; fitting == size; isFirst = false)
            {
                (EtcdPage? page, bool isTooLong) = await NextAsync(pages, size).ConfigureAwait(false);
                if (isTooLong)
                {
                    fitting = size / 2;
                    pageBytes = Math.Max(pageBytes / 2, PageBytesMin);
                    break;
                }

                if (page is null)
                    yield break;

                if (cluster != 0 && page.ClusterId != cluster)
                    throw new EtcdClusterChangedException(cluster, page.ClusterId, null);

                cluster = page.ClusterId;
                foreach (EtcdKeyValue item in page.Items)
                    yield return item;

                rest = page.IsLast ? rest : range.After(page.Items[^1].Key);
                // The first page always has the requested size. If a later page does too, the member is not streaming.
                if (!isFirst && !page.IsLast && page.Items.Count == size)
                    fitting = FittingSize(page, pageBytes);
            }

            size = fitting;
        }
    }

    /// <summary>
    /// Reads the next page, which is null at the end. Reports instead if the page exceeds the client's size limit and could be
    /// smaller.
    /// </summary>
    private static async ValueTask<(EtcdPage? Page, bool IsTooLong)> NextAsync(IAsyncEnumerator<EtcdPage> pages, int size)
    {
        try
        {
            return await pages.MoveNextAsync().ConfigureAwait(false) ? (pages.Current, false) : (null, false);
        }
        catch (EtcdException e) when (size > 1 && ErrorMapper.IsResponseTooLarge(e))
        {
            return (null, true);
        }
    }

    private int FittingSize(EtcdPage page, long pageBytes)
    {
        int size = page.Items.Count;
        long bytes = page.Items.Sum(static item => (long)item.Key.Length + item.Value.Length);
        long fitting = Math.Clamp(size * pageBytes / Math.Max(bytes, 1), 1, Math.Min((long)size * GrowthMax, options.PageSize));
        // A small change of the page size is not worth restarting the listing.
        return fitting >= 2 * size || 2 * fitting <= size || fitting == options.PageSize ? (int)fitting : size;
    }
}
