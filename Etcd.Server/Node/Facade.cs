using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Watch;

namespace Etcd.Server.Node;

/// <summary>A member's view of itself and the cluster. All properties are thread-safe and never block.</summary>
internal interface IMemberStatus
{
    MemberId MemberId { get; }

    ulong ClusterId { get; }

    Term Term { get; }

    /// <summary>The leader, if one is known; during a fast election, still the previous one.</summary>
    MemberId Leader { get; }

    /// <summary>Why this member refuses writes and linearizable reads; null while it serves them.</summary>
    Outage? Outage { get; }

    LogIndex Committed { get; }

    LogIndex Applied { get; }

    /// <summary>The revision that readers see.</summary>
    long Revision { get; }

    long StoreBytes { get; }

    /// <summary>Bytes of the store that hold live records.</summary>
    long StoreBytesInUse { get; }

    /// <summary>The members, ascending by id, as of the last applied change.</summary>
    IReadOnlyList<Member> Members { get; }

    /// <summary>The version that all members agreed on, such as "3.7.0"; null until then.</summary>
    string? ClusterVersion { get; }

    /// <summary>The etcd version that this member reports, such as "3.7.1".</summary>
    string ServerVersion { get; }

    /// <summary>Whether this member is a learner: it serves few requests until it is promoted.</summary>
    bool IsLearner { get; }

    /// <summary>Completes when this member has published itself to the cluster; faults if the member fails first.</summary>
    Task Started { get; }

    /// <summary>Whether clients still wait for the member to compare its data with the archive.</summary>
    bool AwaitsArchive => false;

    /// <summary>Whether the client ports still hold calls back, for example until the managed users exist.</summary>
    bool IsStarting => false;

    /// <summary>
    /// Cancelled once this member has had no leader for three election timeouts, or when it stalls; a new token replaces it then.
    /// Ends the streams whose clients require a leader.
    /// </summary>
    CancellationToken LeaderLost { get; }
}

/// <summary>
/// Membership changes, with etcd's checks and errors (<see cref="Etcd.Protocol.Errors.EtcdErrorException"/>). Each completes
/// when this member has applied the change, and returns the resulting members. Thread-safe.
/// </summary>
internal interface IMemberChanges
{
    /// <summary>Throws MemberBadUrls if a peer URL is invalid.</summary>
    void CheckUrls(IReadOnlyList<string> peerUrls);

    /// <summary>Adds a member, under an id that was never used.</summary>
    /// <param name="peerUrls">The URLs at which other members reach it.</param>
    /// <param name="isLearner">Whether it starts as a learner.</param>
    /// <param name="cancellation">Stops the wait, not the change.</param>
    /// <returns>
    /// The new member, and all members. Fails with MemberBadUrls, MemberNotEnoughStarted, Unhealthy, MemberExists, PeerUrlExists or
    /// TooManyLearners.
    /// </returns>
    Task<(Member Added, IReadOnlyList<Member> Members)> AddAsync(IReadOnlyList<string> peerUrls, bool isLearner, CancellationToken cancellation);

    /// <summary>Removes a member for good.</summary>
    /// <param name="id">The member.</param>
    /// <param name="cancellation">Stops the wait, not the change.</param>
    /// <returns>All members. Fails with MemberNotEnoughStarted, Unhealthy or MemberNotFound.</returns>
    Task<IReadOnlyList<Member>> RemoveAsync(MemberId id, CancellationToken cancellation);

    /// <summary>Changes a member's peer URLs only.</summary>
    /// <param name="id">The member.</param>
    /// <param name="peerUrls">The URLs.</param>
    /// <param name="cancellation">Stops the wait, not the change.</param>
    /// <returns>All members. Fails with MemberBadUrls, MemberNotFound or PeerUrlExists.</returns>
    Task<IReadOnlyList<Member>> UpdateAsync(MemberId id, IReadOnlyList<string> peerUrls, CancellationToken cancellation);

    /// <summary>Makes a learner a voter. Only the leader knows whether it is in sync, so other members forward the request.</summary>
    /// <param name="id">The learner.</param>
    /// <param name="token">The auth token of the requesting user; null if there is none.</param>
    /// <param name="cancellation">Stops the wait, not the change.</param>
    /// <returns>All members. Fails with MemberNotFound, LearnerNotReady, MemberNotEnoughStarted, MemberNotLearner or NoLeader.</returns>
    Task<IReadOnlyList<Member>> PromoteAsync(MemberId id, string? token, CancellationToken cancellation);

