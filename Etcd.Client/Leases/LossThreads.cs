namespace Etcd.Client;

/// <summary>
/// Cancels tokens on short-lived threads, because a starved thread pool may be the very reason why a lease is lost. A callback that blocks
/// delays no other token. Safe for concurrent use.
/// </summary>
internal static class LossThreads
{
    private static readonly Lock Gate = new();
    private static readonly Queue<CancellationTokenSource> Pending = new();

    // Invariant: while anything is pending, a thread is starting. The running ones may all be stuck in callbacks.
    private static bool _isStarting;

    public static void Cancel(CancellationTokenSource source)
    {
        lock (Gate)
        {
            Pending.Enqueue(source);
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
        for (CancellationTokenSource? source = Take(isFirst: true); source is not null; source = Take(isFirst: false))
        {
            try
            {
                source.Cancel();
            }
            catch (AggregateException e)
            {
                // As with CancelAsync, a callback's failure surfaces as an unobserved task exception and does not end the process.
                _ = Task.FromException(e);
            }
        }
    }

    private static CancellationTokenSource? Take(bool isFirst)
    {
        lock (Gate)
        {
            if (isFirst)
                _isStarting = false;
            Pending.TryDequeue(out CancellationTokenSource? next);
            StartIfNeeded();
            return next;
        }
    }
}
