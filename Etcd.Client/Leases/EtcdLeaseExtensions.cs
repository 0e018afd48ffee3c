namespace Etcd.Client;

/// <summary>Keys that expire.</summary>
public static class EtcdLeaseExtensions
{
    /// <summary>Writes a key that is deleted after a time, unless it is written again.</summary>
    /// <remarks>
    /// It sends two requests: one grants a lease, and one puts the key. The lease stays until it expires, even if the key is replaced, so for
    /// frequent writes share one from <see cref="IEtcdLeases.GrantAsync"/>. A change of leader can extend the time.
    /// </remarks>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">Its new value.</param>
    /// <param name="timeToLive">The time to live, rounded up to whole seconds. The server may grant more.</param>
    /// <param name="options">Options for the put; null for the defaults. The timeout applies to each request.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The revision of the put, and the previous key and value if <see cref="EtcdPutOptions.ReturnPrevious"/> is set.</returns>
    /// <exception cref="ArgumentException">The key is empty, or the options set or keep a lease.</exception>
    /// <exception cref="ArgumentOutOfRangeException"><paramref name="timeToLive"/> is not positive.</exception>
    /// <exception cref="EtcdLeaseNotFoundException">The time to live passed before the put arrived.</exception>
    /// <example>
    /// <code>
    /// await client.PutWithTtlAsync("invitations/7", "ann", TimeSpan.FromMinutes(10));
    /// </code>
    /// </example>
    public static async ValueTask<EtcdPutResult> PutWithTtlAsync(
        this IEtcdClient client,
        EtcdKey key,
        EtcdValue value,
        TimeSpan timeToLive,
        EtcdPutOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (key.IsEmpty)
            throw new ArgumentException("A key must not be empty.", nameof(key));
        options ??= new EtcdPutOptions();
        if (options.KeepLease || !options.Lease.IsNone)
            throw new ArgumentException("A key with a time to live gets its own lease. Do not set Lease or KeepLease.", nameof(options));

        var call = new EtcdGrantOptions { Timeout = options.Timeout, RequireLeader = options.RequireLeader };
        EtcdLeaseGrant lease = await client.Leases.GrantAsync(timeToLive, call, cancellationToken).ConfigureAwait(false);
        try
        {
            return await client.Kv.PutAsync(key, value, options with { Lease = lease.Id }, cancellationToken).ConfigureAwait(false);
        }
        catch (EtcdException e) when (!e.OutcomeUnknown && e is not (EtcdUnavailableException or EtcdTimeoutException))
        {
            // Revoke only if the put was certainly rejected. Otherwise the revoke could delete a key that was written after all, and during
            // an outage it would only delay the caller.
            await client.Leases.RevokeAsync(lease.Id, call, cancellationToken).AsTask().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }
}
