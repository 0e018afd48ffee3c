namespace Etcd.Client;

/// <summary>
/// A waiting line of keys, ordered by create revision. A key waits until fewer than <paramref name="places"/> older ones are left. Immutable.
/// </summary>
/// <param name="client">The client to use.</param>
/// <param name="before">The range of keys that count as ahead of a newer one.</param>
/// <param name="places">How many keys may be at the front at a time.</param>
/// <param name="isFlat">
/// Ignores keys that have a further slash, because they belong to a lock with a longer name. Only for lines with one place.
/// </param>
internal sealed class Line(IEtcdClient client, EtcdRange before, int places = 1, bool isFlat = false)
{
    private static readonly EtcdWatchOptions Deletes = new() { NoPuts = true };

    /// <summary>The read that returns the keys at the front.</summary>
    public EtcdOp<EtcdRangeResult> Look() => EtcdOp.Get(before, new EtcdRangeOptions
    {
        SortBy = EtcdSortBy.CreateRevision,
        Order = EtcdSortOrder.Ascending,
        Limit = places,
        KeysOnly = true,
    });

    /// <summary>Whether a key created at this revision is at the front.</summary>
    public bool IsFront(EtcdRangeResult look, long revision) => look.Items.Count(item => item.CreateRevision < revision) < places;

    /// <summary>Asks the store whether a key created at this revision is at the front.</summary>
    public async ValueTask<bool> IsFrontAsync(long revision, CancellationToken cancellation) => places == 1
        ? await FindLastAsync(revision, cancellation).ConfigureAwait(false) is null
        : (await ReadOlderAsync(revision, cancellation).ConfigureAwait(false)).Items.Count < places;

    /// <summary>Whether a key of the range is in this line.</summary>
    public bool Contains(EtcdKey key) => !isFlat || key.Span[before.Start.Length..].IndexOf((byte)'/') < 0;

    /// <summary>Finds the key right before the one created at this revision, in a line with one place.</summary>
    /// <returns>The key, and the header of the answer that contained it; null if there is none.</returns>
    public async ValueTask<(EtcdKey Key, EtcdHeader Seen)?> FindLastAsync(long revision, CancellationToken cancellation)
    {
        var last = new EtcdRangeOptions
        {
            SortBy = EtcdSortBy.CreateRevision,
            Order = EtcdSortOrder.Descending,
            Limit = 1,
            MaxCreateRevision = revision - 1,
            KeysOnly = true,
        };
        EtcdRangeResult found = await client.Kv.GetRangeAsync(before, last, cancellation).ConfigureAwait(false);
        if (found.Items.Count != 0 && !Contains(found.Items[0].Key))
            found = await client.Kv.GetRangeAsync(before, last with { Limit = 0 }, cancellation).ConfigureAwait(false);
        return found.Items.FirstOrDefault(item => Contains(item.Key)) is { } item ? (item.Key, found.Header) : null;
    }

    /// <summary>Waits until the key created at this revision is at the front.</summary>
    public ValueTask WaitAsync(long revision, CancellationToken cancellation) =>
        places == 1 ? WaitForLastAsync(revision, cancellation) : WaitForPlaceAsync(revision, cancellation);

    /// <summary>Waits until a key is deleted, or until compaction hides whether it was.</summary>
    /// <param name="client">The client to use.</param>
    /// <param name="key">The key.</param>
    /// <param name="seen">The header of the answer that contained the key.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Whether the delete was seen.</returns>
    public static async ValueTask<bool> UntilDeletedAsync(IEtcdClient client, EtcdKey key, EtcdHeader seen, CancellationToken cancellation)
    {
        try
        {
            await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(
                EtcdRange.Single(key), Deletes.After(seen), cancellation).ConfigureAwait(false))
            {
                if (batch.Events.Count != 0)
                    return true;
            }
        }
        catch (EtcdException e) when (WatchRun.IsGone(e))
        {
        }

        return false;
    }

    // Each key waits only for the one before it, so a delete wakes one waiter instead of all.
    private async ValueTask WaitForLastAsync(long revision, CancellationToken cancellation)
    {
        while (await FindLastAsync(revision, cancellation).ConfigureAwait(false) is { } last)
            await UntilDeletedAsync(client, last.Key, last.Seen, cancellation).ConfigureAwait(false);
    }

    // New keys always join at the back, so the set of keys ahead can only shrink.
    private async ValueTask WaitForPlaceAsync(long revision, CancellationToken cancellation)
    {
        bool done = false;
        while (!done)
        {
            EtcdRangeResult found = await ReadOlderAsync(revision, cancellation).ConfigureAwait(false);
            HashSet<EtcdKey> left = [.. found.Items.Select(item => item.Key)];
            done = left.Count < places || await ShrinksAsync(left, found.Header, cancellation).ConfigureAwait(false);
        }
    }

    private ValueTask<EtcdRangeResult> ReadOlderAsync(long revision, CancellationToken cancellation) =>
        client.Kv.GetRangeAsync(before, new EtcdRangeOptions { MaxCreateRevision = revision - 1, KeysOnly = true }, cancellation);

    /// <returns>False if the history that would show it was compacted.</returns>
    private async ValueTask<bool> ShrinksAsync(HashSet<EtcdKey> left, EtcdHeader seen, CancellationToken cancellation)
    {
        try
        {
            await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(
                before, Deletes.After(seen), cancellation).ConfigureAwait(false))
            {
                foreach (EtcdWatchEvent change in batch.Events)
                    left.Remove(change.Key);
                if (left.Count < places)
                    return true;
            }
        }
        catch (EtcdException e) when (WatchRun.IsGone(e))
        {
        }

        return false;
    }
}