    /// <summary>Transfers leadership from this member, which must be the leader, to another voter.</summary>
    /// <param name="target">The new leader.</param>
    /// <param name="timeout">The time limit.</param>
    /// <param name="cancellation">Stops the wait, not the transfer.</param>
    /// <returns>Fails with NotLeader, BadLeaderTransferee or TimeoutLeaderTransfer.</returns>
    Task MoveLeaderAsync(MemberId target, TimeSpan timeout, CancellationToken cancellation);
}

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

/// <summary>
/// Renews leases and reads their remaining TTL. The leader tracks lease expiry, and other members forward to it. Thread-safe.
/// </summary>
internal interface ILeaseTime
{
    /// <summary>Restarts a lease's TTL.</summary>
    /// <returns>The TTL in seconds; zero if the lease does not exist (any more). Fails with NoLeader or a timeout.</returns>
    Task<long> RenewAsync(LeaseId lease, CancellationToken cancellation) => RenewAsync(lease, null, cancellation);

    /// <summary>As <see cref="RenewAsync(LeaseId, CancellationToken)"/>, after a check of the caller.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="check">Throws if the lease must not be renewed; null for no check.</param>
    /// <param name="cancellation">Stops the wait.</param>
    Task<long> RenewAsync(LeaseId lease, Func<ValueTask>? check, CancellationToken cancellation);

    /// <summary>The remaining time of a lease.</summary>
    /// <returns>The result: Ok or NotFound. Fails with NoLeader or a timeout.</returns>
    Task<LeaseTimeToLive> TimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation);
}

/// <summary>Alarms and the space quota. Thread-safe.</summary>
internal interface IAlarms
{
    /// <summary>The alarms of all members, as of the last applied entry.</summary>
    IReadOnlyList<RaisedAlarm> Raised { get; }

    /// <summary>The quota of this member's store; negative if there is no limit.</summary>
    long QuotaBytes { get; }

    bool HasRoomForLease { get; }

    bool HasRoomFor(in PutRequestView put);

    /// <summary>Whether a transaction fits the quota; one without puts always does.</summary>
    bool HasRoomFor(TxnRequestTree txn, int requestBytes);

    /// <summary>Whether so many further bytes fit.</summary>
    bool HasRoomFor(long bytes);

    /// <summary>Raises the alarm, then refuses a request that does not fit.</summary>
    /// <returns>Always fails with NoSpace.</returns>
    Task<ApplyOutcome> RefuseAsync();
}

/// <summary>Proposes commands to the replicated log.</summary>
internal interface IProposals
{
    /// <summary>
    /// Proposes a command and completes when this member has applied it. Thread-safe; does not block.
    /// </summary>
    /// <param name="command">A new command, owned by the callee from now on.</param>
    /// <returns>
    /// The outcome, with <see cref="ApplyOutcome.Error"/> null. Fails with <see cref="Etcd.Protocol.Errors.EtcdErrorException"/>:
    /// the state machine's error, or "too many requests", "request is too large", "request timed out" (which leaves
    /// open whether it will be applied), "no leader", "member is stalled", "server stopped". A retryable write that was queued
    /// has its error in the outcome instead.
    /// </returns>
    Task<ApplyOutcome> ProposeAsync(RaftCommand command);

    /// <summary>False while the leader is etcd or an older release.</summary>
    bool TakesRetryableWrites { get; }

    /// <summary>The outcome of a retryable write as a user may see it; null if this member does not know one.</summary>
    ApplyOutcome? Recall(RaftCommand attempt, string user);
}

/// <summary>Reads of the store. Thread-safe.</summary>
internal interface IReads
{
    /// <summary>
    /// Completes when every write acknowledged anywhere in the cluster before this call is visible to readers here
    /// (raft thesis 6.4). Completes synchronously if there is nothing to wait for.
    /// </summary>
    ValueTask LinearizeAsync(CancellationToken cancellation);

    /// <summary>Completes when an acknowledged compaction has finished its work.</summary>
    Task WhenCompactedAsync(long revision);

    /// <summary>
    /// Exports the whole state as of the last applied entry. Cheap and non-blocking for others; the caller disposes it. Fails
    /// with "server stopped".
    /// </summary>
    Task<StateExport> ExportAsync();

    /// <summary>
    /// Returns the space freed by compaction to the file system; completes when that is done. Other requests go on. Fails
    /// with <see cref="IOException"/> if the disk is full, and with "server stopped".
    /// </summary>
    Task DefragmentAsync();

    /// <summary>The store, for reads only.</summary>
    MvccStore Store { get; }
}

/// <summary>Watches and leases for the API. Thread-safe.</summary>
internal interface IWatchesAndLeases
{
    WatchHub Watches { get; }

    /// <summary>For reads and renewals only; grants and revokes must be proposed.</summary>
    LeaseManager Leases { get; }
}
