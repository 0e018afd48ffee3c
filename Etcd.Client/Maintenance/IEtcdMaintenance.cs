namespace Etcd.Client;

/// <summary>
/// Operations for cluster administrators. Calls that concern one member take its address, which need not be one of the client's endpoints. Safe for
/// concurrent use.
/// </summary>
/// <remarks>
/// Any call can throw <see cref="EtcdUnavailableException"/>, <see cref="EtcdTimeoutException"/> or <see cref="EtcdAuthException"/>. These
/// derive from <see cref="EtcdException"/>, whose <see cref="EtcdException.ErrorId"/> names the server's error. Cancellation throws
/// <see cref="OperationCanceledException"/>.
/// </remarks>
public interface IEtcdMaintenance
{
    /// <summary>Gets the status of one member.</summary>
    /// <param name="endpoint">The member's address.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The member's version, leader, store size, Raft indexes and problems.</returns>
    /// <exception cref="ArgumentException"><paramref name="endpoint"/> is null or empty.</exception>
    ValueTask<EtcdMemberStatus> GetStatusAsync(string endpoint, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes one member release the disk space that deleted data has left in its store. This project's server keeps serving meanwhile. etcd does
    /// not, so defragment one member at a time. Allow a long timeout.
    /// </summary>
    /// <param name="endpoint">The member's address.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException"><paramref name="endpoint"/> is null or empty.</exception>
    ValueTask DefragmentAsync(string endpoint, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Gets a hash of one member's keys at a revision, to compare members. Members with equal data return equal hashes if both the revision and the
    /// compact revision are equal.
    /// </summary>
    /// <param name="endpoint">The member's address.</param>
    /// <param name="revision">The revision; 0 (the default) for the latest.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The hash, and the revisions that it covers.</returns>
    /// <exception cref="ArgumentException"><paramref name="endpoint"/> is null or empty.</exception>
    /// <exception cref="EtcdCompactedException">The requested revision was compacted.</exception>
    /// <exception cref="EtcdException">The requested revision does not exist yet (<c>FutureRevision</c>).</exception>
    ValueTask<EtcdHashKv> GetHashKvAsync(
        string endpoint, long revision = 0, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Gets a hash of everything in one member's store.</summary>
    /// <param name="endpoint">The member's address.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The hash. To compare members, use <see cref="GetHashKvAsync"/> instead.</returns>
    /// <exception cref="ArgumentException"><paramref name="endpoint"/> is null or empty.</exception>
    ValueTask<uint> GetHashAsync(string endpoint, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Downloads a snapshot of the store, for <c>etcdutl snapshot restore</c>. The data is streamed and its hash verified at the end; a broken
    /// download is not retried. If the options set a timeout, it covers the whole download; by default there is none.
    /// </summary>
    /// <param name="endpoint">The member to ask; null (the default) for any of the client's endpoints.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call until the first bytes arrive; after that, use the token of each read.</param>
    /// <returns>The snapshot. Read it asynchronously to its end, and dispose of it.</returns>
    /// <example>
    /// <code>
    /// await using EtcdSnapshotStream snapshot = await client.Maintenance.SnapshotAsync();
    /// await using FileStream file = File.Create("backup.db");
    /// await snapshot.CopyToAsync(file);
    /// </code>
    /// </example>
    ValueTask<EtcdSnapshotStream> SnapshotAsync(
        string? endpoint = null, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Uploads a snapshot to all members of the running cluster, which verify it and load it alongside their current state. Clients
    /// notice nothing until <see cref="EtcdPreparedRestore.SwitchAsync"/> is called. All members must be up and run this project's
    /// server, and the user must be root.
    /// </summary>
    /// <param name="snapshot">
    /// The output of <see cref="SnapshotAsync"/> or <c>etcdctl snapshot save</c>: the database followed by its hash. It is read
    /// from its current position to its end.
    /// </param>
    /// <param name="options">
    /// Options for the call; null for the defaults. There is a timeout only if they set one, and it covers the whole upload.
    /// </param>
    /// <param name="cancellationToken">Cancels the call. The members then discard what they have.</param>
    /// <returns>The prepared restore. Switch to it, or dispose of it to discard it.</returns>
    /// <exception cref="ArgumentException"><paramref name="snapshot"/> is null or not readable.</exception>
    /// <exception cref="EtcdException">A member cannot accept the snapshot, or the snapshot is corrupt. Nothing has changed.</exception>
    /// <example>
    /// <code>
    /// await using FileStream backup = File.OpenRead("backup.db");
    /// await using EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(backup, cancellationToken: stopping);
    /// EtcdRestoreResult restored = await prepared.SwitchAsync(cancellationToken: stopping);
    /// </code>
    /// </example>
    ValueTask<EtcdPreparedRestore> PrepareRestoreAsync(
        Stream snapshot, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Lists all active alarms.</summary>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The alarms of all members; empty if there are none.</returns>
    ValueTask<IReadOnlyList<EtcdAlarm>> ListAlarmsAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Raises an alarm.</summary>
    /// <param name="alarm">The member and the kind of alarm. The alarm affects the whole cluster.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask RaiseAlarmAsync(EtcdAlarm alarm, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Disarms an alarm.</summary>
    /// <param name="alarm">The alarm. Member 0 matches any member, and <see cref="EtcdAlarmType.None"/> any kind.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The alarms that were disarmed; empty if no active one matches.</returns>
    ValueTask<IReadOnlyList<EtcdAlarm>> DisarmAlarmAsync(
        EtcdAlarm alarm, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Transfers the leadership to another member. The current leader must be among the client's endpoints, as only the leader can do this.
    /// </summary>
    /// <param name="memberId">The id of the new leader.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdException">
    /// The leader is not among the client's endpoints (<c>NotLeader</c>). The target is not a voting member (<c>BadLeaderTransferee</c>).
    /// </exception>
    ValueTask MoveLeaderAsync(ulong memberId, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Prepares the cluster for a downgrade, checks whether one is possible, or cancels the preparation.</summary>
    /// <param name="action">What to do.</param>
    /// <param name="version">The target version, such as 3.6; empty to cancel.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The cluster's version.</returns>
    /// <exception cref="EtcdException">
    /// The version is not a valid target (<c>WrongDowngradeVersionFormat</c>, <c>InvalidDowngradeTargetVersion</c>). A downgrade is already in
    /// progress (<c>DowngradeInProcess</c>). There is none to cancel (<c>NoInflightDowngrade</c>).
    /// </exception>
    ValueTask<string> DowngradeAsync(
        EtcdDowngradeAction action, string version = "", EtcdCallOptions? options = null, CancellationToken cancellationToken = default);
}
