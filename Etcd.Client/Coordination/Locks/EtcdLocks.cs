using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Client;

/// <summary>
/// Locks by name, for use without a container; <c>AddEtcdClient</c> registers one as <see cref="IEtcdLocks"/>. One instance is enough for a process.
/// Disposal ends its session, and with it all its locks.
/// </summary>
/// <example>
/// <code>
/// await using var client = new EtcdClient("http://localhost:2379");
/// await using var locks = new EtcdLocks(client);
/// await using EtcdLock held = await locks.AcquireAsync("Orders/report");
/// </code>
/// </example>
public sealed class EtcdLocks : IEtcdLocks, IAsyncDisposable, IDisposable
{
    private readonly SharedSession _sessions;
    private readonly EtcdRetryOptions _retry;
    private readonly TimeProvider _time;
    private readonly EtcdConnection? _connection;
    private readonly ILogger _log;
    private readonly string? _serviceName;

    /// <summary>Creates the locks of a client. Sends no request.</summary>
    /// <param name="client">The client, whose namespace the locks are in. It is not disposed of with the locks.</param>
    /// <param name="options">The options; null for the defaults.</param>
    public EtcdLocks(IEtcdClient client, EtcdLocksOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        TimeSpan timeToLive = (options ?? new EtcdLocksOptions()).TimeToLive;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero, nameof(options));
        // Other implementations of the client, such as mocks, have no EtcdConnection.
        _connection = (client.Leases as LeaseClient)?.Connection;
        _retry = _connection?.Options.Retry ?? new EtcdRetryOptions();
        _time = _connection?.Time ?? TimeProvider.System;
        _log = _connection?.Log ?? NullLogger.Instance;
        _serviceName = options?.ServiceName;
        _sessions = new SharedSession(client.Leases, timeToLive);
    }

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "locks/" + Expand(name);
        return TakeAsync(session => new EtcdMutex(session, key) { CombinesHandoffs = true }.TakeAsync, timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireReadAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireReadAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireReadAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "rwlocks/" + OneLevel(name);
        return TakeAsync(session => new EtcdReadWriteLock(session, key).Readers.TakeAsync, timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireWriteAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireWriteAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireWriteAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "rwlocks/" + OneLevel(name);
        return TakeAsync(session => new EtcdReadWriteLock(session, key).Writers.TakeAsync, timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireSemaphoreAsync(string name, int places, CancellationToken cancellationToken = default) =>
        (await TryAcquireSemaphoreAsync(name, places, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireSemaphoreAsync(
        string name, int places, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "semaphores/" + OneLevel(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(places, 1);
        return TakeAsync(session => new EtcdSemaphore(session, key, places).Slots.TakeAsync, timeout, cancellationToken);
    }

    /// <summary>Releases all locks and ends the session. Never throws: if the cluster cannot be reached, the locks expire.</summary>
    public ValueTask DisposeAsync() => _sessions.DisposeAsync();

    /// <summary>Blocks until <see cref="DisposeAsync"/> has ended, for a container that is disposed of synchronously.</summary>
    public void Dispose() => _time.Block(DisposeAsync());

    private string Expand(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        string expanded = WorkNames.Expand(name, _serviceName);
        if (expanded.Contains("[service]", StringComparison.OrdinalIgnoreCase))
            _connection?.Placeholders.Suppress();
        return expanded;
    }

    // These locks count all keys below their name, so escape slashes to keep one name from being nested in another.
    private string OneLevel(string name) => WorkNames.Escape(Expand(name));

    private ValueTask<EtcdLock?> TakeAsync(Func<EtcdSession, LockCalls.Take> lockIn, TimeSpan timeout, CancellationToken cancellation) =>
        LockCalls.RunAsync(_connection, limit => TakeInAnySessionAsync(lockIn, limit), timeout, cancellation);

    private async ValueTask<EtcdLock?> TakeInAnySessionAsync(Func<EtcdSession, LockCalls.Take> lockIn, LockTimeout timeout)
    {
        var retry = new RetryTimer(_retry, _time);
        string? limitLogged = null;
        while (true)
        {
            try
            {
                EtcdSession session = await _sessions.GetAsync(timeout.Token).ConfigureAwait(false);
                EtcdLock? held = await TakeAsync(session, lockIn(session), timeout).ConfigureAwait(false);
                if (held is not { IsLost: true })
                    return held;
                // The process was suspended, or the response took too long.
                await held.DisposeAsync().ConfigureAwait(false);
            }
            catch (EtcdSessionLostException)
            {
                // Retry with the next session, from the back of the queue.
            }
            catch (EtcdException e) when (e.IsTransient && !timeout.IsZero)
            {
                if (e.Limit is { } refusedBy && refusedBy != limitLogged)
                    ClientLog.LockRefused(_log, limitLogged = refusedBy, e.Message);
                timeout.LastFailure = e;
                await retry.WaitAsync(timeout.Token).ConfigureAwait(false);
            }
        }
    }

    private async ValueTask<EtcdLock?> TakeAsync(EtcdSession session, LockCalls.Take take, LockTimeout timeout)
    {
        try
        {
            return await LockCalls.TakeAsync(session, take, timeout).ConfigureAwait(false);
        }
        catch (EtcdSessionLostException) when (!session.IsLost)
        {
            await _sessions.CheckAsync(session, timeout.Token).ConfigureAwait(false);
            throw;
        }
    }
}
