namespace Etcd.Client;

/// <summary>
/// Locks between callers in this client that share a lease. The store tells holders apart by lease only, so two such callers would both believe that
/// they own the key. First come, first served. Safe for concurrent use.
/// </summary>
internal sealed class LocalLocks
{
    private readonly Lock _gate = new();

    // A key has an entry while a caller holds its local lock.
    private readonly Dictionary<(long Lease, EtcdKey Key), Entry> _entries = [];

    /// <summary>Waits for the key's local lock. Dispose of the result to release it.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="key">The key.</param>
    /// <param name="successor">Lets the previous caller create this caller's key; null to prevent that.</param>
    /// <param name="elapsed">
    /// Ends the wait, but only once the lock is known to be taken: another caller has the key, or has since found another session
    /// ahead. A caller that is still creating or already removing the key proves nothing.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The local lock; null if the timeout has elapsed and the lock is known to be taken.</returns>
    public async ValueTask<Hold?> EnterAsync(EtcdLeaseId lease, EtcdKey key, Successor? successor, CancellationToken elapsed, CancellationToken cancellation)
    {
        Entry? entry;
        LinkedListNode<Waiter> waiter;
        lock (_gate)
        {
            if (!_entries.TryGetValue((lease.Value, key), out entry))
                return new Hold(this, _entries[(lease.Value, key)] = new Entry((lease.Value, key)));
            waiter = entry.Waiters.AddLast(new Waiter(successor));
        }

        Task<Hold> turn = waiter.Value.Turn.Task;
        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(elapsed, cancellation);
        await ((Task)turn).WaitAsync(leaving.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long turnsBefore = entry.Turns;
        while (!turn.IsCompleted)
        {
            Task news = entry.Changed;
            if ((cancellation.IsCancellationRequested || entry.IsTakenAfter(turnsBefore)) && TryLeave(waiter))
            {
                cancellation.ThrowIfCancellationRequested();
                return null;
            }

            await ((Task)Task.WhenAny(turn, news)).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return await turn.ConfigureAwait(false);
    }

    /// <returns>False if the waiter has already been given the lock.</returns>
    private bool TryLeave(LinkedListNode<Waiter> waiter)
    {
        lock (_gate)
        {
            waiter.List?.Remove(waiter);
            return !waiter.Value.Turn.Task.IsCompleted;
        }
    }

    internal sealed class Waiter(Successor? successor)
    {
        public Successor? Successor => successor;

        public TaskCompletionSource<Hold> Turn { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>The state of one local lock. Only the current holder changes what is known about the lock in the store.</summary>
    internal sealed class Entry((long Lease, EtcdKey Key) name)
    {
        private TaskCompletionSource _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long _turns = 1;
        private long _refusedTurn;
        private volatile bool _hasKey;

        public (long Lease, EtcdKey Key) Name { get; } = name;

        /// <summary>Guarded by the lock of <see cref="LocalLocks"/>.</summary>
        public LinkedList<Waiter> Waiters { get; } = [];

        /// <summary>How many callers have held the local lock so far.</summary>
        public long Turns => Volatile.Read(ref _turns);

        /// <summary>Completes when <see cref="IsTakenAfter"/> may have become true.</summary>
        public Task Changed => Volatile.Read(ref _news).Task;

        /// <summary>
        /// Whether a caller has the key now, as holder or waiter, or a holder after <paramref name="turn"/> has found another session's
        /// key.
        /// </summary>
        public bool IsTakenAfter(long turn) => _hasKey || Volatile.Read(ref _refusedTurn) > turn;

        /// <summary>Passes the lock to the first waiter.</summary>
        public void PassTurn(Hold hold)
        {
            Waiter next = Waiters.First!.Value;
            Waiters.RemoveFirst();
            Interlocked.Increment(ref _turns);
            next.Turn.SetResult(hold);
        }

        public void OnKeyCreated()
        {
            _hasKey = true;
            Announce();
        }

        public void OnKeyReleased() => _hasKey = false;

        public void OnRefused()
        {
            Volatile.Write(ref _refusedTurn, Turns);
            Announce();
        }

        private void Announce() => Interlocked.Exchange(ref _news, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    /// <summary>
    /// A held local lock. It passes to the next caller together with a <see cref="Successor"/>'s key, and otherwise ends when its
    /// holder releases it.
    /// </summary>
    internal sealed class Hold(LocalLocks locks, Entry entry) : IDisposable
    {
        private bool _isReleased;

        /// <summary>The next caller, if it lets the current holder create its key.</summary>
        public Successor? Successor
        {
            get
            {
                lock (locks._gate)
                    return entry.Waiters.First?.Value.Successor;
            }
        }

        public void OnKeyCreated() => entry.OnKeyCreated();

        public void OnKeyReleased() => entry.OnKeyReleased();

        /// <summary>Tells the callers that were already waiting that another session is ahead.</summary>
        public void OnRefused() => entry.OnRefused();

        /// <summary>Passes the lock on, with the key that was created for this successor. Returns false if it no longer waits.</summary>
        public bool TryPassOn(Successor successor, WaitQueueKey key)
        {
            lock (locks._gate)
            {
                if (entry.Waiters.First?.Value.Successor != successor)
                    return false;
                successor.Key = key;
                entry.OnKeyCreated();
                entry.PassTurn(this);
                return true;
            }
        }

        public void Dispose()
        {
            lock (locks._gate)
            {
                if (_isReleased)
                    return;
                _isReleased = true;
                if (entry.Waiters.Count == 0)
                    locks._entries.Remove(entry.Name);
                else
                    entry.PassTurn(new Hold(locks, entry));
            }
        }
    }
}
