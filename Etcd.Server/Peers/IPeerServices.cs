using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>
/// Requests that other members make of this one, besides log entries; the node implements it. Any thread. Refusals are thrown as
/// <see cref="Etcd.Protocol.Errors.EtcdErrorException"/>. Each method lists those with an HTTP status of their own; all others are answered as
/// internal errors.
/// </summary>
internal interface IPeerServices
{
    /// <summary>The members as of the last applied entry, ascending by id.</summary>
    IReadOnlyList<Member> Members { get; }

    /// <summary>The agreed cluster version, such as "3.7.0"; null until there is one.</summary>
    string? ClusterVersion { get; }

    /// <summary>Makes a learner a voter. Only the leader accepts this.</summary>
    /// <param name="learner">The learner.</param>
    /// <param name="token">The token of the user who asked for it; null if there is none.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The members afterwards. Refuses with MemberNotFound, MemberNotLearner or LearnerNotReady.</returns>
    ValueTask<IReadOnlyList<Member>> PromoteAsync(MemberId learner, string? token, CancellationToken cancellation);

    /// <summary>The hash of this member's history.</summary>
    /// <param name="revision">Up to which revision; 0 for the current one.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The hash. Refuses with Compacted or FutureRevision.</returns>
    ValueTask<PeerHash> HashKvAsync(long revision, CancellationToken cancellation);

    /// <summary>Renews leases if this member is the primary lessor, or relays them to the leader.</summary>
    /// <param name="ids">The leases.</param>
    /// <param name="ttls">Receives each TTL in seconds, or <see cref="RenewalResult.Gone"/>, as soon as it is final.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Completes when there will be no more results; the first lease has one then. Refuses with LessorNotPrimary or Timeout.</returns>
    Task RenewAsync(LeaseId[] ids, long[] ttls, CancellationToken cancellation);

    /// <summary>The remaining time of a lease, if this member is the primary lessor. Linearizable.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="withKeys">Whether to return its keys.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>The lease. Refuses with LeaseNotFound, LessorNotPrimary or Timeout.</returns>
    ValueTask<PeerLease> LeaseTimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation);

    /// <summary>Reserves the memory for sending the keys of a lease, until the result is disposed. Throws if there is not enough.</summary>
    IDisposable? ReserveKeysOf(LeaseId lease) => null;

    /// <summary>Whether a downgrade is in progress, linearizable.</summary>
    ValueTask<bool> IsDowngradeEnabledAsync(CancellationToken cancellation);

    /// <summary>
    /// Responds to a member without data, and records it if it is about to participate. Refuses while this member replays its own log.
    /// </summary>
    FirstStartResponse AnswerFirstStart(FirstStartRequest question);

    /// <summary>Replaces a member that has lost its data by a learner with the same URLs.</summary>
    /// <exception cref="ReplacementException">The replacement is refused, permanently or for now.</exception>
    ValueTask<ReplacementResponse> ReplaceAsync(ReplacementRequest request, CancellationToken cancellation);

    /// <summary>
    /// Promotes a learner that has replaced a voter, at the learner's own request. Only the leader accepts this. No user permissions are
    /// needed, because members trust each other. Refuses as <see cref="PromoteAsync"/> does.
    /// </summary>
    ValueTask<IReadOnlyList<Member>> PromoteReplacementAsync(MemberId learner, CancellationToken cancellation);

    /// <summary>
    /// The whole state, at least as new as everything committed now: a linearizable read comes first, which also proves that there is a
    /// quorum.
    /// </summary>
    /// <returns>The state; the caller disposes it. Refuses as a linearizable read does, and with Corrupt if this member's state is
    /// corrupt.</returns>
    ValueTask<PeerStateSource> StateAsync(CancellationToken cancellation);

    /// <summary>Receives a prepared state for a live restore. Completes when it is durable, verified and loaded.</summary>
    /// <param name="name">Identifies the state.</param>
    /// <param name="bytes">Its size; zero if unknown.</param>
    /// <param name="content">etcd's database, followed by its SHA-256. Each chunk is valid until the next one.</param>
    /// <param name="cancellation">Cancels the transfer.</param>
    /// <exception cref="RestoreException">This member cannot accept the state.</exception>
    Task HoldStateAsync(PreparedStateName name, long bytes, IAsyncEnumerable<ReadOnlyMemory<byte>> content, CancellationToken cancellation);
}

/// <summary>A member's hash of its history.</summary>
/// <param name="CurrentRevision">The member's revision.</param>
/// <param name="Hash">The hash.</param>
/// <param name="CompactRevision">The compaction from which the hash starts.</param>
/// <param name="Revision">The last revision in the hash; 0 from a 3.5 member, which does not send it.</param>
internal readonly record struct PeerHash(long CurrentRevision, uint Hash, long CompactRevision, long Revision);

/// <summary>The leader's data about a lease.</summary>
/// <param name="RemainingSeconds">The remaining time, whole seconds.</param>
/// <param name="GrantedSeconds">The granted TTL.</param>
/// <param name="Keys">Its keys; empty unless asked for.</param>
internal sealed record PeerLease(long RemainingSeconds, long GrantedSeconds, IReadOnlyList<ReadOnlyMemory<byte>> Keys);

/// <summary>A member's versions.</summary>
/// <param name="Server">Its own.</param>
/// <param name="Cluster">The agreed version as the member knows it: "not_decided" before there is one.</param>
/// <param name="Storage">The version of its storage: "unknown" or null if not given.</param>
internal sealed record PeerVersions(string Server, string Cluster, string? Storage);

/// <summary>The members that another member reported.</summary>
/// <param name="ClusterId">That member's cluster.</param>
/// <param name="Members">The members.</param>
internal sealed record PeerMembers(ulong ClusterId, IReadOnlyList<Member> Members);
