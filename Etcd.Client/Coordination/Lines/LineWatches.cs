using System.Collections.Concurrent;

namespace Etcd.Client;

/// <summary>Holds a <see cref="LineWatch"/> for each queue in which a client's callers wait. Safe for concurrent use.</summary>
internal sealed class LineWatches(EtcdConnection connection)
{
    // How long a watch stays open without waiters. Under contention the next caller arrives much sooner, and needs neither a read
    // nor a new watch.
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Name, LineWatch> _open = [];

    /// <summary>Waits until the key is at the front of the queue.</summary>
    /// <param name="prefix">The namespace of the queue's client.</param>
    /// <param name="line">The queue.</param>
    /// <param name="own">The key, which has been created.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <exception cref="EtcdSessionLostException">The key is lost.</exception>
    public async ValueTask WaitAsync(EtcdKey prefix, Line line, LineKey own, CancellationToken cancellation)
    {
        // The caller's count includes the keys of locks with longer names. If only those are ahead, one read saves watching all of
        // them.
        var name = new Name(prefix, line.Folder, line.Places, line.IsFlat);
        if (line.IsFlat && !_open.ContainsKey(name) && await IsFrontAsync(line, own, cancellation).ConfigureAwait(false))
        {
            await own.RequireAsync(cancellation).ConfigureAwait(false);
            return;
        }

        // A reader's key is not in the writers' queue, so no event shows that a shared copy is recent enough or that the key still
        // exists. Such a key gets its own watch, and is verified with a read.
        bool isInLine = line.Contains(own.Key);
        for (bool isShared = isInLine; ; isShared = false)
        {
            bool isFront = await AwaitTurnAsync(name, line, own, isShared, cancellation).ConfigureAwait(false);
            if (!isFront || !isInLine)
                await own.RequireAsync(cancellation).ConfigureAwait(false);
            if (isFront)
                return;
        }
    }

    private static async ValueTask<bool> IsFrontAsync(Line line, LineKey own, CancellationToken cancellation)
    {
        try
        {
            return await line.IsFrontAsync(own.Revision, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.IsTransient)
        {
            // Fall back to the watch, which survives an outage.
            return false;
        }
    }

    private async ValueTask<bool> AwaitTurnAsync(Name name, Line line, LineKey own, bool isShared, CancellationToken cancellation)
    {
        LineWatch watch;
        Task<bool>? front;
        do
        {
            watch = isShared
                ? _open.GetOrAdd(name, _ => new LineWatch(line, connection, Linger, Forget))
                : new LineWatch(line, connection, TimeSpan.Zero, null);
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

        void Forget(LineWatch closed) => _open.TryRemove(KeyValuePair.Create(name, closed));
    }

    private readonly record struct Name(EtcdKey Prefix, EtcdKey Folder, int Places, bool IsFlat);
}
