using Etcd.Server.Membership;

namespace Etcd.Server.Node;

/// <summary>
/// Downgrades of the cluster version, with etcd's checks and errors (<see cref="Etcd.Protocol.Errors.EtcdErrorException"/>). Each returns
/// the agreed version. Thread-safe.
/// </summary>
internal interface IDowngrades
{
    /// <summary>The active downgrade, as of the last applied entry; <see cref="Downgrade.None"/> if there is none.</summary>
    Downgrade Current { get; }

    /// <summary>Checks whether a downgrade could begin.</summary>
    /// <param name="version">The target version, as the client wrote it.</param>
    /// <param name="cancellation">Stops the wait.</param>
    /// <returns>
    /// Fails with WrongDowngradeVersionFormat, ClusterVersionUnavailable, InvalidDowngradeTargetVersion or DowngradeInProcess.
    /// </returns>
    Task<string> ValidateAsync(string version, CancellationToken cancellation);

    /// <summary>Starts a downgrade: the leader lowers the agreed version soon, and members of the lower version may take over.</summary>
    /// <param name="version">The target version, as the client wrote it.</param>
    /// <param name="cancellation">Stops the wait, not the downgrade.</param>
    /// <returns>Fails like <see cref="ValidateAsync"/>.</returns>
    Task<string> EnableAsync(string version, CancellationToken cancellation);

    /// <summary>Ends the active downgrade, if any; the leader raises the agreed version again if all members are above it.</summary>
    /// <param name="cancellation">Stops the wait, not the request.</param>
    Task<string> CancelAsync(CancellationToken cancellation);
}
