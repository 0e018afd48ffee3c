using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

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
