using System.Globalization;

namespace Etcd.Client;

/// <summary>
/// A cluster-wide mutex; first come, first served. It also excludes callers with the same session, and holders of the same name from
/// concurrency.Mutex of etcd's Go client and <c>etcdctl lock</c>. Safe for concurrent use.
/// <para>Prefer <see cref="IEtcdLocks.AcquireAsync"/>, unless you need your own session or key layout.</para>
/// </summary>
/// <remarks>
/// The holder's key is <c>name/</c> followed by the lease id in hexadecimal. The lock lasts as long as its session, which
/// renews its lease. After an outage that outlasts the session, a new session and a new mutex are needed;
/// <see cref="IEtcdLocks"/> handles that.
/// </remarks>
/// <example>
/// <code>
/// await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(10));
/// var mutex = new EtcdMutex(session, "locks/report");
/// await using EtcdLock held = await mutex.LockAsync();
/// await WriteReportAsync(held.LostToken);
/// </code>
/// </example>
public sealed class EtcdMutex
{
    private readonly EtcdSession _session;
    private readonly EtcdKey _key;
    private readonly WaitQueue _waitQueue;

    /// <summary>Creates a handle to a lock. Sends no request.</summary>
    /// <param name="session">The session that holds the lock. When it ends, the lock is released.</param>
    /// <param name="name">The lock's name, in the namespace of the session's client.</param>
    public EtcdMutex(EtcdSession session, EtcdKey name)
    {
        ArgumentNullException.ThrowIfNull(session);
        _session = session;
        _key = KeyOf(session, name);
        _waitQueue = new WaitQueue(session.Client, name.Append("/"), isFlat: true);
    }

    /// <summary>
    /// Whether a release may also create the next local caller's key, which then has an alternate name. Use it only with a lease
    /// that nobody else uses: a process that shares or resumes the lease would not recognize that key as its own.
    /// </summary>
    internal bool CombinesHandoffs { get; init; }

    /// <summary>Waits for the lock and takes it.</summary>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public async ValueTask<EtcdLock> LockAsync(CancellationToken cancellationToken = default) =>
        (await TryLockAsync(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes the lock if it becomes free within the timeout.</summary>
    /// <param name="timeout">How long to wait for a holder. Requests may take two seconds longer. The default is not to wait.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock; null if another holder kept it.</returns>
    /// <exception cref="EtcdUnavailableException">The cluster was unavailable, so it is unknown whether the lock is free.</exception>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public ValueTask<EtcdLock?> TryLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockCalls.TakeAsync(_session, TakeAsync, timeout, cancellationToken);

    internal static EtcdKey KeyOf(EtcdSession session, EtcdKey name) =>
        name.Append("/" + session.LeaseId.Value.ToString("x", CultureInfo.InvariantCulture));

    /// <inheritdoc cref="LockCalls.Take"/>
    internal async ValueTask<EtcdLock?> TakeAsync(LockTimeout timeout, CancellationToken cancellation)
    {
        Successor? successor = CombinesHandoffs ? new Successor(_key, _waitQueue) : null;
        LocalLocks.Hold? hold = await LockCalls.AfterEarlierRequestsAsync(
            _session, timeout, token => _session.TryEnterAsync(_key, timeout.IsZero ? null : successor, timeout.Elapsed, token),
            cancellation).ConfigureAwait(false);
        if (hold is null)
        {
            // The other local caller may not hold the lock, but only be waiting out an outage. This read fails in that case.
            if (!timeout.IsZero)
                await _session.Client.Kv.GetAsync(_key, null, cancellation).ConfigureAwait(false);
            return null;
        }

        if (successor is { Key: { } created })
        {
            return await created.LockAsync(
                _waitQueue,
                async () => successor.IsAtFront || await created.TryWaitAsync(_waitQueue, timeout.Elapsed, cancellation).ConfigureAwait(false),
                timeout.Overdue).ConfigureAwait(false);
        }

        var own = new WaitQueueKey(_session, _key, hold) { Alternate = successor?.KeyAfter(_key) };
        return await own.LockAsync(
            _waitQueue,
            () => timeout.IsZero ? JoinIfEmptyAsync(own, hold, timeout, cancellation) : JoinAsync(own, timeout, cancellation),
            timeout.Overdue).ConfigureAwait(false);
    }

    private async ValueTask<bool> JoinAsync(WaitQueueKey own, LockTimeout timeout, CancellationToken cancellation)
    {
        CreateKeyResult look =
            await own.CreateAsync(EtcdCompare.NotExists(_key), _session.DescribeHolder(), _waitQueue.Count(), cancellation).ConfigureAwait(false);
        return _waitQueue.CountProvesFront(look.Others, _key)
            || await own.TryWaitAsync(_waitQueue, timeout.Elapsed, cancellation).ConfigureAwait(false);
    }

    // Create the key only if no one is waiting, so that a try never delays others.
    private async ValueTask<bool> JoinIfEmptyAsync(WaitQueueKey own, LocalLocks.Hold hold, LockTimeout timeout, CancellationToken cancellation)
    {
        EtcdCompare nobody = EtcdCompare.CreateRevision(_waitQueue.Range).EqualTo(0);
        CreateKeyResult look = await own.CreateAsync(nobody, _session.DescribeHolder(), _waitQueue.ReadFront(), cancellation).ConfigureAwait(false);
        if (own.Revision != 0 && _waitQueue.IsFront(look.Others, own.Revision))
            return true;
        // A condition cannot leave out the keys of locks with longer names, so join the queue and see who is ahead.
        if (look.Others.Items is [{ } first] && !_waitQueue.Contains(first.Key))
            return await JoinAsync(own, timeout, cancellation).ConfigureAwait(false);
        hold.OnRefused();
        return false;
    }
}
