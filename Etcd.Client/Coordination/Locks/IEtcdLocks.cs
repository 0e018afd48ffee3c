namespace Etcd.Client;

/// <summary>
/// Cluster-wide locks by name. All locks of one instance share a session, which is opened for the first lock. If it is lost in
/// an outage, the next lock gets a new one. Safe for concurrent use.
/// </summary>
/// <remarks>
/// Waiting survives outages: the methods throw only for permanent failures, such as a missing permission, or if their timeout
/// passes in an outage. Null always means that somebody else was ahead. When a session expires, the
/// <see cref="EtcdLock.LostToken"/> of each of its locks fires before another process can take the lock. No lock is reentrant: a
/// second caller waits, even in the same process.
/// </remarks>
/// <example>
/// <code>
/// await using var locks = new EtcdLocks(client);   // or IEtcdLocks from dependency injection
/// await using EtcdLock held = await locks.AcquireAsync("Orders/report", stopping);
/// await WriteReportAsync(held.LostToken);
/// </code>
/// </example>
public interface IEtcdLocks
{
    /// <summary>Waits for a lock and takes it; first come, first served.</summary>
    /// <param name="name">
    /// The lock's name. Its keys are below <c>locks/</c>, so "report" is the same lock as <c>etcdctl lock locks/report</c> and an
    /// <see cref="EtcdMutex"/> named "locks/report". In all names, <c>[service]</c> stands for <see cref="EtcdLocksOptions.ServiceName"/>.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait, and leaves the queue.</param>
    /// <returns>The lock. Dispose of it to release it.</returns>
    /// <exception cref="ArgumentException">The name is null or empty.</exception>
    /// <exception cref="EtcdException">A request failed permanently, for example because a permission is missing.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    ValueTask<EtcdLock> AcquireAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Takes a lock if that is possible within the timeout.</summary>
    /// <param name="name">The lock's name.</param>
    /// <param name="timeout">How long to wait for a holder. Requests may take two seconds longer. The default is to ask once.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock; null if another holder kept it.</returns>
    /// <exception cref="ArgumentException">The name is null or empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The timeout is negative and not infinite.</exception>
    /// <exception cref="EtcdUnavailableException">The timeout passed in an outage, so it is unknown whether anybody else is ahead.</exception>
    /// <exception cref="EtcdException">A request failed permanently. With a zero timeout, transient failures are thrown too.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    ValueTask<EtcdLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Takes a lock that many readers or one writer can hold, for reading. Waits for the writers that came before.</summary>
    /// <param name="name">The lock's name. It is unrelated to a lock of the same name from <see cref="AcquireAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock. Dispose of it to release it.</returns>
    /// <inheritdoc cref="AcquireAsync" path="/exception"/>
    ValueTask<EtcdLock> AcquireReadAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Takes a read lock, like <see cref="AcquireReadAsync"/>, if that is possible within the timeout.</summary>
    /// <param name="name">The lock's name.</param>
    /// <param name="timeout">How long to wait for a holder. Requests may take two seconds longer. The default is to ask once.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock; null if another holder kept it.</returns>
    /// <inheritdoc cref="TryAcquireAsync" path="/exception"/>
    ValueTask<EtcdLock?> TryAcquireReadAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Takes a lock that many readers or one writer can hold, for writing. Waits for all readers and writers that came before.</summary>
    /// <param name="name">The lock's name, as for <see cref="AcquireReadAsync"/>.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock. Dispose of it to release it.</returns>
    /// <inheritdoc cref="AcquireAsync" path="/exception"/>
    ValueTask<EtcdLock> AcquireWriteAsync(string name, CancellationToken cancellationToken = default);

    /// <summary>Takes a write lock, like <see cref="AcquireWriteAsync"/>, if that is possible within the timeout.</summary>
    /// <param name="name">The lock's name, as for <see cref="AcquireReadAsync"/>.</param>
    /// <param name="timeout">How long to wait for a holder. Requests may take two seconds longer. The default is to ask once.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock; null if another holder kept it.</returns>
    /// <inheritdoc cref="TryAcquireAsync" path="/exception"/>
    ValueTask<EtcdLock?> TryAcquireWriteAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <summary>Takes one of the slots of a semaphore; first come, first served.</summary>
    /// <param name="name">The semaphore's name.</param>
    /// <param name="places">How many can hold a slot at a time. All users of the semaphore must pass the same number.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The slot. Dispose of it to release it.</returns>
    /// <exception cref="ArgumentException">The name is null or empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">There is less than one slot.</exception>
    /// <exception cref="EtcdException">A request failed permanently, for example because a permission is missing.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    ValueTask<EtcdLock> AcquireSemaphoreAsync(string name, int places, CancellationToken cancellationToken = default);

    /// <summary>Takes a slot of a semaphore if one becomes free within the timeout.</summary>
    /// <param name="name">The semaphore's name.</param>
    /// <param name="places">How many can hold a slot at a time. All users of the semaphore must pass the same number.</param>
    /// <param name="timeout">How long to wait for a holder. Requests may take two seconds longer. The default is to ask once.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The slot; null if all stayed taken.</returns>
    /// <exception cref="ArgumentException">The name is null or empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">There is less than one slot, or the timeout is negative and not infinite.</exception>
    /// <exception cref="EtcdUnavailableException">The timeout passed in an outage, so it is unknown whether anybody else is ahead.</exception>
    /// <exception cref="EtcdException">A request failed permanently. With a zero timeout, transient failures are thrown too.</exception>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    ValueTask<EtcdLock?> TryAcquireSemaphoreAsync(
        string name, int places, TimeSpan timeout = default, CancellationToken cancellationToken = default);
}
