using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

internal sealed class EtcdDistributedReaderWriterLock(string name, IEtcdLocks locks) : IDistributedReaderWriterLock
{
    private readonly Acquisition _read = new("read lock", (timeout, cancellation) => locks.TryAcquireReadAsync(name, timeout, cancellation));
    private readonly Acquisition _write = new("write lock", (timeout, cancellation) => locks.TryAcquireWriteAsync(name, timeout, cancellation));

    public string Name => name;

    public IDistributedSynchronizationHandle? TryAcquireReadLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        _read.Try(timeout, cancellationToken);

    public IDistributedSynchronizationHandle AcquireReadLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _read.Run(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireReadLockAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _read.TryAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireReadLockAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _read.RunAsync(timeout, cancellationToken);

    public IDistributedSynchronizationHandle? TryAcquireWriteLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        _write.Try(timeout, cancellationToken);

    public IDistributedSynchronizationHandle AcquireWriteLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _write.Run(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireWriteLockAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _write.TryAsync(timeout, cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle> AcquireWriteLockAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        _write.RunAsync(timeout, cancellationToken);
}
