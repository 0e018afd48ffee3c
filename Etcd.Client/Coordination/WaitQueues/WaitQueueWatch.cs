using System.Diagnostics.CodeAnalysis;
using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>
/// A local copy of a <see cref="WaitQueue"/>, kept current by one watch for all waiters of a client. A handoff then costs one commit
/// and no read, because the holder's delete event wakes the next waiter. Safe for concurrent use.
/// </summary>
/// <remarks>
/// The copy always shows the queue as it was at one revision. New keys join at the back, so a key that was at the front stays
/// there, and a lagging copy can only delay a waiter. The copy never decides that a key is lost, because it may come from a
/// cluster that has been replaced. Only a read decides that.
/// </remarks>
/// <param name="waitQueue">The queue.</param>
/// <param name="connection">The client's connection.</param>
/// <param name="linger">How long the watch stays open without waiters.</param>
/// <param name="closed">Called once no more waiters are accepted.</param>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "It closes itself. The source has no timer.")]
internal sealed class WaitQueueWatch(WaitQueue waitQueue, EtcdConnection connection, TimeSpan linger, Action<WaitQueueWatch>? closed)
{
    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromMilliseconds(500);
    private static readonly EtcdWatchOptions Changes = new() { OnCompaction = EtcdCompactionPolicy.ListAgain, ReportCreated = true };

    private readonly Lock _gate = new();
    private readonly Dictionary<EtcdKey, (long Revision, EtcdLeaseId Lease)> _keys = [];
    private readonly SortedSet<(long Revision, EtcdKey Key)> _order = [];
    private readonly Dictionary<WaitQueueKey, TaskCompletionSource<bool>> _waiters = [];
    private readonly CancellationTokenSource _closing = new();
    private ITimer? _idle;
    private long _revision;
    private bool _isStarted;
    private bool _isComplete;
    private bool _isClosed;

    /// <summary>Adds a waiter, which must call <see cref="Leave"/>.</summary>
    /// <returns>
    /// Null if this watch is closed. Otherwise a task that completes when no older key is left to wait for: with true if the key is
    /// at the front, and with false if the copy lacks the key.
    /// </returns>
    public Task<bool>? TryJoin(WaitQueueKey own)
    {
        lock (_gate)
        {
            if (_isClosed)
                return null;
            var front = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiters.Add(own, front);
            Wake();
            if (!_isStarted)
            {
                _isStarted = true;
                _ = Background.Run(RunAsync);
            }

            return front.Task;
        }
    }

    public void Leave(WaitQueueKey own)
    {
        lock (_gate)
        {
            _waiters.Remove(own);
            if (_waiters.Count != 0 || _isClosed)
                return;
            if (linger > TimeSpan.Zero)
            {
                _idle ??= Background.CreateTimer(connection.Time, static watch => ((WaitQueueWatch)watch!).Close(null), this, Timeout.InfiniteTimeSpan);
                _idle.Change(linger, Timeout.InfiniteTimeSpan);
                return;
            }
        }

        Close(null);
    }

    /// <param name="failure">The exception for the waiters; null to close only if there are no waiters.</param>
    private void Close(Exception? failure)
    {
        lock (_gate)
        {
            if (_isClosed || (failure is null && _waiters.Count != 0))
                return;
            _isClosed = true;
            _idle?.Dispose();
            foreach (TaskCompletionSource<bool> front in _waiters.Values)
            {
                // Reading it marks it as observed, for a waiter that has just given up.
                if (front.TrySetException(failure!))
                    _ = front.Task.Exception;
            }
        }

        closed?.Invoke(this);
        _ = _closing.CancelAsync();
    }

    private async Task RunAsync()
    {
        var retry = new RetryTimer(connection.Options.Retry, connection.Time);
        bool isFailing = false;
        try
        {
            while (true)
            {
                try
                {
                    await FollowAsync(OnConnected, _closing.Token).ConfigureAwait(false);
                }
                catch (EtcdException e) when (e.IsTransient)
                {
                    if (!isFailing)
                        ClientLog.LineUnreadable(connection.Log, e.Message);
                    isFailing = true;
                    // The waiters' sessions decide how long an outage may last.
                    await retry.WaitAsync(RetryDelayMax, _closing.Token).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e)
        {
            Close(e);
        }

        void OnConnected()
        {
            retry.Reset();
            isFailing = false;
        }
    }

    private async Task FollowAsync(Action connected, CancellationToken cancellation)
    {
        int connections = 0;
        await foreach (EtcdWatchBatch batch in waitQueue.Client.Watch.GetThenWatchAsync(waitQueue.Range, Changes, cancellation).ConfigureAwait(false))
        {
            if (batch.StartsSnapshot)
                connections = 0;
            if (batch.Kind != EtcdWatchBatchKind.Created)
                Apply(batch);
            // Read again after a reconnect: a resumed watch cannot detect a restored cluster that has the same ID and has passed the old
            // revision.
            else if (++connections > 1)
                return;
            else
                connected();
        }
    }

    private void Apply(EtcdWatchBatch batch)
    {
        lock (_gate)
        {
            if (batch.StartsSnapshot)
            {
                _keys.Clear();
                _order.Clear();
                _isComplete = false;
            }

            foreach (EtcdWatchEvent change in batch.Events)
            {
                if (_keys.Remove(change.Key, out (long Revision, EtcdLeaseId) old))
                    _order.Remove((old.Revision, change.Key));
                if (change.Type != EtcdEventType.Put || !waitQueue.Contains(change.Key))
                    continue;
                // Copy the key: it is a slice of a response, which it would keep in memory.
                EtcdKey key = change.Key.Span.ToArray();
                _keys.Add(key, (change.KeyValue.CreateRevision, change.KeyValue.Lease));
                _order.Add((change.KeyValue.CreateRevision, key));
            }

            _revision = batch.Revision;
            _isComplete |= batch.EndsSnapshot;
            Wake();
        }
    }

    private void Wake()
    {
        if (!_isComplete)
            return;
        long last = _order.Count < waitQueue.Slots ? long.MaxValue : _order.ElementAt(waitQueue.Slots - 1).Revision;
        foreach ((WaitQueueKey own, TaskCompletionSource<bool> front) in _waiters)
        {
            if (own.Revision <= last && own.Revision <= _revision)
                front.TrySetResult(!waitQueue.Contains(own.Key) || _keys.GetValueOrDefault(own.Key) == (own.Revision, own.Lease));
        }
    }
}
