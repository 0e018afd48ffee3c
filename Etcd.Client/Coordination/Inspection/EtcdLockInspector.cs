namespace Etcd.Client;

/// <summary>
/// Lists the locks and elections of all clients, including Go clients, and evicts holders. It recognizes locks by the names of
/// their keys. An instance caches the times that it has found, and is not safe for concurrent use.
/// </summary>
/// <example>
/// <code>
/// var inspector = new EtcdLockInspector(client);
/// foreach (EtcdLockInfo found in await inspector.ListAsync(EtcdRange.Prefix("locks/")))
///     Console.WriteLine($"{found.Name} is held by {found.Entries[0].Owner}");
/// </code>
/// </example>
public sealed class EtcdLockInspector
{
    // Half of the server's default --max-txn-ops.
    private const int ReadsPerTxn = 64;

    // Lease IDs that servers generate are far above this number, and the last part of an ordinary key such as "orders/17" is below
    // it.
    private const long GeneratedLeaseMin = 1L << 40;

    private readonly IEtcdClient _client;
    private readonly HoldTimeFinder _times;

    /// <summary>Creates an inspector. Sends no request.</summary>
    /// <param name="client">The client, whose namespace the locks are in.</param>
    public EtcdLockInspector(IEtcdClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _times = new HoldTimeFinder(client);
    }

    /// <summary>
    /// Lists the locks that have holders or waiters, by name. It takes several reads, so a busy lock may have moved on meanwhile.
    /// </summary>
    /// <param name="range">
    /// The keys to search. All key names in the range are read, so narrow it in a large store. A key whose lease has a small,
    /// manually chosen ID is recognized only if the range is that single key.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdException">The range cannot be read.</exception>
    public async ValueTask<IReadOnlyList<EtcdLockInfo>> ListAsync(EtcdRange range, CancellationToken cancellationToken = default)
    {
        var found = new List<(LockKey Form, EtcdKeyValue Stored)>();
        await foreach (EtcdPage page in _client.Kv.ListPagesAsync(range, new EtcdListOptions { KeysOnly = true }, cancellationToken).ConfigureAwait(false))
        {
            // A server may omit the lease from a keys-only response. The condition keeps the values of ordinary keys on the server.
            foreach (EtcdKeyValue[] some in page.Items.Where(item => MayBeOfLock(item.Key, range.IsSingle)).Chunk(ReadsPerTxn))
            {
                EtcdOp<EtcdRangeResult>[] reads = [.. some.Select(item => EtcdOp.Get(item.Key))];
                EtcdOp<EtcdTxnResult>[] ifLeased = [.. some.Select((item, i) => EtcdOp.Txn(new EtcdTxn().If(EtcdCompare.Lease(item.Key).NotEqualTo(0)).Then(reads[i])))];
                EtcdTxnResult result = await _client.Kv.CommitAsync(new EtcdTxn().Then([.. ifLeased]), null, cancellationToken).ConfigureAwait(false);
                found.AddRange(ifLeased.Select(result.ResultOf).SelectMany((one, i) => one.Succeeded ? one.ResultOf(reads[i]).Items : [])
                    .Select(stored => (Form: LockKey.Parse(stored.Key)!.Value, Stored: stored))
                    .Where(key => key.Form.Accepts(key.Stored.Lease)));
            }
        }

        var locks = new List<EtcdLockInfo>();
        IEnumerable<(LockKey Form, EtcdKeyValue Stored)[]> lines = found.GroupBy(key => (key.Form.Name, key.Form.Kind)).OrderBy(line => line.Key)
            .Select(line => line.OrderBy(key => key.Stored.CreateRevision).ToArray());
        // A lock waits for every key below its name, so the whole prefix must be read to tell who is ahead.
        foreach ((LockKey Form, EtcdKeyValue Stored)[][] some in lines.Chunk(ReadsPerTxn))
        {
            EtcdOp<EtcdRangeResult>[] reads = [.. some.Select(line => EtcdOp.Get(
                EtcdRange.Prefix(line[0].Form.Name.Append("/")), new EtcdRangeOptions { KeysOnly = true, MaxCreateRevision = line[^1].Stored.CreateRevision }))];
            EtcdTxnResult result = await _client.Kv.CommitAsync(new EtcdTxn().Then([.. reads]), null, cancellationToken).ConfigureAwait(false);
            locks.AddRange(some.Select((line, i) => LockInfoBuilder.Describe(line, result.ResultOf(reads[i]).Items)));
        }

        return locks;
    }

    /// <summary>Finds how long a holder has had its lock, from the store's history and the time in its key.</summary>
    /// <param name="info">A listed lock.</param>
    /// <param name="holder">One of its entries.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// Null if the entry does not hold the lock, or if neither the server nor the key records a time, as for an election on etcd.
    /// </returns>
    /// <exception cref="EtcdException">The lock cannot be read.</exception>
    public ValueTask<EtcdHoldTime?> FindHoldTimeAsync(EtcdLockInfo info, EtcdLockEntry holder, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(info);
        ArgumentNullException.ThrowIfNull(holder);
        return holder.State == EtcdLockState.Holding ? _times.FindAsync(info, holder, cancellationToken) : default;
    }

    /// <summary>
    /// Deletes the key of a holder or waiter. The next waiter gets the lock immediately, up to a second before the evicted holder's
    /// <see cref="EtcdLock.LostToken"/> fires; its fenced writes fail immediately. Its session and its other locks are not
    /// affected.
    /// </summary>
    /// <param name="entry">A listed entry.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>False if it has released the lock since it was listed. A later acquisition is never evicted.</returns>
    /// <exception cref="EtcdException">The key cannot be deleted.</exception>
    public async ValueTask<bool> EvictAsync(EtcdLockEntry entry, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(entry);
        EtcdTxn evict = new EtcdTxn().If(EtcdCompare.CreateRevision(entry.Key).EqualTo(entry.FencingRevision)).Then(EtcdOp.Delete(entry.Key));
        return (await _client.Kv.CommitAsync(evict, null, cancellationToken).ConfigureAwait(false)).Succeeded;
    }

    private static bool MayBeOfLock(EtcdKey key, bool isAskedFor) =>
        LockKey.Parse(key) is { } form && (isAskedFor || form.Kind != EtcdLockKind.Mutex || form.Lease.Value is < 0 or >= GeneratedLeaseMin);
}
