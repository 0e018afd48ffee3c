namespace Etcd.Client;

/// <summary>The keys of a session that were released, and are being deleted in the background. Safe for concurrent use.</summary>
internal sealed class PendingRemovals
{
    private readonly Lock _gate = new();
    private readonly Dictionary<WaitQueueKey, TaskCompletionSource> _pending = [];

    public void Add(WaitQueueKey key)
    {
        lock (_gate)
            _pending.TryAdd(key, new(TaskCreationOptions.RunContinuationsAsynchronously));
    }

    public void Remove(WaitQueueKey key)
    {
        lock (_gate)
        {
            if (_pending.Remove(key, out TaskCompletionSource? removed))
                removed.SetResult();
        }
    }

    /// <returns>A task that completes when the keys of this queue that are pending now are gone; null if no key is pending.</returns>
    public Task? In(WaitQueue waitQueue)
    {
        lock (_gate)
        {
            Task[] found = _pending.Count == 0 ? [] : [.. _pending.Where(pair => waitQueue.Contains(pair.Key.Key)).Select(static pair => pair.Value.Task)];
            return found is [] ? null : Task.WhenAll(found);
        }
    }
}
