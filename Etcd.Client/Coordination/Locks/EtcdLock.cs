namespace Etcd.Client;

/// <summary>A held lock. It lasts until this object is disposed of, or its key or session is lost. Safe for concurrent use.</summary>
/// <remarks>
/// Let the store enforce exclusion where it matters: add <see cref="StillHeld"/> to the transaction's conditions, or pass
/// <see cref="FencingRevision"/> to the protected resource, which must refuse any revision lower than the highest it has seen.
/// <see cref="LostToken"/> alone is not enough, because the process may be suspended when it fires.
/// </remarks>
public sealed class EtcdLock : IAsyncDisposable
{
    private readonly IHeldKey _key;
    private int _counted;

    internal EtcdLock(WaitQueueKey key, WaitQueue waitQueue)
    {
        _key = key;
        key.MonitorAsHolder(waitQueue);
        Telemetry.LocksHeldChanged(1);
        _counted = 1;
    }

    internal EtcdLock(FakeKey key) => _key = key;

    /// <summary>The key that represents the lock.</summary>
    public EtcdKey Key => _key.Key;

    /// <summary>A fencing token: the revision that created the key. It increases in the order in which the lock was requested.</summary>
    public long FencingRevision => _key.Revision;

    /// <summary>A transaction condition that holds while the lock is held.</summary>
    /// <example>
    /// <code>
    /// EtcdTxnResult result = await client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld).Then(EtcdOp.Put("total", "7")));
    /// </code>
    /// </example>
    public EtcdCompare StillHeld => _key.Exists;

    /// <summary>
    /// Fires before the session's lease can expire, and within a second after the key is deleted or replaced or the lease is revoked. In the
    /// latter cases, another client may already hold the lock. Never fires for what happens after the release.
    /// </summary>
    public CancellationToken LostToken => _key.LostToken;

    /// <summary>Whether the lock may have been lost while it was held.</summary>
    public bool IsLost => _key.IsLost;

    /// <summary>
    /// Releases the lock. Never throws: if the cluster cannot be reached, the client retries until it succeeds or the session has ended.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _counted, 0) == 1)
            Telemetry.LocksHeldChanged(-1);
        return _key.DisposeAsync();
    }
}
