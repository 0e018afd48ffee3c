namespace Etcd.Client;

/// <summary>Locks that one session can hold several times: each has its own key below a folder. Safe for concurrent use.</summary>
/// <param name="session">The session that holds the locks.</param>
/// <param name="folder">The folder of the keys, without a trailing slash.</param>
/// <param name="line">The line that each key waits in.</param>
/// <param name="places">The places of a semaphore, for the keys' values; 0 for other locks.</param>
internal sealed class SharedLine(EtcdSession session, EtcdKey folder, Line line, int places = 0)
{
    /// <summary>Takes the lock; null if the timeout elapsed.</summary>
    public ValueTask<EtcdLock?> TakeAsync(TimeSpan timeout, CancellationToken cancellation) =>
        LockCalls.TakeAsync(session, TakeAsync, timeout, cancellation);

    /// <inheritdoc cref="LockCalls.Take"/>
    public ValueTask<EtcdLock?> TakeAsync(LockTimeout timeout, CancellationToken cancellation)
    {
        var own = new LineKey(session, UniqueKeys.Below(folder, session.Time), null);
        return own.LockAsync(line, () => JoinAsync(own, timeout, cancellation), timeout.Overdue);
    }

    private async ValueTask<bool> JoinAsync(LineKey own, LockTimeout timeout, CancellationToken cancellation)
    {
        EtcdOp<EtcdRangeResult> read = timeout.IsZero ? line.Look() : line.Count();
        LineLook look = await own.CreateAsync(EtcdCompare.NotExists(own.Key), session.DescribeHolder(places), read, cancellation).ConfigureAwait(false);
        return timeout.IsZero
            ? line.IsFront(look.Others, own.Revision)
            : line.IsShort(look.Others, own.Key) || await own.TryWaitAsync(line, timeout.Elapsed, cancellation).ConfigureAwait(false);
    }
}
