using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

internal sealed class EtcdDistributedSemaphore(LockName name, int maxCount, IEtcdLocks locks) : IDistributedSemaphore
{
    private readonly Acquisition _place = new(
        "semaphore", name, (text, timeout, cancellation) => locks.TryAcquirePlaceAsync(text, maxCount, timeout, cancellation));

    public string Name => name.Text;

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
