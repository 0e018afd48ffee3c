namespace Etcd.Client;

/// <summary>
/// Manages leases. All keep-alives share one stream, and each lease is renewed after a third of its time to live. Safe for concurrent use.
/// </summary>
/// <remarks>
/// Any call can throw <see cref="EtcdUnavailableException"/>, <see cref="EtcdTimeoutException"/> or <see cref="EtcdAuthException"/>. These
/// derive from <see cref="EtcdException"/>, whose <see cref="EtcdException.ErrorId"/> names the server's error. Cancellation throws
/// <see cref="OperationCanceledException"/>.
/// </remarks>
public interface IEtcdLeases
{
    /// <summary>Creates a lease without renewing it: it expires after its time to live unless <see cref="KeepAliveAsync"/> renews it.</summary>
    /// <param name="timeToLive">The time to live, rounded up to whole seconds. The server may grant more.</param>
    /// <param name="options">Options for the call, such as the lease id; null to let the server choose the id.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The lease's id, and the time to live that the server granted.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="timeToLive"/> is not positive.</exception>
    /// <exception cref="EtcdException">
    /// The requested id is in use (<c>LeaseExists</c>). The time to live is too long (<c>LeaseTtlTooLarge</c>). The store is full (<c>NoSpace</c>).
    /// </exception>
    ValueTask<EtcdLeaseGrant> GrantAsync(TimeSpan timeToLive, EtcdGrantOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Revokes a lease, which deletes its keys.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdLeaseNotFoundException">The lease does not exist.</exception>
    ValueTask RevokeAsync(EtcdLeaseId lease, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Gets a lease's time to live.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="keys">Whether to include its keys. False by default.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The remaining and the granted time to live, and the keys if requested; null if the lease does not exist.</returns>
    ValueTask<EtcdLeaseInfo?> TimeToLiveAsync(EtcdLeaseId lease, bool keys = false, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Lists all leases.</summary>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The ids of all leases in the cluster, even if the client has a namespace.</returns>
    ValueTask<IReadOnlyList<EtcdLeaseId>> ListAsync(EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Renews a lease once.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The new time to live.</returns>
    /// <exception cref="EtcdLeaseNotFoundException">The lease does not exist.</exception>
    ValueTask<TimeSpan> KeepAliveOnceAsync(EtcdLeaseId lease, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Keeps a lease alive until the returned keeper is disposed of. That does not revoke the lease.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="cancellationToken">Cancels the first renewal. It has no effect once the call has returned.</param>
    /// <returns>The keeper, after the first renewal has succeeded.</returns>
    /// <exception cref="EtcdLeaseNotFoundException">The lease does not exist.</exception>
    ValueTask<EtcdLeaseKeeper> KeepAliveAsync(EtcdLeaseId lease, CancellationToken cancellationToken = default);

    /// <summary>Creates a lease and keeps it alive until the session is disposed of, which revokes the lease.</summary>
    /// <param name="timeToLive">
    /// How long the session's keys survive a client that dies, and how long a client that is cut off keeps its session. Rounded up to whole seconds.
    /// </param>
    /// <param name="cancellationToken">Cancels the creation. It does not end the session later.</param>
    /// <returns>The session. Its <see cref="EtcdSession.LostToken"/> fires before the lease can expire.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="timeToLive"/> is not positive.</exception>
    /// <exception cref="EtcdException">The time to live is too long (<c>LeaseTtlTooLarge</c>). The store is full (<c>NoSpace</c>).</exception>
    /// <example>
    /// <code>
    /// await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(10));
    /// await client.Kv.PutAsync("workers/1", "here", new EtcdPutOptions { Lease = session.LeaseId });
    /// await WorkAsync(session.LostToken);
    /// </code>
    /// </example>
    ValueTask<EtcdSession> CreateSessionAsync(TimeSpan timeToLive, CancellationToken cancellationToken = default);

    /// <summary>Creates a session on an existing lease. Disposal of the session revokes the lease.</summary>
    /// <param name="lease">The lease.</param>
    /// <param name="cancellationToken">Cancels the first renewal. It has no effect once the call has returned.</param>
    /// <returns>The session. Its <see cref="EtcdSession.LostToken"/> fires before the lease can expire.</returns>
    /// <exception cref="EtcdLeaseNotFoundException">The lease does not exist.</exception>
    ValueTask<EtcdSession> ResumeSessionAsync(EtcdLeaseId lease, CancellationToken cancellationToken = default);
}
