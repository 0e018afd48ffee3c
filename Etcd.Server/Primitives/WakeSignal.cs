namespace Etcd.Server.Primitives;

/// <summary>Wakes one loop. Signals that come before the loop waits again count as one.</summary>
internal sealed class WakeSignal
{
    private TaskCompletionSource _set = TaskSource.New();

    /// <summary>Wakes the loop. Queue the work before calling this. Any thread.</summary>
    public void Set()
    {
        // Pairs with the fence in Reset: either the loop finds the work, or this call finds the source that the loop waits for
        // next.
        Interlocked.MemoryBarrier();
        Volatile.Read(ref _set).TrySetResult();
    }

    /// <summary>Completes when the signal is set. The loop resets it before it looks for work.</summary>
    public Task WaitAsync(CancellationToken cancellation) => _set.Task.WaitAsync(cancellation);

    /// <summary>Waits for the signal for a limited time and resets it.</summary>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public async Task WaitAsync(TimeSpan limit, TimeProvider clock, CancellationToken cancellation)
    {
        await _set.Task.WaitAtMostAsync(limit, clock, cancellation);
        cancellation.ThrowIfCancellationRequested();
        Reset();
    }

    /// <summary>The loop's thread only.</summary>
    public void Reset()
    {
        if (_set.Task.IsCompleted)
            Interlocked.Exchange(ref _set, TaskSource.New());
    }
}
