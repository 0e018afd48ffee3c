using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

internal sealed class EtcdDistributedSemaphore(string name, int maxCount, IEtcdLocks locks) : IDistributedSemaphore
{
    private readonly Acquisition _place = new(
        "semaphore", (timeout, cancellation) => locks.TryAcquirePlaceAsync(name, maxCount, timeout, cancellation));

    public string Name => name;

    public int MaxCount => maxCount;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        _place.Try(timeout, cancellationToken);

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _place.Run(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _place.TryAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _place.RunAsync(timeout, cancellationToken);
}
