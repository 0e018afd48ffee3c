using Etcd.Client;
using Etcd.Configuration.Mapping;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Reading;

/// <summary>Reads views: from scratch, or from the previous view and a change.</summary>
internal sealed class StoreReader(IEtcdClient client, IReadOnlyList<EtcdRange> roots, TimeSpan timeout, TimeProvider clock)
{
    // The client's own timeout gives a better error message, so it should fire first. This limit only ends a load of many pages
    // that each arrive in time.
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    /// <summary>Reads all ranges at one revision: the latest at the time of the first read.</summary>
    /// <exception cref="TimeoutException">The load took too long.</exception>
    /// <exception cref="EtcdException">A read failed.</exception>
    public Task<StoreView> ReadAsync(CancellationToken cancellation) => InTimeAsync(
        async limit =>
        {
            while (true)
            {
                try
                {
                    return await ReadAtAsync(0, 0, limit).ConfigureAwait(false);
                }
                catch (EtcdCompactedException)
                {
                    // The revision was compacted between two pages; retry at a newer one.
                }
            }
        },
        cancellation);

    /// <summary>Reads all ranges at a revision, or at the latest for 0.</summary>
    /// <exception cref="TimeoutException">The load took too long.</exception>
    /// <exception cref="EtcdException">A read failed, or the store does not have the revision.</exception>
    public Task<StoreView> ReadAsync(long revision, CancellationToken cancellation) =>
        revision == 0 ? ReadAsync(cancellation) : InTimeAsync(limit => ReadAtAsync(0, revision, limit), cancellation);

