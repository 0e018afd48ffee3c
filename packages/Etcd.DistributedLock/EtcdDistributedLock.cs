using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

internal sealed class EtcdDistributedLock(string name, IEtcdLocks locks) : IDistributedLock
{
    private readonly Acquisition _lock = new("lock", (timeout, cancellation) => locks.TryAcquireAsync(name, timeout, cancellation));

    public string Name => name;

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        _lock.Try(timeout, cancellationToken);

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _lock.Run(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _lock.TryAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _lock.RunAsync(timeout, cancellationToken);
}
