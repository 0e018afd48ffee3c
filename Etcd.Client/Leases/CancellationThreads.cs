using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Cancels tokens on short-lived threads, because a starved thread pool may be the very reason why a lease is lost. A callback that blocks
/// delays no other token. Safe for concurrent use.
/// </summary>
internal static class CancellationThreads
{
    private static readonly Lock Gate = new();
    private static readonly Queue<Loss> Pending = new();

    // Invariant: while any cancellation is pending, a new thread is starting, because all running threads may be stuck in
    // callbacks.
    private static bool _isStarting;

    public static void Cancel(CancellationTokenSource source, ILogger log)
    {
        lock (Gate)
        {
            Pending.Enqueue(new Loss(source, log));
            StartIfNeeded();
        }
    }

    private static void StartIfNeeded()
    {
        if (_isStarting || Pending.Count == 0)
            return;
        new Thread(Run) { IsBackground = true, Name = "etcd-lease-lost" }.UnsafeStart();
        _isStarting = true;
    }

    private static void Run()
    {
        for (Loss? loss = Take(isFirst: true); loss is not null; loss = Take(isFirst: false))
        {
            try
            {
                loss.Source.Cancel();
            }
            catch (AggregateException e)
            {
                ClientLog.LossCallbackFailed(loss.Log, e.GetBaseException());
            }
        }
    }

    private static Loss? Take(bool isFirst)
    {
        lock (Gate)
        {
            if (isFirst)
                _isStarting = false;
            Pending.TryDequeue(out Loss? next);
            StartIfNeeded();
            return next;
        }
    }

    private sealed record Loss(CancellationTokenSource Source, ILogger Log);
}
