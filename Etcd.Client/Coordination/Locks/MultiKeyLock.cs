namespace Etcd.Client;

/// <summary>
/// A lock that one session can hold several times, such as a semaphore or a read lock. Each acquisition has its own key below a
/// prefix. Safe for concurrent use.
/// </summary>
/// <param name="session">The session that holds the locks.</param>
/// <param name="folder">The folder of the keys, without a trailing slash.</param>
/// <param name="waitQueue">The queue in which each key waits.</param>
/// <param name="places">The number of slots of a semaphore, for the keys' values; 0 for other locks.</param>
internal sealed class MultiKeyLock(EtcdSession session, EtcdKey folder, WaitQueue waitQueue, int places = 0)
{
    /// <summary>Takes the lock; null if the timeout elapsed.</summary>
    public ValueTask<EtcdLock?> TakeAsync(TimeSpan timeout, CancellationToken cancellation) =>
        LockCalls.TakeAsync(session, TakeAsync, timeout, cancellation);

    /// <inheritdoc cref="LockCalls.Take"/>
    public async ValueTask<EtcdLock?> TakeAsync(LockTimeout timeout, CancellationToken cancellation)
    {
        // A key that this session has released may still be in the store. It holds nothing, so a failed attempt counts only once it is
        // gone.
        bool isRemoving = session.Removals.In(waitQueue) is not null;
        EtcdLock? taken = await TakeOnceAsync(timeout, cancellation).ConfigureAwait(false);
        if (taken is not null || !isRemoving)
            return taken;

        await LockCalls.AfterEarlierRequestsAsync(session, timeout, UntilRemovedAsync, cancellation).ConfigureAwait(false);
        return await TakeOnceAsync(timeout, cancellation).ConfigureAwait(false);

        async ValueTask<bool> UntilRemovedAsync(CancellationToken token)
        {
            if (session.Removals.In(waitQueue) is { } removals)
                await removals.WaitAsync(token).ConfigureAwait(false);
            return true;
        }
    }

    private ValueTask<EtcdLock?> TakeOnceAsync(LockTimeout timeout, CancellationToken cancellation)
    {
        var own = new WaitQueueKey(session, UniqueKeys.Below(folder, session.Time), null);
        return own.LockAsync(waitQueue, () => JoinAsync(own, timeout, cancellation), timeout.Overdue);
    }

    private async ValueTask<bool> JoinAsync(WaitQueueKey own, LockTimeout timeout, CancellationToken cancellation)
    {
        EtcdOp<EtcdRangeResult> read = timeout.IsZero ? waitQueue.ReadFront() : waitQueue.Count();
        CreateKeyResult look = await own.CreateAsync(EtcdCompare.NotExists(own.Key), session.DescribeHolder(places), read, cancellation).ConfigureAwait(false);
        return timeout.IsZero
            ? waitQueue.IsFront(look.Others, own.Revision)
            : waitQueue.CountProvesFront(look.Others, own.Key) || await own.TryWaitAsync(waitQueue, timeout.Elapsed, cancellation).ConfigureAwait(false);
    }
}