    /// <summary>Reads the content before the view's latest change. Returns null if there is none, or if it is compacted or unavailable.</summary>
    public async Task<StoreView?> ReadPreviousAsync(StoreView view, CancellationToken cancellation)
    {
        try
        {
            return await InTimeAsync(
                async limit => await FindPreviousRevisionAsync(view, limit).ConfigureAwait(false) is > 0 and long revision
                    ? await ReadAtAsync(view.ClusterId, revision, limit).ConfigureAwait(false)
                    : null,
                cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is EtcdException or TimeoutException or StoreReplacedException)
        {
            return null;
        }
    }

    /// <summary>Whether the user is known to lack read permission for a range.</summary>
    public async Task<bool> IsDeniedAsync(EtcdRange range, CancellationToken cancellation)
    {
        try
        {
            await client.Kv.GetRangeAsync(range, new EtcdRangeOptions { CountOnly = true, Timeout = timeout }, cancellation).ConfigureAwait(false);
            return false;
        }
        catch (EtcdException e)
        {
            return e.ErrorId == EtcdErrorId.PermissionDenied;
        }
    }

    /// <summary>Whether a range has keys. False if that cannot be found out, for example for lack of permission.</summary>
    public async Task<bool> HasKeysAsync(EtcdRange range, CancellationToken cancellation)
    {
        try
        {
            var options = new EtcdRangeOptions { Limit = 1, KeysOnly = true, Timeout = timeout };
            return (await client.Kv.GetRangeAsync(range, options, cancellation).ConfigureAwait(false)).Items.Count != 0;
        }
        catch (EtcdException)
        {
            return false;
        }
    }

    /// <summary>
    /// Returns the view at the newest revision of some changes. The ranges whose watches have not got that far are checked at that
    /// revision, because a transaction may have changed them too.
    /// </summary>
    /// <exception cref="EtcdCompactedException">The revision was compacted before those ranges were read.</exception>
    /// <exception cref="StoreReplacedException">Another cluster responded.</exception>
    public async Task<StoreView> AdvanceAsync(StoreView view, PendingChanges changes, CancellationToken cancellation)
    {
        var all = new List<EtcdKeyValue>[roots.Count];
        List<LaggingRange> lagging = [];
        for (int i = 0; i < all.Length; i++)
        {
            KeyValuePair<EtcdKey, PendingChange>[] newer =
                [.. changes.Events[i]?.Where(change => change.Value.Revision > view.ContentRevision) ?? []];
            all[i] = newer.Length == 0
                ? view.Root(i)
                : StoreView.Change(view.Root(i), newer.Select(static change => (change.Key, change.Value.Item)));
            long known = newer.Length == 0 ? view.ContentRevision : newer.Max(static change => change.Value.Revision);
            if (known < changes.Revision)
                lagging.Add(new(i, known, all[i].Count));
        }

        var next = new StoreView(view.ClusterId, changes.Revision, all);
        return lagging.Count == 0 ? next : await InTimeAsync(
            async limit =>
            {
                foreach (LaggingRange range in await FindChangedAsync(lagging, next, limit).ConfigureAwait(false))
                    all[range.Root] = (await ListAsync(roots[range.Root], view.ClusterId, changes.Revision, limit).ConfigureAwait(false)).Items;
                return next;
            },
            cancellation).ConfigureAwait(false);
    }

    /// <summary>Checks that the store's content at the view's revision equals the view, so that later changes apply to it.</summary>
    /// <param name="view">The view.</param>
    /// <param name="revision">The store's current revision, for error messages.</param>
    /// <param name="cancellation">Cancels the check.</param>
    /// <exception cref="EtcdCompactedException">The revision was compacted, so it cannot be checked.</exception>
    /// <exception cref="StoreReplacedException">The content differs, or the store has not reached that revision.</exception>
    public Task ConfirmAsync(StoreView view, long revision, CancellationToken cancellation) => InTimeAsync(
        async limit =>
        {
            try
            {
                for (int i = 0; i < roots.Count; i++)
                {
                    if (!IsSame(view.Root(i), (await ListAsync(roots[i], view.ClusterId, view.Revision, limit).ConfigureAwait(false)).Items))
                        throw StoreReplacedException.Different(view.Revision);
                }

                return true;
            }
            catch (EtcdException e) when (e.ErrorId == EtcdErrorId.FutureRevision)
            {
                throw StoreReplacedException.GoneBack(view.Revision, revision);
            }
        },
        cancellation);

    // Compare the values too: a new store that was filled by the same steps has the same revisions.
    private static bool IsSame(List<EtcdKeyValue> known, List<EtcdKeyValue> found) =>
        known.Count == found.Count
            && known.Zip(found, static (a, b) => a.Key == b.Key && a.ModRevision == b.ModRevision && a.Value == b.Value).All(static isSame => isSame);

    // Most changes touch one layer, and all instances ask at once, so this takes one small request. A put shows as a newer key, and a deletion in
    // the count, which ignores the revision filter.
    private async Task<IEnumerable<LaggingRange>> FindChangedAsync(List<LaggingRange> ranges, StoreView next, CancellationToken limit)
    {
        List<EtcdOp<EtcdRangeResult>> reads = ranges.ConvertAll(range => EtcdOp.Get(
            roots[range.Root], new EtcdRangeOptions { Revision = next.Revision, MinModRevision = range.Revision + 1, KeysOnly = true, Limit = 1 }));
        try
        {
            EtcdTxnResult result =
                await client.Kv.CommitAsync(new EtcdTxn().Then([.. reads]), new EtcdCallOptions { Timeout = timeout }, limit).ConfigureAwait(false);
            return ranges.Where((range, i) =>
                result.Header.ClusterId != next.ClusterId || result.ResultOf(reads[i]) is not { Items.Count: 0 } found || found.Count != range.Count);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.TooManyOps)
        {
            return ranges;
        }
    }

    // Deletions leave no trace in a view. But after the newest put, only deletions can have changed the number of keys. So step
    // back in growing strides until that number differs, then bisect.
    private async Task<long> FindPreviousRevisionAsync(StoreView view, CancellationToken limit)
    {
        int count = view.Items.Count();
        long different = view.Items.Select(item => item.ModRevision).DefaultIfEmpty(1).Max() - 1;
        long same = view.Revision;
        while (same - different > 1)
        {
            long probe = same - Math.Min(view.Revision - same + 1, (same - different) / 2);
            if (await CountAsync(probe, limit).ConfigureAwait(false) == count)
                same = probe;
            else
                different = probe;
        }

        return different;
    }

    /// <summary>Counts the keys at a revision; returns null if it was compacted.</summary>
    private async Task<long?> CountAsync(long revision, CancellationToken limit)
    {
        try
        {
            var options = new EtcdRangeOptions { Revision = revision, CountOnly = true, Timeout = timeout };
            long count = 0;
            foreach (EtcdRange root in roots)
                count += (await client.Kv.GetRangeAsync(root, options, limit).ConfigureAwait(false)).Count;
            return count;
        }
        catch (EtcdCompactedException)
        {
            return null;
        }
    }

    private async Task<StoreView> ReadAtAsync(ulong cluster, long revision, CancellationToken limit)
    {
        List<List<EtcdKeyValue>> all = [];
        foreach (EtcdRange root in roots)
        {
            (List<EtcdKeyValue> items, cluster, revision) = await ListAsync(root, cluster, revision, limit).ConfigureAwait(false);
            all.Add(items);
        }

        return new StoreView(cluster, revision, [.. all]);
    }

    private async Task<(List<EtcdKeyValue> Items, ulong Cluster, long Revision)> ListAsync(
        EtcdRange range, ulong cluster, long revision, CancellationToken limit)
    {
        List<EtcdKeyValue> items = [];
        var options = new EtcdListOptions { Revision = revision, Timeout = timeout };
        await foreach (EtcdPage page in client.Kv.ListPagesAsync(range, options, limit).ConfigureAwait(false))
        {
            // A revision means nothing in another cluster.
            if (cluster != 0 && page.ClusterId != 0 && page.ClusterId != cluster)
                throw StoreReplacedException.ByAnotherCluster(cluster, page.ClusterId);
            (cluster, revision) = (page.ClusterId != 0 ? page.ClusterId : cluster, page.Revision);
            items.AddRange(page.Items);
        }

        return (items, cluster, revision);
    }

    private async Task<T> InTimeAsync<T>(Func<CancellationToken, Task<T>> read, CancellationToken cancellation)
    {
        if (timeout == Timeout.InfiniteTimeSpan)
            return await read(cancellation).ConfigureAwait(false);
        using var timer = new CancellationTokenSource(timeout + Grace, clock);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        try
        {
            return await read(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new TimeoutException($"etcd could not be read within {timeout}.", e);
        }
    }

    /// <summary>A range whose keys are known only up to a revision, at which it has this many.</summary>
    private sealed record LaggingRange(int Root, long Revision, int Count);
}
