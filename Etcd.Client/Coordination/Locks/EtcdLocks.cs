using System.ComponentModel;
using Grpc.Core;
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
/// await using EtcdLock held = await locks.AcquireAsync("report");
/// </code>
/// </example>
public sealed class EtcdLocks : IEtcdLocks, IAsyncDisposable
{
    private readonly SharedSession _sessions;
    private readonly EtcdRetryOptions _retry;
    private readonly TimeProvider _time;
    private readonly IEtcdClient _client;
    private readonly ILogger _log;
    private readonly bool _throwsIfUnavailable;
    private readonly string? _serviceName;
    private bool _hasLoggedPlaceholder;

    /// <summary>Creates the locks of a client. Sends no request.</summary>
    /// <param name="client">The client, whose namespace the locks are in. It is not disposed of with the locks.</param>
    /// <param name="options">The options; null for the defaults.</param>
    public EtcdLocks(IEtcdClient client, EtcdLocksOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        TimeSpan timeToLive = (options ?? new EtcdLocksOptions()).TimeToLive;
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero, nameof(options));
        // A client that was written by others, such as a fake, has no connection of ours.
        EtcdConnection? connection = (client.Leases as LeaseClient)?.Connection;
        _retry = connection?.Options.Retry ?? new EtcdRetryOptions();
        _time = connection?.Time ?? TimeProvider.System;
        _client = client;
        _log = connection?.Log ?? NullLogger.Instance;
        _throwsIfUnavailable = options?.ThrowIfUnavailable ?? false;
        _serviceName = options?.ServiceName;
        _sessions = new SharedSession(client.Leases, timeToLive);
    }

    private delegate ValueTask<EtcdLock?> Take(EtcdSession session, TimeSpan timeout, CancellationToken cancellation);

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "locks/" + Expand(name);
        return TakeAsync(key, (session, wait, token) => new EtcdMutex(session, key).TryLockAsync(wait, token), timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireReadAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireReadAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireReadAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "rwlocks/" + OneLevel(name);
        return TakeAsync(key, (session, wait, token) => new EtcdReadWriteLock(session, key).TryReadLockAsync(wait, token), timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<EtcdLock> AcquireWriteAsync(string name, CancellationToken cancellationToken = default) =>
        (await TryAcquireWriteAsync(name, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireWriteAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "rwlocks/" + OneLevel(name);
        return TakeAsync(key, (session, wait, token) => new EtcdReadWriteLock(session, key).TryWriteLockAsync(wait, token), timeout, cancellationToken);
    }

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public async ValueTask<EtcdLock> AcquirePlaceAsync(string name, int places, CancellationToken cancellationToken = default) =>
        (await TryAcquirePlaceAsync(name, places, Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ValueTask<EtcdLock?> TryAcquirePlaceAsync(
        string name, int places, TimeSpan timeout = default, CancellationToken cancellationToken = default)
    {
        EtcdKey key = "semaphores/" + OneLevel(name);
        ArgumentOutOfRangeException.ThrowIfLessThan(places, 1);
        return TakeAsync(key, (session, wait, token) => new EtcdSemaphore(session, key, places).TryAcquireAsync(wait, token), timeout, cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<EtcdLock> AcquireSemaphoreAsync(string name, int places, CancellationToken cancellationToken = default) =>
        AcquirePlaceAsync(name, places, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<EtcdLock?> TryAcquireSemaphoreAsync(
        string name, int places, TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        TryAcquirePlaceAsync(name, places, timeout, cancellationToken);

    /// <summary>Releases all locks and ends the session. Never throws: if the cluster cannot be reached, the locks expire.</summary>
    public ValueTask DisposeAsync() => _sessions.DisposeAsync();

    private string Expand(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        // Once, not per name: names may contain ids.
        if (!_hasLoggedPlaceholder && WorkNames.HasPlaceholder(name) && !Interlocked.Exchange(ref _hasLoggedPlaceholder, true))
        {
            if (string.IsNullOrEmpty(_serviceName))
                ClientLog.NoServiceName(_log);
            else
                ClientLog.LockNamesExpanded(_log, _serviceName);
        }

        return WorkNames.Expand(name, _serviceName);
    }

    // These locks count all keys below their name, so names must not contain each other.
    private string OneLevel(string name) => WorkNames.Escape(Expand(name));

    private ValueTask<EtcdLock?> TakeAsync(EtcdKey key, Take take, TimeSpan timeout, CancellationToken cancellation) =>
        LockCalls.MeasureAsync(() => TakeInAnySessionAsync(key, take, timeout, cancellation));

    private async ValueTask<EtcdLock?> TakeInAnySessionAsync(EtcdKey key, Take take, TimeSpan timeout, CancellationToken cancellation)
    {
        if (timeout < TimeSpan.Zero && timeout != Timeout.InfiniteTimeSpan)
            throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "The timeout must not be negative, unless it is infinite.");
        cancellation.ThrowIfCancellationRequested();
        bool asksOnce = timeout == TimeSpan.Zero;
        TimeSpan wait = asksOnce ? TimeSpan.Zero : Timeout.InfiniteTimeSpan;
        using var limit = new CancellationTokenSource(asksOnce ? Timeout.InfiniteTimeSpan : timeout, _time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, limit.Token);
        var backoff = new Backoff(_retry, _time);
        EtcdException? outage = null;
        string? limitLogged = null;
        try
        {
            while (true)
            {
                try
                {
                    EtcdSession session = await _sessions.GetAsync(ending.Token).ConfigureAwait(false);
                    EtcdLock? held = await TakeAsync(take, session, wait, ending.Token).ConfigureAwait(false);
                    if (held is not { IsLost: true })
                        return held;
                    // The process was suspended, or the answer took too long.
                    await held.DisposeAsync().ConfigureAwait(false);
                }
                catch (EtcdSessionLostException)
                {
                    // The next session takes a new place in the line.
                }
                catch (EtcdException e) when (e.IsTransient && !asksOnce)
                {
                    if (e.Limit is { } refusedBy && refusedBy != limitLogged)
                        ClientLog.LockRefused(_log, limitLogged = refusedBy, e.Message);
                    outage = e;
                    await backoff.WaitAsync(ending.Token).ConfigureAwait(false);
                    outage = null;
                }
            }
        }
        catch (OperationCanceledException e) when (ending.IsCancellationRequested)
        {
            if (cancellation.IsCancellationRequested)
                throw new OperationCanceledException(e.Message, e, cancellation);
        }

        outage ??= await LockCalls.FindOutageAsync(_client, key.Append("/"), cancellation).ConfigureAwait(false);
        if (outage is null)
            return null;
        if (_throwsIfUnavailable)
            throw ErrorMapper.Make(Failure.Of(outage) with { Code = StatusCode.Unavailable, Message = $"The lock was not acquired within {timeout}: {outage.Message}" });
        ClientLog.LockUnavailable(_log, timeout, outage.Message);
        return null;
    }

    private async ValueTask<EtcdLock?> TakeAsync(Take take, EtcdSession session, TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await take(session, timeout, cancellation).ConfigureAwait(false);
        }
        catch (EtcdSessionLostException) when (!session.IsLost)
        {
            await _sessions.CheckAsync(session, cancellation).ConfigureAwait(false);
            throw;
        }
    }
}
