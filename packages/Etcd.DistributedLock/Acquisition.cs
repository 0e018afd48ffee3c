using Etcd.Client;
using Etcd.Protocol.Errors;
using Medallion.Threading;

namespace Etcd.DistributedLock;

/// <summary>
/// The library's four acquire methods (sync or async, throwing or not), built on one function that returns null after a timeout.
/// </summary>
/// <param name="what">What is acquired, for error messages.</param>
/// <param name="take">Acquires it.</param>
internal sealed class Acquisition(string what, Func<TimeSpan, CancellationToken, ValueTask<EtcdLock?>> take)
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

    private async ValueTask<IDistributedSynchronizationHandle?> TakeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        try
        {
            return await take(timeout, cancellation).ConfigureAwait(false) is { } held ? new EtcdDistributedSynchronizationHandle(held) : null;
        }
        catch (EtcdAuthException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            throw new EtcdAuthException(
                $"{e.Message}. If the user's grant is \"[service]/\", the provider needs the same prefix: AddEtcdDistributedLock(prefix: \"[service]/\").", e);
        }
    }

    private async ValueTask<IDistributedSynchronizationHandle> RequireAsync(ValueTask<IDistributedSynchronizationHandle?> trying) =>
        await trying.ConfigureAwait(false) ?? throw new TimeoutException($"Timed out waiting for the {what}.");
}
