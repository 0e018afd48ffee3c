namespace Etcd.Client;

/// <summary>
/// A wait queue of keys, ordered by create revision. A key is at the front once fewer than <paramref name="places"/> older keys
/// are left. Immutable.
/// </summary>
/// <param name="client">The client to use.</param>
/// <param name="folder">The prefix of the keys in the queue, with its trailing slash.</param>
/// <param name="places">The number of slots: how many keys may be at the front at a time.</param>
/// <param name="isFlat">
/// Whether to ignore keys that have a further slash, because they belong to a lock with a longer name. Only for queues with one
/// slot.
/// </param>
internal sealed class WaitQueue(IEtcdClient client, EtcdKey folder, int places = 1, bool isFlat = false)
{
    private static readonly EtcdWatchOptions Deletes = new() { NoPuts = true };
    private static readonly EtcdRangeOptions Counted = new() { CountOnly = true };

    public IEtcdClient Client => client;

    public EtcdKey Folder => folder;

    public EtcdRange Range { get; } = EtcdRange.Prefix(folder);

    public int Slots => places;

    public bool IsFlat => isFlat;

    /// <summary>The read that returns the keys at the front. The server sorts the whole queue for it.</summary>
    public EtcdOp<EtcdRangeResult> ReadFront() => EtcdOp.Get(Range, new EtcdRangeOptions
    {
        SortBy = EtcdSortBy.CreateRevision,
        Order = EtcdSortOrder.Ascending,
        Limit = places,
        KeysOnly = true,
    });

    /// <summary>Whether a key created at this revision is at the front.</summary>
    public bool IsFront(EtcdRangeResult look, long revision) => look.Items.Count(item => item.CreateRevision < revision) < places;

    /// <summary>The read that counts the keys, which the server serves from its index.</summary>
    public EtcdOp<EtcdRangeResult> Count() => EtcdOp.Get(Range, Counted);

    /// <summary>
    /// Whether a count taken after the key was created proves that the key is at the front. If not, the key may still be at the
    /// front.
    /// </summary>
    public bool CountProvesFront(EtcdRangeResult count, EtcdKey key) => count.Count - (Contains(key) ? 1 : 0) < places;

    /// <summary>Asks the store whether a key created at this revision is at the front.</summary>
    public async ValueTask<bool> IsFrontAsync(long revision, CancellationToken cancellation)
    {
        var older = new EtcdRangeOptions { MaxCreateRevision = revision - 1, KeysOnly = true, Limit = places };
        EtcdRangeResult found = await client.Kv.GetRangeAsync(Range, older, cancellation).ConfigureAwait(false);
        if (found.Items.Any(item => !Contains(item.Key)))
            found = await client.Kv.GetRangeAsync(Range, older with { Limit = 0 }, cancellation).ConfigureAwait(false);
        return found.Items.Count(item => Contains(item.Key)) < places;
    }

    /// <summary>Whether a key belongs to this queue.</summary>
    public bool Contains(EtcdKey key) => key.StartsWith(folder) && !(isFlat && key.Span[folder.Length..].Contains((byte)'/'));

    /// <summary>Waits until a key is deleted, or until compaction hides whether it was.</summary>
    /// <param name="client">The client to use.</param>
    /// <param name="key">The key.</param>
    /// <param name="seen">The header of the response that contained the key.</param>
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
        catch (EtcdException e) when (WatchEnumeration.IsHistoryLost(e))
        {
        }

        return false;
    }
}
