namespace Etcd.Client.Hosting;

/// <summary>
/// A local copy of a group's keys at one revision, kept current by one watch. Use it only while holding
/// <paramref name="gate"/>.
/// </summary>
/// <param name="gate">Guards the copy.</param>
/// <param name="changed">Called with the lock held after each change, so that no change is missed.</param>
internal sealed class WorkView(Lock gate, Action<WorkView> changed)
{
    private static readonly EtcdWatchOptions Changes = new() { ReportCreated = true };

    private Dictionary<EtcdKey, EtcdKeyValue> _keys = [];
    private long _revision;
    private long _written;
    private long _conditionFailedAt;
    private (long Revision, long Since)? _stall;

    // Ends the watch; null until its first read is complete.
    private CancellationTokenSource? _reread;

    public long Revision => _revision;

    /// <summary>
    /// Identifies the last full read and the watch that follows it. While this object stays the same, no change has been missed.
    /// </summary>
    public object WatchIdentity { get; private set; } = new();

    /// <summary>Whether the copy is loaded, but lacks this instance's last write.</summary>
    public bool IsBehind => _revision != 0 && _revision < _written;

    /// <summary>Whether the copy is loaded, and includes this instance's last write.</summary>
    public bool IsCurrent => _revision != 0 && _revision >= _written;

    /// <summary>Whether the view is waiting for a read or a watch event that must arrive.</summary>
    public bool ExpectsChange => (Failure ?? WatchFailure) is null && (!IsCurrent || _conditionFailedAt == _revision);

    /// <summary>Why the keys cannot be read at present; null if they can.</summary>
    public EtcdException? Failure { get; private set; }

    /// <summary>
    /// Why the keys can be read but not watched, for example because of a limit on watches; null if the watch works. While it is
    /// set, the keys are polled.
    /// </summary>
    public EtcdException? WatchFailure { get; private set; }

    public IEnumerable<EtcdKeyValue> All => _keys.Values;

    public EtcdKeyValue? Find(EtcdKey key) => _keys.GetValueOrDefault(key);

    /// <summary>The keys with a prefix and a lease, oldest first.</summary>
    public EtcdKeyValue[] Leased(EtcdKey prefix) =>
        [.. All.Where(key => key.Key.StartsWith(prefix) && !key.Lease.IsNone).OrderBy(static key => key.CreateRevision)];

    /// <summary>Notes a write that changed one of the keys.</summary>
    public void Expect(long revision) => _written = revision;

    /// <summary>Notes that a condition failed which held in the copy at this revision.</summary>
    public void ExpectChangeSince(long revision) => _conditionFailedAt = revision;

    /// <summary>
    /// Reads the keys again if an expected change has not arrived within <paramref name="patience"/>. A lagging member or proxy can
    /// keep a watch silent.
    /// </summary>
    /// <returns>Whether a new read was started.</returns>
    public bool RereadIfStalled(TimeSpan patience, TimeProvider time)
    {
        bool isWaiting = _reread is not null && (IsBehind || _conditionFailedAt == _revision);
        _stall = !isWaiting ? null : _stall?.Revision == _revision ? _stall : (_revision, time.GetTimestamp());
        if (_stall is not { } stall || time.GetElapsedTime(stall.Since) < patience)
            return false;
        _ = _reread!.CancelAsync();
        (_reread, _stall, _conditionFailedAt) = (null, null, 0);
        return true;
    }

    /// <summary>Follows the keys until cancelled, or until a read is refused. An outage does not end it: the session's TTL decides that.</summary>
    public async Task FollowAsync(IEtcdClient client, EtcdRange range, Func<CancellationToken, Task> pause, CancellationToken cancellation)
    {
        while (true)
        {
            using var reread = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            try
            {
                await FollowOnceAsync(client, range, reread).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
            {
                // Stalled: read again.
            }
            catch (EtcdException e) when (e is EtcdCompactedException or EtcdClusterChangedException)
            {
                // Compacted or restored: read again.
            }
            catch (EtcdException e) when (e.IsTransient)
            {
                lock (gate)
                    (Failure, WatchFailure) = _reread is null ? (e, WatchFailure) : (Failure, e);
                await pause(cancellation).ConfigureAwait(false);
            }
            finally
            {
                lock (gate)
                    _reread = null;
            }
        }
    }

    private async Task FollowOnceAsync(IEtcdClient client, EtcdRange range, CancellationTokenSource reread)
    {
        long writtenBefore;
        lock (gate)
            writtenBefore = _written;
        Dictionary<EtcdKey, EtcdKeyValue> keys = [];
        int connections = 0;
        await foreach (EtcdWatchBatch batch in client.Watch.GetThenWatchAsync(range, Changes, reread.Token).ConfigureAwait(false))
        {
            // Read again after a reconnect: a resumed watch cannot detect a restored cluster that has the same ID and has passed the old
            // revision.
            if (batch.Kind == EtcdWatchBatchKind.Created && ++connections > 1)
                return;
            lock (gate)
            {
                Apply(batch, keys);
                if (batch.EndsSnapshot)
                    (_reread, WatchIdentity) = (reread, new());
                else if (batch.Kind != EtcdWatchBatchKind.Snapshot)
                    WatchFailure = null;
                // The read includes all earlier writes, even if a restore has rewound the revision.
                if (batch.EndsSnapshot && _written == writtenBefore)
                    _written = 0;
                if (batch.EndsSnapshot || batch.Kind == EtcdWatchBatchKind.Events)
                {
                    (_keys, _revision, Failure) = (keys, batch.Revision, null);
                    changed(this);
                }
            }
        }

        throw new ObjectDisposedException(nameof(IEtcdClient));
    }

    private static void Apply(EtcdWatchBatch batch, Dictionary<EtcdKey, EtcdKeyValue> keys)
    {
        if (batch.StartsSnapshot)
            keys.Clear();
        foreach (EtcdWatchEvent change in batch.Events)
        {
            if (change.Type == EtcdEventType.Put)
                keys[change.Key] = change.KeyValue;
            else
                keys.Remove(change.Key);
        }
    }
}
