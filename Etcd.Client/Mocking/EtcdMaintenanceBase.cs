namespace Etcd.Client;

/// <summary>
/// An abstract class that implements <see cref="IEtcdMaintenance"/>, for mocking with NSubstitute. With Castle.Core 5.2,
/// NSubstitute cannot stub default interface methods.
/// </summary>
public abstract class EtcdMaintenanceBase : IEtcdMaintenance
{
    /// <inheritdoc/>
    public abstract ValueTask<EtcdMemberStatus> GetStatusAsync(
        string endpoint, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask DefragmentAsync(string endpoint, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdHashKv> GetHashKvAsync(
        string endpoint, long revision = 0, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<uint> GetHashAsync(string endpoint, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdSnapshotStream> SnapshotAsync(
        string? endpoint = null, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<EtcdPreparedRestore> PrepareRestoreAsync(
        Stream snapshot, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<IReadOnlyList<EtcdAlarm>> ListAlarmsAsync(
        EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask RaiseAlarmAsync(EtcdAlarm alarm, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<IReadOnlyList<EtcdAlarm>> DisarmAlarmAsync(
        EtcdAlarm alarm, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask MoveLeaderAsync(ulong memberId, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc/>
    public abstract ValueTask<string> DowngradeAsync(
        EtcdDowngradeAction action, string version = "", EtcdCallOptions? options = null, CancellationToken cancellationToken = default);
}
