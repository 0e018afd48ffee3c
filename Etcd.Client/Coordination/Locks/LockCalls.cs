using System.Diagnostics;

namespace Etcd.Client;

/// <summary>Takes locks of all kinds, and measures how long that takes.</summary>
internal static class LockCalls
{
    private static readonly EtcdGetOptions Probe = new() { Timeout = TimeSpan.FromSeconds(1) };

    /// <inheritdoc cref="SessionCalls.RunAsync{T}"/>
    public static ValueTask<EtcdLock?> TakeAsync(
        EtcdSession session, EtcdKey key, TimeSpan timeout, Func<CancellationToken, ValueTask<EtcdLock?>> take, CancellationToken cancellation)
    {
        // EtcdLocks measures the caller's whole wait, which may outlast several sessions.
        return session.IsShared ? RunAsync() : MeasureAsync(RunAsync);

        async ValueTask<EtcdLock?> RunAsync()
        {
            EtcdLock? held = await SessionCalls.RunAsync(session, timeout, take, cancellation).ConfigureAwait(false);
            if (held is null && timeout != TimeSpan.Zero && await FindOutageAsync(session.Client, key, cancellation).ConfigureAwait(false) is { } outage)
                ClientLog.LockUnavailable(session.Log, timeout, outage.Message);
            return held;
        }
    }

    /// <summary>
    /// After a timeout, finds out whether the cluster is available. Waiting in line does not show that: a watch is silent in both cases.
    /// </summary>
    /// <returns>The failure of a linearizable read; null if the cluster responds.</returns>
    public static async ValueTask<EtcdException?> FindOutageAsync(IEtcdClient client, EtcdKey key, CancellationToken cancellation)
    {
        try
        {
            await client.Kv.GetAsync(key, Probe, cancellation).ConfigureAwait(false);
            return null;
        }
        catch (EtcdException e)
        {
            return e.IsTransient ? e : null;
        }
    }

    /// <summary>Counts the caller as waiting until it has the lock or gives up.</summary>
    public static async ValueTask<EtcdLock?> MeasureAsync(Func<ValueTask<EtcdLock?>> take)
    {
        long started = Stopwatch.GetTimestamp();
        EtcdLock? taken = null;
        Telemetry.LocksAwaitedChanged(1);
        try
        {
            return taken = await take().ConfigureAwait(false);
        }
        finally
        {
            Telemetry.LocksAwaitedChanged(-1);
            Telemetry.LockAwaited(started, isTaken: taken is not null);
        }
    }
}
