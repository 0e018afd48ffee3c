namespace Etcd.Client;

/// <summary>
/// An abstract class that implements <see cref="IEtcdKv"/>, for mocking with NSubstitute. With Castle.Core 5.2, NSubstitute
/// cannot stub default interface methods.
/// </summary>
public abstract class EtcdKvBase : IEtcdKv
{
    /// <inheritdoc/>
    public abstract ValueTask<EtcdKeyValue?> GetAsync(EtcdKey key, EtcdGetOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdRangeResult> GetRangeAsync(
        EtcdRange range, EtcdRangeOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract IAsyncEnumerable<EtcdPage> ListPagesAsync(
        EtcdRange range, EtcdListOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<long> CountAsync(EtcdRange range, EtcdGetOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdPutResult> PutAsync(
        EtcdKey key, EtcdValue value, EtcdPutOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdDeleteResult> DeleteAsync(
        EtcdRange range, EtcdDeleteOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdTxnResult> CommitAsync(
        EtcdTxn transaction, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdHeader> CompactAsync(
        long revision, EtcdCompactOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<long> FindRevisionAsync(
        EtcdPointInTime at, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);
}
