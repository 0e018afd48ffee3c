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
        LockCalls.TakeAsync(session, folder.Append("/"), timeout, token => TakeAsync(wait: timeout != TimeSpan.Zero, token), cancellation);

    private async ValueTask<EtcdLock?> TakeAsync(bool wait, CancellationToken cancellation)
    {
        EtcdKey key = UniqueKeys.Below(folder, session.Time);
        var own = new LineKey(session, key, null);
        try
        {
            LineLook look = await own.CreateAsync(
                EtcdCompare.NotExists(key), session.DescribeHolder(places), wait ? line.Count() : line.Look(), cancellation).ConfigureAwait(false);
            if (wait ? line.IsShort(look.Others, key) : line.IsFront(look.Others, own.Revision))
                return new EtcdLock(own, line);
            if (wait)
            {
                await own.WaitAsync(line, cancellation).ConfigureAwait(false);
                return new EtcdLock(own, line);
            }
        }
        catch
        {
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        await own.DisposeAsync().ConfigureAwait(false);
        return null;
    }
}
