namespace Etcd.Client;

/// <summary>
/// A barrier: callers of <see cref="WaitAsync"/> block while it is up. Compatible with the Barrier recipe of etcd's Go client on the same key. Safe
/// for concurrent use.
/// </summary>
/// <example>
/// <code>
/// var maintenance = new EtcdBarrier(client, "maintenance");
/// await maintenance.HoldAsync();
/// await MigrateAsync();
/// await maintenance.ReleaseAsync();   // meanwhile, in other processes: await maintenance.WaitAsync();
/// </code>
/// </example>
public sealed class EtcdBarrier
{
    private readonly IEtcdClient _client;
    private readonly EtcdKey _key;

    /// <summary>Creates a handle to a barrier. Sends no request.</summary>
    /// <param name="client">The client to use.</param>
    /// <param name="key">The key that exists while the barrier is up.</param>
    public EtcdBarrier(IEtcdClient client, EtcdKey key)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _key = key;
    }

    /// <summary>Puts the barrier up.</summary>
    /// <param name="session">The barrier comes down when this session ends; null for a barrier that stays up until it is released.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Whether it was down before.</returns>
    public async ValueTask<bool> HoldAsync(EtcdSession? session = null, CancellationToken cancellationToken = default)
    {
        var options = new EtcdPutOptions { Lease = session?.LeaseId ?? default };
        EtcdTxnResult result = await _client.Kv.CommitAsync(
            new EtcdTxn().If(EtcdCompare.NotExists(_key)).Then(EtcdOp.Put(_key, default, options)), null, cancellationToken).ConfigureAwait(false);
        return result.Succeeded;
    }

    /// <summary>Takes the barrier down and releases all waiters.</summary>
    /// <returns>Whether it was up.</returns>
    public ValueTask<bool> ReleaseAsync(CancellationToken cancellationToken = default) => _client.Kv.DeleteAsync(_key, cancellationToken);

    /// <summary>Waits until the barrier is down.</summary>
    public async ValueTask WaitAsync(CancellationToken cancellationToken = default)
    {
        var keysOnly = new EtcdRangeOptions { KeysOnly = true };
        while (true)
        {
            EtcdRangeResult found = await _client.Kv.GetRangeAsync(EtcdRange.Single(_key), keysOnly, cancellationToken).ConfigureAwait(false);
            if (found.Items.Count == 0)
                return;
            if (await WaitQueue.UntilDeletedAsync(_client, _key, found.Header, cancellationToken).ConfigureAwait(false))
                return;
        }
    }
}
