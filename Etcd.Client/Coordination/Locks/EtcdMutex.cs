using System.Globalization;

namespace Etcd.Client;

/// <summary>
/// A cluster-wide mutex; first come, first served. It also excludes callers with the same session, and holders of the same name from
/// concurrency.Mutex of etcd's Go client and <c>etcdctl lock</c>. Safe for concurrent use.
/// <para>Prefer <see cref="IEtcdLocks.AcquireAsync"/>, unless you need your own session or key layout.</para>
/// </summary>
/// <remarks>
/// The holder's key is <c>name/</c> followed by the lease id in hexadecimal. The lock lasts as long as its session, which renews its lease. After an
/// outage that outlasts the session, a new session and a new mutex are needed; <see cref="IEtcdLocks"/> looks after that.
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
    private readonly Line _line;

    /// <summary>Creates a handle to a lock. Sends no request.</summary>
    /// <param name="session">The session that holds the lock. When it ends, the lock is released.</param>
    /// <param name="name">The lock's name, in the namespace of the session's client.</param>
    public EtcdMutex(EtcdSession session, EtcdKey name)
    {
        ArgumentNullException.ThrowIfNull(session);
        _session = session;
        _key = KeyOf(session, name);
        _line = new Line(session.Client, name.Append("/"), isFlat: true);
    }

    /// <summary>Waits for the lock and takes it.</summary>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public async ValueTask<EtcdLock> LockAsync(CancellationToken cancellationToken = default) =>
        (await TryLockAsync(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes the lock if it becomes free within the timeout.</summary>
    /// <param name="timeout">How long to wait. The default is not to wait.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The lock; null if another holder kept it.</returns>
    /// <exception cref="EtcdSessionLostException">The session was lost before the lock was taken.</exception>
    public ValueTask<EtcdLock?> TryLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        LockCalls.TakeAsync(_session, _key, timeout, timeout == TimeSpan.Zero ? TakeAsync : WaitAsync, cancellationToken);

    internal static EtcdKey KeyOf(EtcdSession session, EtcdKey name) =>
        name.Append("/" + session.LeaseId.Value.ToString("x", CultureInfo.InvariantCulture));

    private async ValueTask<EtcdLock?> WaitAsync(CancellationToken cancellation)
    {
        var own = new LineKey(_session, _key, await _session.EnterAsync(_key, cancellation).ConfigureAwait(false));
        try
        {
            LineLook look = await own.CreateAsync(EtcdCompare.NotExists(_key), _session.DescribeHolder(), _line.Count(), cancellation).ConfigureAwait(false);
            if (!_line.IsShort(look.Others, _key))
                await own.WaitAsync(_line, cancellation).ConfigureAwait(false);
            return new EtcdLock(own, _line);
        }
        catch
        {
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    // Create the key only if no one is waiting, so that a try never delays others.
    private async ValueTask<EtcdLock?> TakeAsync(CancellationToken cancellation)
    {
        if (_session.TryEnter(_key) is not { } hold)
            return null;
        var own = new LineKey(_session, _key, hold);
        try
        {
            EtcdCompare nobody = EtcdCompare.CreateRevision(_line.Range).EqualTo(0);
            LineLook look = await own.CreateAsync(nobody, _session.DescribeHolder(), _line.Look(), cancellation).ConfigureAwait(false);
            if (own.Revision != 0 && _line.IsFront(look.Others, own.Revision))
                return new EtcdLock(own, _line);
            if (look.Others.Items is [{ } first] && !_line.Contains(first.Key) && await TryJoinAsync(own, cancellation).ConfigureAwait(false))
                return new EtcdLock(own, _line);
        }
        catch
        {
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        await own.DisposeAsync().ConfigureAwait(false);
        return null;
    }

    // A condition cannot leave out the keys of locks with longer names, so join the line and see who is before.
    private async ValueTask<bool> TryJoinAsync(LineKey own, CancellationToken cancellation)
    {
        await own.CreateAsync(EtcdCompare.NotExists(_key), _session.DescribeHolder(), _line.Count(), cancellation).ConfigureAwait(false);
        if (!await _line.IsFrontAsync(own.Revision, cancellation).ConfigureAwait(false))
            return false;
        await own.RequireAsync(cancellation).ConfigureAwait(false);
        return true;
    }
}
