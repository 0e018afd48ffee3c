namespace Etcd.Client;

/// <summary>Takes items off a queue. Each item goes to one caller. Safe for concurrent use.</summary>
internal sealed class QueueReader(IEtcdClient client, EtcdRange range, EtcdSortBy order)
{
    // Competing readers each fetch the values of several items, to claim whichever is left. A read cannot be limited in bytes, and any
    // item may be large, so they fetch only a few.
    private const int ItemsPerReadMax = 4;

    private static readonly EtcdWatchOptions Puts = new() { NoDeletes = true };

    private readonly TxnChain _claims = new(client);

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
        EtcdRangeResult found = null!;
        // Not cancellable: an item that was deleted but not returned would be lost. The call's timeout still bounds it.
        int? claimed = await _claims.CommitAsync(PrepareClaimsAsync, CancellationToken.None).ConfigureAwait(false);
        return (claimed is { } position ? found.Items[position] : null, found.Header);

        async ValueTask<EtcdTxn[]> PrepareClaimsAsync(int count)
        {
            var first = new EtcdRangeOptions { SortBy = order, Order = EtcdSortOrder.Ascending, Limit = Math.Min(count, ItemsPerReadMax) };
            found = await client.Kv.GetRangeAsync(range, first, cancellation).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return [.. found.Items.Select(Claim)];
        }
    }

    // It returns no value, because the cluster does not keep a large response for a retry.
    private static EtcdTxn Claim(EtcdKeyValue item) =>
        new EtcdTxn().If(EtcdCompare.ModRevision(item.Key).EqualTo(item.ModRevision)).Then(EtcdOp.Delete(item.Key));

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
