using Etcd.Client;
using Medallion.Threading;

namespace Etcd.DistributedLock;

/// <summary>
/// The handle that this package's acquire methods return. Cast to it to get the fencing revision. A handle that is dropped without
/// disposal releases its lock when it is garbage-collected.
/// </summary>
/// <example>
/// <code>
/// await using IDistributedSynchronizationHandle handle = await provider.AcquireLockAsync("report");
/// long fence = ((EtcdDistributedSynchronizationHandle)handle).FencingRevision;
/// </code>
/// </example>
public sealed class EtcdDistributedSynchronizationHandle : IDistributedSynchronizationHandle
{
    private readonly EtcdLock _held;
    private volatile bool _isDisposed;

    internal EtcdDistributedSynchronizationHandle(EtcdLock held) => _held = held;

    /// <summary>Releases a lock whose handle was dropped.</summary>
    ~EtcdDistributedSynchronizationHandle()
    {
        // A request must not run on the finalizer's thread.
        EtcdLock held = _held;
        ThreadPool.UnsafeQueueUserWorkItem(static held => _ = held.DisposeAsync().AsTask(), held, preferLocal: false);
    }

    /// <summary>Fires when the lock is lost; see <see cref="EtcdLock.LostToken"/>. A release does not trigger it.</summary>
    /// <exception cref="ObjectDisposedException">The lock was released.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _held.LostToken;
        }
    }

    /// <summary>A fencing token: every later holder has a higher one.</summary>
    public long FencingRevision => _held.FencingRevision;

    /// <summary>A condition for etcd transactions that holds while the lock is held.</summary>
    public EtcdCompare StillHeld => _held.StillHeld;

    /// <summary>Releases the lock. Never throws: if the cluster cannot be reached, the release follows later.</summary>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        Blocking.Wait(DisposeAsync().AsTask());
    }

    /// <inheritdoc cref="Dispose"/>
    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        _isDisposed = true;
        return _held.DisposeAsync();
    }
}
