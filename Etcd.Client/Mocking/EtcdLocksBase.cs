using System.ComponentModel;

namespace Etcd.Client;

/// <summary>
/// <see cref="IEtcdLocks"/> as a class, for NSubstitute: with Castle.Core 5.2, it cannot stub an interface's methods that have a default.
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
