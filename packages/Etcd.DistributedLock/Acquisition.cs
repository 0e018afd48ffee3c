using System.Diagnostics;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Medallion.Threading;

namespace Etcd.DistributedLock;

/// <summary>The four ways to acquire something, all built on one that returns null after a timeout.</summary>
/// <param name="what">What is acquired, for error messages.</param>
/// <param name="name">Its name.</param>
/// <param name="take">Acquires it under one name.</param>
internal sealed class Acquisition(string what, LockName name, Func<string, TimeSpan, CancellationToken, ValueTask<EtcdLock?>> take)
{
    // The library's synchronous methods block. Nothing below them returns to the caller's synchronization context.
    public IDistributedSynchronizationHandle? Try(TimeSpan timeout, CancellationToken cancellation) =>
        Blocking.Wait(TryAsync(timeout, cancellation).AsTask());

    public IDistributedSynchronizationHandle Run(TimeSpan? timeout, CancellationToken cancellation) =>
        Blocking.Wait(RunAsync(timeout, cancellation).AsTask());

    public ValueTask<IDistributedSynchronizationHandle?> TryAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        // The library's limits: a valid timeout of Task.Wait.
        if (timeout != Timeout.InfiniteTimeSpan && (timeout < TimeSpan.Zero || timeout.TotalMilliseconds > int.MaxValue))
            throw new ArgumentOutOfRangeException(nameof(timeout), timeout, $"The timeout must be infinite, or from 0 to {int.MaxValue} ms.");
        return TakeAsync(timeout, cancellation);
    }

    public ValueTask<IDistributedSynchronizationHandle> RunAsync(TimeSpan? timeout, CancellationToken cancellation) =>
        RequireAsync(TryAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellation));

    private static TimeSpan Remaining(TimeSpan timeout, long started) =>
        timeout <= TimeSpan.Zero ? timeout : TimeSpan.FromTicks(Math.Max(1, (timeout - Stopwatch.GetElapsedTime(started)).Ticks));

    // It takes each name that its user may use, in a fixed order. So an instance with all permissions excludes both an earlier release,
    // which knows only the first name, and an instance that may use only the second.
    private async ValueTask<IDistributedSynchronizationHandle?> TakeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        long started = Stopwatch.GetTimestamp();
        EtcdLock? first;
        try
        {
            first = await take(name.Text, timeout, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied && name.InService is not null)
        {
            EtcdLock? only = await take(name.InService, Remaining(timeout, started), cancellation).ConfigureAwait(false);
            return only is null ? null : new EtcdDistributedSynchronizationHandle(only, null);
        }

        return first is null ? null
            : name.InService is null ? new EtcdDistributedSynchronizationHandle(first, null)
            : await TakeSecondAsync(first, name.InService, Remaining(timeout, started), cancellation).ConfigureAwait(false);
    }

    private async ValueTask<IDistributedSynchronizationHandle?> TakeSecondAsync(
        EtcdLock first, string second, TimeSpan timeout, CancellationToken cancellation)
    {
        EtcdDistributedSynchronizationHandle? handle = null;
        try
        {
            return handle = await take(second, timeout, cancellation).ConfigureAwait(false) is { } held ? new(first, held) : null;
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            return handle = new(first, null);
        }
        finally
        {
            if (handle is null)
                await first.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async ValueTask<IDistributedSynchronizationHandle> RequireAsync(ValueTask<IDistributedSynchronizationHandle?> trying) =>
        await trying.ConfigureAwait(false) ?? throw new TimeoutException($"Timed out waiting for the {what}.");
}
