namespace Etcd.Client;

/// <summary>The members of the cluster. Safe for concurrent use.</summary>
/// <remarks>
/// Any call can throw <see cref="EtcdUnavailableException"/>, <see cref="EtcdTimeoutException"/> or <see cref="EtcdAuthException"/>. These
/// derive from <see cref="EtcdException"/>, whose <see cref="EtcdException.ErrorId"/> names the server's error. Cancellation throws
/// <see cref="OperationCanceledException"/>.
/// </remarks>
/// <example>
/// <code>
/// foreach (EtcdMember member in await client.Cluster.ListMembersAsync())
///     Console.WriteLine($"{member.Name}: {string.Join(", ", member.ClientUrls)}");
/// </code>
/// </example>
public interface IEtcdCluster
{
    /// <summary>Lists all members.</summary>
    /// <param name="linearizable">Whether the list must be up to date. The cluster needs a leader for that. True by default.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The members, including learners and members that have not started yet.</returns>
    ValueTask<IReadOnlyList<EtcdMember>> ListMembersAsync(bool linearizable = true, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Adds a member. Start the member after this call.</summary>
    /// <param name="peerUrls">The URLs at which the other members reach it.</param>
    /// <param name="isLearner">Whether it joins as a learner, which does not vote until it is promoted. False by default.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The new member with its id. Its name is empty until it has started.</returns>
    /// <exception cref="ArgumentNullException"><paramref name="peerUrls"/> is null.</exception>
    /// <exception cref="EtcdException">
    /// A URL is invalid (<c>MemberBadUrls</c>). Another member has one of the URLs (<c>PeerUrlExists</c>). The change could cost the quorum
    /// (<c>Unhealthy</c>, <c>MemberNotEnoughStarted</c>). The cluster has its maximum of learners (<c>TooManyLearners</c>).
    /// </exception>
    ValueTask<EtcdMember> AddMemberAsync(IEnumerable<string> peerUrls, bool isLearner = false, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Removes a member.</summary>
    /// <param name="memberId">The member's id.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdException">
    /// There is no such member (<c>MemberNotFound</c>). The change could cost the quorum (<c>Unhealthy</c>, <c>MemberNotEnoughStarted</c>).
    /// </exception>
    ValueTask RemoveMemberAsync(ulong memberId, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Changes a member's peer URLs.</summary>
    /// <param name="memberId">The member's id.</param>
    /// <param name="peerUrls">The URLs that replace its current ones.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentNullException"><paramref name="peerUrls"/> is null.</exception>
    /// <exception cref="EtcdException">
    /// There is no such member (<c>MemberNotFound</c>). A URL is invalid (<c>MemberBadUrls</c>). Another member has one of the URLs
    /// (<c>PeerUrlExists</c>).
    /// </exception>
    ValueTask UpdateMemberAsync(ulong memberId, IEnumerable<string> peerUrls, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Promotes a learner to a voting member.</summary>
    /// <param name="memberId">The learner's id.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdException">
    /// There is no such member (<c>MemberNotFound</c>). It already votes (<c>MemberNotLearner</c>). It has not caught up with the leader yet
    /// (<c>LearnerNotReady</c>).
    /// </exception>
    ValueTask PromoteMemberAsync(ulong memberId, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Replaces the client's endpoints with the client URLs that the voting members advertise. See
    /// <see cref="EtcdClientOptions.EndpointSyncInterval"/>.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    ValueTask SyncEndpointsAsync(CancellationToken cancellationToken = default);
}
