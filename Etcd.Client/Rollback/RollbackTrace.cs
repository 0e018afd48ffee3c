namespace Etcd.Client;

/// <summary>
/// Finds out what became of a transaction whose answer was lost. It must not be sent again if it was carried out: a key that it has created, and somebody has
/// deleted since, would be there again. The history of the keys tells, because it shows for each revision which keys the transaction would have written then.
/// </summary>
internal sealed class RollbackTrace(IEtcdClient client, RollbackComparison comparison, EtcdRollbackOptions options)
{
    // Members answer within milliseconds; etcd's grpc-proxy does not answer at all.
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan AskPause = TimeSpan.FromMilliseconds(50);

    private readonly TimeProvider _time = EtcdConnection.DeadlineClockOf(client);

    /// <summary>Finds what the transaction has written. One that is still on its way to the members counts as not carried out.</summary>
    /// <param name="writes">What it was to write, in the order of the keys.</param>
    /// <param name="before">A revision that was the newest before it was sent.</param>
    /// <param name="cancellation">Ends the search.</param>
    /// <returns>The keys that it has written; null if it was not carried out.</returns>
    /// <exception cref="EtcdException">It cannot be found out.</exception>
    public async ValueTask<IReadOnlySet<EtcdKey>?> FindAsync(EtcdRollbackChange[] writes, long before, CancellationToken cancellation)
    {
        long end = await comparison.FindNowAsync(cancellation).ConfigureAwait(false);
        if (end == before)
            return null;

        Dictionary<EtcdKey, long> revisions = await ReadRevisionsAsync(writes, before, cancellation).ConfigureAwait(false);
        using var limit = new CancellationTokenSource(Patience, _time);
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

    /// <summary>Whether a revision has changed exactly the keys that the transaction would have changed then, and as it would have.</summary>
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
            await Task.Delay(AskPause, _time, cancellation).ConfigureAwait(false);
            await client.Watch.RequestProgressAsync(cancellation).ConfigureAwait(false);
        }
    }
}
