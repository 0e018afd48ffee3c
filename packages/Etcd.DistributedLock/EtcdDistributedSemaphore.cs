using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

internal sealed class EtcdDistributedSemaphore(string name, int maxCount, IEtcdLocks locks) : IDistributedSemaphore
{
    private readonly Acquisition _slot = new(
        "semaphore", (timeout, cancellation) => locks.TryAcquireSemaphoreAsync(name, maxCount, timeout, cancellation));

    public string Name => name;

    public int MaxCount => maxCount;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        _slot.Try(timeout, cancellationToken);

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _slot.Run(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _slot.TryAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _slot.RunAsync(timeout, cancellationToken);
}
