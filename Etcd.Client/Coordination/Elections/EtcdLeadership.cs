namespace Etcd.Client;

/// <summary>A won leadership. It lasts until this object is disposed of, or its key or session is lost. Safe for concurrent use.</summary>
/// <example>
/// <code>
/// await using EtcdLeadership leadership = await election.CampaignAsync("host-1", stopping);
/// await leadership.ProclaimAsync("host-1, ready", stopping);
/// while (!leadership.LostToken.IsCancellationRequested)
/// {
///     // Let the store enforce leadership: this instance may have lost it without knowing yet.
///     EtcdTxn write = new EtcdTxn().If(leadership.StillHeld).Then(EtcdOp.Put("total", await CountAsync(leadership.LostToken)));
///     if (!(await client.Kv.CommitAsync(write, cancellationToken: leadership.LostToken)).Succeeded)
///         break;
/// }
/// </code>
/// </example>
public sealed class EtcdLeadership : IAsyncDisposable
{
    private readonly ILeaderKey _key;

    internal EtcdLeadership(ILeaderKey key) => _key = key;

    /// <summary>The leader's key.</summary>
    public EtcdKey Key => _key.Key;

    /// <summary>A fencing token: the revision that created the key. Every later leader has a higher one.</summary>
    public long FencingRevision => _key.Revision;

    /// <summary>A transaction condition that holds while the leadership lasts.</summary>
    public EtcdCompare StillHeld => _key.Exists;

    /// <summary>
    /// Fires before the session's lease can expire, and within a second after the key is deleted or replaced or the lease is revoked. In the
    /// latter cases, another candidate may already lead. Never fires for what happens after resigning.
    /// </summary>
    public CancellationToken LostToken => _key.LostToken;

    /// <summary>Whether the leadership may have been lost while it was held.</summary>
    public bool IsLost => _key.IsLost;

    /// <summary>How long the leadership lasts without renewals, unless its key is deleted; see <see cref="EtcdSession.Remaining"/>.</summary>
    public TimeSpan Remaining => IsLost ? TimeSpan.Zero : _key.Remaining;

    /// <summary>Publishes a new value to observers without a new election.</summary>
    /// <exception cref="EtcdSessionLostException">The leadership has ended.</exception>
    public ValueTask ProclaimAsync(EtcdValue value, CancellationToken cancellationToken = default) => _key.ProclaimAsync(value, cancellationToken);

    /// <summary>
    /// Resigns, so that the next candidate leads. Never throws: if the cluster cannot be reached, the client retries until it succeeds or the session
    /// has ended.
    /// </summary>
    public ValueTask DisposeAsync() => _key.DisposeAsync();
}
