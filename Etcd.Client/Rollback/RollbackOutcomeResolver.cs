namespace Etcd.Client;

/// <summary>
/// Finds out whether a rollback transaction whose response was lost has been applied. If so, it must not be resent: it would
/// recreate a key that it had created and that another client has deleted since. The history of the keys decides, because it
/// shows for each revision which keys the transaction would have written at that point.
/// </summary>
internal sealed class RollbackOutcomeResolver(IEtcdClient client, RollbackComparison comparison, EtcdRollbackOptions options)
{
    // Members respond to a progress request within milliseconds; etcd's grpc-proxy does not respond at all.
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan ProgressRequestInterval = TimeSpan.FromMilliseconds(50);

    private readonly TimeProvider _time = EtcdConnection.DeadlineClockOf(client);

    /// <summary>Finds the keys that the transaction has written. A transaction that is still in flight counts as not applied.</summary>
    /// <param name="writes">The transaction's changes, in key order.</param>
    /// <param name="before">A revision that was the newest before it was sent.</param>
    /// <param name="cancellation">Ends the search.</param>
    /// <returns>The keys that it has written; null if it was not carried out.</returns>
    /// <exception cref="EtcdException">The history cannot be read, or the members do not report their progress.</exception>
    public async ValueTask<IReadOnlySet<EtcdKey>?> FindAsync(EtcdRollbackChange[] writes, long before, CancellationToken cancellation)
    {
        long end = await comparison.FindNowAsync(cancellation).ConfigureAwait(false);
        if (end == before)
            return null;

        Dictionary<EtcdKey, long> revisions = await ReadRevisionsAsync(writes, before, cancellation).ConfigureAwait(false);
        using var limit = new CancellationTokenSource(SearchTimeout, _time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        Task asking = AskForProgressAsync(ending.Token);
        try
        {
            var range = EtcdRange.Between(writes[0].Key, writes[^1].Key.Successor());
            var watch = new EtcdWatchOptions { StartRevision = before + 1, ReportProgress = true, RequireLeader = options.RequireLeader ?? true };
            await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, watch, ending.Token).ConfigureAwait(false))
            {
                if (batch.Kind == EtcdWatchBatchKind.Events && IsOwn(batch, writes, revisions))
                    return batch.Events.Select(static change => change.Key).ToHashSet();
                if (batch.Revision >= end)
                    return null;

                foreach (EtcdWatchEvent change in batch.Events)
                    revisions[change.Key] = change.Type == EtcdEventType.Put ? batch.Revision : 0;
            }

            return null;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw new EtcdException("The members do not report which changes they have applied.");
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Whether a revision changed exactly the keys that the transaction would have changed at that point, and in the same way.
    /// </summary>
    private bool IsOwn(EtcdWatchBatch batch, EtcdRollbackChange[] writes, Dictionary<EtcdKey, long> revisions)
    {
        var expected = writes.Where(change => revisions.GetValueOrDefault(change.Key) == (change.Now?.ModRevision ?? 0)).ToDictionary(static change => change.Key);
        return expected.Count == batch.Events.Count && batch.Events.All(
            change => expected.TryGetValue(change.Key, out EtcdRollbackChange? write)
                && comparison.IsDone(write, change.Type == EtcdEventType.Put ? change.KeyValue : null));
    }

    /// <summary>The revisions that last changed the keys; those that did not exist are left out.</summary>
    private async ValueTask<Dictionary<EtcdKey, long>> ReadRevisionsAsync(EtcdRollbackChange[] writes, long revision, CancellationToken cancellation)
    {
        var atRevision = new EtcdRangeOptions { KeysOnly = true, Revision = revision };
        EtcdOp<EtcdRangeResult>[] reads = [.. writes.Select(change => EtcdOp.Get(change.Key, atRevision))];
        EtcdTxnResult found = await client.Kv.CommitAsync(new EtcdTxn().Then([.. reads]), options, cancellation).ConfigureAwait(false);
        return reads.SelectMany(read => found.ResultOf(read).Items).ToDictionary(static item => item.Key, static item => item.ModRevision);
    }

    private async Task AskForProgressAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(ProgressRequestInterval, _time, cancellation).ConfigureAwait(false);
            await client.Watch.RequestProgressAsync(cancellation).ConfigureAwait(false);
        }
    }
}
