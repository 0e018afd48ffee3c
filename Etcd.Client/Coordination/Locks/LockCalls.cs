using System.Diagnostics;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>Runs an attempt to take a lock of any kind: applies its timeout, measures it, and reports an outage.</summary>
internal static class LockCalls
{
    /// <summary>Takes a lock in a session.</summary>
    /// <returns>The lock; null only if another holder or waiter is known to be ahead.</returns>
    public delegate ValueTask<EtcdLock?> Take(LockTimeout timeout, CancellationToken cancellation);

    /// <exception cref="EtcdSessionLostException">The session is lost.</exception>
    public static ValueTask<EtcdLock?> TakeAsync(EtcdSession session, Take take, TimeSpan timeout, CancellationToken cancellation) =>
        RunAsync(session.Connection, limit => TakeAsync(session, take, limit), timeout, cancellation);

    /// <exception cref="EtcdSessionLostException">The session is lost.</exception>
    public static ValueTask<EtcdLock?> TakeAsync(EtcdSession session, Take take, LockTimeout limit) =>
        SessionCalls.RunAsync(session, token => take(limit, token), limit.Token);

    /// <summary>
    /// Waits for this client's earlier requests, such as a release that is being retried. If the lock attempt has a zero timeout,
    /// the wait is limited to the timeout of one call.
    /// </summary>
    public static async ValueTask<T> AfterEarlierRequestsAsync<T>(
        EtcdSession session, LockTimeout limit, Func<CancellationToken, ValueTask<T>> wait, CancellationToken cancellation)
    {
        if (!limit.IsZero)
            return await wait(cancellation).ConfigureAwait(false);

        using var call = new CancellationTokenSource(session.Connection.Options.Timeout.ForTimer(), session.Time.ForDeadlines);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, call.Token);
        try
        {
            return await wait(ending.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw ErrorMapper.Overdue("An earlier request of this client for the same lock has had no response within the timeout.");
        }
    }

    /// <returns>The lock. Null if somebody else had it.</returns>
    /// <exception cref="EtcdUnavailableException">The timeout passed, and it is unknown whether the lock is free.</exception>
    public static async ValueTask<EtcdLock?> RunAsync(
        EtcdConnection? connection, Func<LockTimeout, ValueTask<EtcdLock?>> take, TimeSpan timeout, CancellationToken cancellation)
    {
        if (timeout < TimeSpan.Zero && timeout != Timeout.InfiniteTimeSpan)
            throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "The timeout must not be negative, unless it is infinite.");
        cancellation.ThrowIfCancellationRequested();

        using var limit = new LockTimeout(timeout, connection?.Time ?? TimeProvider.System, cancellation);
        long started = Stopwatch.GetTimestamp();
        EtcdLock? taken = null;
        EtcdException outage;
        Telemetry.LocksAwaitedChanged(1);
        try
        {
            return taken = await take(limit).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (cancellation.IsCancellationRequested)
        {
            throw new OperationCanceledException(e.Message, e, cancellation);
        }
        catch (OperationCanceledException) when (limit.Overdue.IsCancellationRequested)
        {
            outage = limit.LastFailure ?? connection?.Contact.Outage
                ?? ErrorMapper.Overdue("The request had no response two seconds after that timeout, so it is unknown whether the lock is free.");
        }
        catch (EtcdException e) when (e.IsTransient && !limit.IsZero && limit.Elapsed.IsCancellationRequested)
        {
            outage = e;
        }
        finally
        {
            Telemetry.LocksAwaitedChanged(-1);
            Telemetry.LockAwaited(started, isTaken: taken is not null);
        }

        string message = $"The lock was not acquired within {timeout}: {outage.Message}";
        throw new EtcdUnavailableException(Failure.Of(outage) with { Code = StatusCode.Unavailable, Message = message, OutcomeUnknown = false });
    }
}
