namespace Etcd.Client;

/// <summary>
/// A cluster-wide lock for many readers or one writer. Requests are served in order, so later readers cannot starve a writer. Compatible with the
/// RWMutex recipe of etcd's Go client of the same name. Safe for concurrent use.
/// <para>Prefer <see cref="IEtcdLocks.AcquireReadAsync"/>, unless you need your own session or key layout.</para>
/// </summary>
/// <remarks>Keys are <c>name/read/</c> or <c>name/write/</c> followed by a unique name.</remarks>
/// <example>
/// <code>
/// var gate = new EtcdReadWriteLock(session, "locks/schema");
/// await using (EtcdLock reading = await gate.ReadLockAsync())
///     await UseSchemaAsync(reading.LostToken);
/// await using (EtcdLock writing = await gate.WriteLockAsync())
///     await ChangeSchemaAsync(writing.LostToken);
/// </code>
/// </example>
public sealed class EtcdReadWriteLock
{
    /// <summary>Creates a handle to a lock. Sends no request.</summary>
    /// <param name="session">The session that holds the lock. When it ends, the lock is released.</param>
    /// <param name="name">The lock's name, in the namespace of the session's client.</param>
    public EtcdReadWriteLock(EtcdSession session, EtcdKey name)
    {
        ArgumentNullException.ThrowIfNull(session);
        var writers = new WaitQueue(session.Client, name.Append("/write/"));
        var all = new WaitQueue(session.Client, name.Append("/"));
        Readers = new MultiKeyLock(session, name.Append("/read"), writers);
        Writers = new MultiKeyLock(session, name.Append("/write"), all);
    }

    internal MultiKeyLock Readers { get; }

    internal MultiKeyLock Writers { get; }

    /// <summary>Waits until all earlier writers are done, then takes the lock together with other readers.</summary>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public async ValueTask<EtcdLock> ReadLockAsync(CancellationToken cancellationToken = default) =>
        (await Readers.TakeAsync(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes the lock for reading if that is possible within the timeout. The default is not to wait.</summary>
    /// <returns>The lock; null if a writer kept it.</returns>
    /// <exception cref="EtcdUnavailableException">The cluster was unavailable, so it is unknown whether the lock is free.</exception>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public ValueTask<EtcdLock?> TryReadLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Readers.TakeAsync(timeout, cancellationToken);

    /// <summary>Waits until all earlier readers and writers are done, then takes the lock exclusively.</summary>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public async ValueTask<EtcdLock> WriteLockAsync(CancellationToken cancellationToken = default) =>
        (await Writers.TakeAsync(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes the lock for writing if that is possible within the timeout. The default is not to wait.</summary>
    /// <returns>The lock; null if another holder kept it.</returns>
    /// <exception cref="EtcdUnavailableException">The cluster was unavailable, so it is unknown whether the lock is free.</exception>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public ValueTask<EtcdLock?> TryWriteLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Writers.TakeAsync(timeout, cancellationToken);
}
