using System.ComponentModel;

namespace Etcd.Client;

/// <summary>
/// An abstract class that implements <see cref="IEtcdLocks"/>, for mocking with NSubstitute. With Castle.Core 5.2, NSubstitute
/// cannot stub default interface methods.
/// </summary>
public abstract class EtcdLocksBase : IEtcdLocks
{
    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock> AcquireAsync(string name, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock?> TryAcquireAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock> AcquireReadAsync(string name, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock?> TryAcquireReadAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock> AcquireWriteAsync(string name, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock?> TryAcquireWriteAsync(string name, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock> AcquireSemaphoreAsync(string name, int places, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdLock?> TryAcquireSemaphoreAsync(
        string name, int places, TimeSpan timeout = default, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract ValueTask<EtcdLock> AcquirePlaceAsync(string name, int places, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public abstract ValueTask<EtcdLock?> TryAcquirePlaceAsync(
        string name, int places, TimeSpan timeout = default, CancellationToken cancellationToken = default);
}
