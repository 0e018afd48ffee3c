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
    /// Ends the wait, but only once another caller has the key. One that is still creating or already removing it proves nothing about the lock.
    /// </param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Null if another caller has the key.</returns>
    public async ValueTask<Hold?> EnterAsync(EtcdLeaseId lease, EtcdKey key, CancellationToken elapsed, CancellationToken cancellation)
    {
        Entry entry = Use(lease, key);
        if (entry.Turn.Wait(0, CancellationToken.None))
            return new Hold(this, entry);

        using var leaving = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task turn = entry.Turn.WaitAsync(leaving.Token);
        await turn.WaitAsync(elapsed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (await Task.WhenAny(turn, entry.KeyCreated.Task).ConfigureAwait(false) != turn)
            await leaving.CancelAsync().ConfigureAwait(false);
        await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (turn.IsCompletedSuccessfully)
            return new Hold(this, entry);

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

    internal sealed class Entry((long Lease, EtcdKey Key) name)
    {
        public (long Lease, EtcdKey Key) Name { get; } = name;

        public SemaphoreSlim Turn { get; } = new(1);

        /// <summary>Complete while a caller has the key, as its holder or as a waiter. Only the caller whose turn it is changes it.</summary>
        public TaskCompletionSource KeyCreated { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The number of callers that hold or await the lock.</summary>
        public int Users { get; set; }
    }

    internal sealed class Hold(LocalLocks locks, Entry entry) : IDisposable
    {
        private int _released;

        public void OnKeyCreated() => entry.KeyCreated.TrySetResult();

        public void OnKeyReleased()
        {
            if (entry.KeyCreated.Task.IsCompleted)
                entry.KeyCreated = new(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _released, 1) != 0)
                return;
            entry.Turn.Release();
            locks.LetGo(entry);
        }
    }
}
