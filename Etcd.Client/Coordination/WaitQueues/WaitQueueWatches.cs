using System.Collections.Concurrent;

namespace Etcd.Client;

/// <summary>Holds a <see cref="WaitQueueWatch"/> for each queue in which a client's callers wait. Safe for concurrent use.</summary>
internal sealed class WaitQueueWatches(EtcdConnection connection)
{
    // How long a watch stays open without waiters. Under contention the next caller arrives much sooner, and needs neither a read
    // nor a new watch.
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Name, WaitQueueWatch> _open = [];

    /// <summary>Waits until the key is at the front of the queue.</summary>
    /// <param name="prefix">The namespace of the queue's client.</param>
    /// <param name="waitQueue">The queue.</param>
    /// <param name="own">The key, which has been created.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="EtcdSessionLostException">The key is lost.</exception>
    public async ValueTask WaitAsync(EtcdKey prefix, WaitQueue waitQueue, WaitQueueKey own, CancellationToken cancellation)
    {
        // The caller's count includes the keys of locks with longer names. If only those are ahead, one read saves watching all of
        // them.
        var name = new Name(prefix, waitQueue.Folder, waitQueue.Slots, waitQueue.IsFlat);
        if (waitQueue.IsFlat && !_open.ContainsKey(name) && await IsFrontAsync(waitQueue, own, cancellation).ConfigureAwait(false))
        {
            await own.RequireAsync(cancellation).ConfigureAwait(false);
            return;
        }

        // A reader's key is not in the writers' queue, so no event shows that a shared copy is recent enough or that the key still
        // exists. Such a key gets its own watch, and is verified with a read.
        bool isInLine = waitQueue.Contains(own.Key);
        for (bool isShared = isInLine; ; isShared = false)
        {
            bool isFront = await WaitForFrontAsync(name, waitQueue, own, isShared, cancellation).ConfigureAwait(false);
            if (!isFront || !isInLine)
                await own.RequireAsync(cancellation).ConfigureAwait(false);
            if (isFront)
                return;
        }
    }

    private static async ValueTask<bool> IsFrontAsync(WaitQueue waitQueue, WaitQueueKey own, CancellationToken cancellation)
    {
        try
        {
            return await waitQueue.IsFrontAsync(own.Revision, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.IsTransient)
        {
            // Fall back to the watch, which survives an outage.
            return false;
        }
    }

    private async ValueTask<bool> WaitForFrontAsync(Name name, WaitQueue waitQueue, WaitQueueKey own, bool isShared, CancellationToken cancellation)
    {
        WaitQueueWatch watch;
        Task<bool>? front;
        do
        {
            watch = isShared
                ? _open.GetOrAdd(name, _ => new WaitQueueWatch(waitQueue, connection, Linger, Forget))
                : new WaitQueueWatch(waitQueue, connection, TimeSpan.Zero, null);
            if ((front = watch.TryJoin(own)) is null)
                Forget(watch);
        }
        while (front is null);

        try
        {
            return await front.WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            watch.Leave(own);
        }

        void Forget(WaitQueueWatch closed) => _open.TryRemove(KeyValuePair.Create(name, closed));
    }

    private readonly record struct Name(EtcdKey Prefix, EtcdKey Folder, int Places, bool IsFlat);
}
