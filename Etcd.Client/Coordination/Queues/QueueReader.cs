namespace Etcd.Client;

/// <summary>Takes items off a queue. Each item goes to one caller. Safe for concurrent use.</summary>
internal sealed class QueueReader(IEtcdClient client, EtcdRange range, EtcdSortBy order)
{
    // Read a few items per request: if another reader wins the first, try the next without another request.
    private const int ItemsPerRead = 4;

    private static readonly EtcdWatchOptions Puts = new() { NoDeletes = true };

    private readonly EtcdRangeOptions _first = new() { SortBy = order, Order = EtcdSortOrder.Ascending, Limit = ItemsPerRead };

    public async ValueTask<EtcdKeyValue?> TryTakeAsync(CancellationToken cancellation) =>
        (await TakeFirstAsync(cancellation).ConfigureAwait(false)).Item;

    public async ValueTask<EtcdKeyValue> TakeAsync(CancellationToken cancellation)
    {
        while (true)
        {
            (EtcdKeyValue? item, EtcdHeader seen) = await TakeFirstAsync(cancellation).ConfigureAwait(false);
            if (item is not null)
                return item;
            await UntilMoreAsync(seen, cancellation).ConfigureAwait(false);
        }
    }

    private async ValueTask<(EtcdKeyValue? Item, EtcdHeader Seen)> TakeFirstAsync(CancellationToken cancellation)
    {
        while (true)
        {
            EtcdRangeResult found = await client.Kv.GetRangeAsync(range, _first, cancellation).ConfigureAwait(false);
            foreach (EtcdKeyValue item in found.Items)
            {
                EtcdTxn claim = new EtcdTxn().If(EtcdCompare.ModRevision(item.Key).EqualTo(item.ModRevision)).Then(EtcdOp.Delete(item.Key));
                cancellation.ThrowIfCancellationRequested();
                // Not cancellable: an item that was deleted but not returned would be lost. The call's timeout still bounds it.
                if ((await client.Kv.CommitAsync(claim, null, CancellationToken.None).ConfigureAwait(false)).Succeeded)
                    return (item, found.Header);
            }

            if (found.Items.Count == 0)
                return (null, found.Header);
        }
    }

    private async ValueTask UntilMoreAsync(EtcdHeader seen, CancellationToken cancellation)
    {
        try
        {
            await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, Puts.After(seen), cancellation).ConfigureAwait(false))
            {
                if (batch.Events.Count != 0)
                    return;
            }
        }
        catch (EtcdException e) when (WatchEnumeration.IsHistoryLost(e))
        {
            // The next read shows whether it is gone.
        }
    }
}
