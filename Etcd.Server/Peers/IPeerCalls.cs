using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers;

/// <summary>
/// Requests of this member to others, besides log entries. Any thread. The URLs are tried in turn until one answers. A refusal is thrown as
/// <see cref="Etcd.Protocol.Errors.EtcdErrorException"/> with etcd's error. If no URL gives a valid answer, <see cref="PeerCallException"/> reports
/// the last failure.
/// </summary>
internal interface IPeerCalls
{
    /// <summary>Renews leases at the leader.</summary>
    /// <returns>
    /// For one or more of the first leases, the TTL in seconds or <see cref="RenewalResult.Gone"/>. TimeoutWaitAppliedIndex if the leader
    /// is busy applying.
    /// </returns>
    Task<long[]> RenewAsync(IReadOnlyList<string> leaderUrls, LeaseId[] leases, CancellationToken cancellation);

    /// <summary>Asks the leader for the remaining time of a lease.</summary>
    /// <param name="leaderUrls">The leader's peer URLs.</param>
    /// <param name="lease">The lease.</param>
    /// <param name="withKeys">Whether its keys are asked for.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <returns>The lease. LeaseNotFound; TimeoutWaitAppliedIndex if the leader is busy applying.</returns>
    Task<PeerLease> LeaseTimeToLiveAsync(IReadOnlyList<string> leaderUrls, LeaseId lease, bool withKeys, CancellationToken cancellation);

    /// <summary>Asks the leader to make a learner a voter.</summary>
    /// <param name="leaderUrls">The leader's peer URLs.</param>
    /// <param name="learner">The learner.</param>
    /// <param name="token">The token of the user who asked for it; null if there is none.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <returns>The members afterwards. MemberNotFound, MemberNotLearner, LearnerNotReady, Timeout.</returns>
    Task<IReadOnlyList<Member>> PromoteAsync(IReadOnlyList<string> leaderUrls, MemberId learner, string? token, CancellationToken cancellation);

    /// <summary>The hash of another member's history.</summary>
    /// <param name="urls">Its peer URLs.</param>
    /// <param name="revision">Up to which revision.</param>
    /// <param name="cancellation">Cancels the request.</param>
    /// <returns>The hash. Compacted, FutureRevision, ClusterIdMismatch.</returns>
    Task<PeerHash> HashKvAsync(IReadOnlyList<string> urls, long revision, CancellationToken cancellation);

    /// <summary>The members as another member knows them. A joining member learns its cluster this way.</summary>
    /// <param name="urls">Peer URLs of one member or of several.</param>
    /// <param name="cancellation">Cancels the request.</param>
    Task<PeerMembers> MembersAsync(IReadOnlyList<string> urls, CancellationToken cancellation);

    /// <summary>Another member's versions.</summary>
    Task<PeerVersions> VersionAsync(IReadOnlyList<string> urls, CancellationToken cancellation);

    /// <summary>Whether a downgrade is in progress, according to another member; linearizable.</summary>
    Task<bool> IsDowngradeEnabledAsync(IReadOnlyList<string> urls, CancellationToken cancellation);

    /// <summary>
    /// Asks a peer whether this member, which has no data, has participated before. If the peer runs etcd, the result is derived from its
    /// member list, and the peer records nothing.
    /// </summary>
    Task<FirstStartResponse> AskFirstStartAsync(IReadOnlyList<string> urls, FirstStartRequest question, CancellationToken cancellation);

    /// <summary>Asks a peer to replace this member, which has lost its data.</summary>
    /// <exception cref="ReplacementException">The replacement is refused, permanently or for now.</exception>
    /// <exception cref="NotSupportedException">The peer runs etcd.</exception>
    Task<ReplacementResponse> ReplaceAsync(IReadOnlyList<string> urls, ReplacementRequest request, CancellationToken cancellation);

    /// <summary>
    /// Asks the leader to promote this learner, which has replaced a voter. Refusals are those of <see cref="PromoteAsync"/>.
    /// </summary>
    Task PromoteReplacementAsync(IReadOnlyList<string> leaderUrls, MemberId learner, CancellationToken cancellation);

    /// <summary>
    /// Another member's whole state, at least as new as everything committed before the call. Only members of this server support it; Go members
    /// answer as for any unknown path.
    /// </summary>
    /// <param name="urls">Its peer URLs.</param>
    /// <param name="cancellation">Also cancels reading the content.</param>
    /// <returns>The state, not yet read; the caller disposes it.</returns>
    /// <exception cref="PeerBusyException">The member is sending its state to another one.</exception>
    Task<PeerState> StateAsync(IReadOnlyList<string> urls, CancellationToken cancellation);

    /// <summary>Sends a prepared state for a live restore to a peer. Completes when it is durable, verified and loaded there.</summary>
    /// <param name="urls">The peer's URLs.</param>
    /// <param name="name">Identifies the state.</param>
    /// <param name="bytes">Its size.</param>
    /// <param name="open">Opens the state: etcd's database, followed by its SHA-256.</param>
    /// <param name="cancellation">Cancels the request. The peer keeps the state if it has received all of it.</param>
    /// <exception cref="RestoreException">The peer cannot accept the state.</exception>
    Task HoldStateAsync(IReadOnlyList<string> urls, PreparedStateName name, long bytes, Func<Stream> open, CancellationToken cancellation);
}

/// <summary>Another member did not respond, or its response was invalid.</summary>
internal sealed class PeerCallException(string message, Exception? inner = null) : IOException(message, inner);

/// <summary>Another member is sending its state to someone else; retry later.</summary>
internal sealed class PeerBusyException() : Exception(Text)
{
    public const string Text = "the state is being sent to another member; try again later";
}
