namespace Etcd.Client;

/// <summary>
/// Locks between callers in this client that share a lease. The store tells holders apart by lease only, so two such callers would both believe that
/// they own the key. First come, first served. Safe for concurrent use.
/// </summary>
internal sealed class LocalLocks
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(long Lease, EtcdKey Key), Entry> _entries = [];

    /// <summary>Waits for the key's local lock. Dispose of the result to release it.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="key">The key.</param>
    /// <param name="elapsed">
    /// Ends the wait, but only once there is proof that the lock is taken: another caller has the key, or has been refused since. One that is still
    /// creating or already removing the key proves nothing.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Null with that proof.</returns>
    public async ValueTask<Hold?> EnterAsync(EtcdLeaseId lease, EtcdKey key, CancellationToken elapsed, CancellationToken cancellation)
    {
        Entry entry = Use(lease, key);
        if (entry.Turn.Wait(0, CancellationToken.None))
            return entry.BeginTurn(this);

        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task turn = entry.Turn.WaitAsync(leaving.Token);
        await turn.WaitAsync(elapsed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        long turnsBefore = entry.Turns;
        while (!turn.IsCompleted)
        {
            Task news = entry.News;
            if (entry.IsTakenAfter(turnsBefore))
            {
                await leaving.CancelAsync().ConfigureAwait(false);
                break;
            }

            await Task.WhenAny(turn, news).ConfigureAwait(false);
        }

        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (turn.IsCompletedSuccessfully)
            return entry.BeginTurn(this);

        LetGo(entry);
        cancellation.ThrowIfCancellationRequested();
        return null;
    }

    private Entry Use(EtcdLeaseId lease, EtcdKey key)
    {
        lock (_gate)
        {
            if (!_entries.TryGetValue((lease.Value, key), out Entry? entry))
                _entries.Add((lease.Value, key), entry = new Entry((lease.Value, key)));
            entry.Users++;
            return entry;
        }
    }

    private void LetGo(Entry entry)
    {
        lock (_gate)
        {
            if (--entry.Users != 0)
                return;
            _entries.Remove(entry.Name);
        }

        entry.Turn.Dispose();
    }

    /// <summary>Only the caller whose turn it is changes what is known of the lock.</summary>
    internal sealed class Entry((long Lease, EtcdKey Key) name)
    {
        private TaskCompletionSource _news = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private long _turns;
        private long _refusedTurn;
        private volatile bool _hasKey;

        public (long Lease, EtcdKey Key) Name { get; } = name;

        public SemaphoreSlim Turn { get; } = new(1);

        /// <summary>How many turns have begun.</summary>
        public long Turns => Volatile.Read(ref _turns);

        /// <summary>Completes when <see cref="IsTakenAfter"/> may have become true.</summary>
        public Task News => Volatile.Read(ref _news).Task;

        /// <summary>The number of callers that hold or await the lock.</summary>
        public int Users { get; set; }

        /// <summary>Whether a caller has the key now, as holder or waiter, or a later turn than this one has found a foreign key.</summary>
        public bool IsTakenAfter(long turn) => _hasKey || Volatile.Read(ref _refusedTurn) > turn;

        public Hold BeginTurn(LocalLocks locks)
        {
            Interlocked.Increment(ref _turns);
            return new Hold(locks, this);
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

    internal sealed class Hold(LocalLocks locks, Entry entry) : IDisposable
    {
        private int _released;

        public void OnKeyCreated() => entry.OnKeyCreated();

        public void OnKeyReleased() => entry.OnKeyReleased();

        /// <summary>Shares the answer that another session is ahead with the callers that asked before this turn.</summary>
        public void OnRefused() => entry.OnRefused();

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _released, 1) != 0)
                return;
            entry.Turn.Release();
            locks.LetGo(entry);
        }
    }
}
