namespace Etcd.Client;

/// <summary>
/// Shows operators the locks and elections of all clients, also those of Go's, and evicts holders. It recognizes them by the names of their keys. Use
/// an instance for one call at a time; it remembers the times that it has found.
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

    // Servers generate leases far above this, and ordinary keys such as "orders/17" stay below it.
    private const long GeneratedLeaseMin = 1L << 40;

    private readonly IEtcdClient _client;
    private readonly HoldTimes _times;

    /// <summary>Creates an inspector. Sends no request.</summary>
    /// <param name="client">The client, whose namespace the locks are in.</param>
    public EtcdLockInspector(IEtcdClient client)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _times = new HoldTimes(client);
    }

    /// <summary>Lists the locks that are held, by name, as they were at one revision.</summary>
    /// <param name="range">Where to look. All key names in it are read, so narrow it in a large store. It should contain each lock whole.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdException">The range cannot be read.</exception>
    public async ValueTask<IReadOnlyList<EtcdLockInfo>> ListAsync(EtcdRange range, CancellationToken cancellationToken = default)
    {
        var found = new List<(LockKey Form, EtcdKeyValue Stored)>();
        await foreach (EtcdPage page in _client.Kv.ListPagesAsync(range, new EtcdListOptions { KeysOnly = true }, cancellationToken).ConfigureAwait(false))
        {
            var then = new EtcdRangeOptions { Revision = page.Revision };
            foreach (EtcdKeyValue[] some in page.Items.Where(MayBeOfLock).Chunk(ReadsPerTxn))
            {
                EtcdOp<EtcdRangeResult>[] reads = [.. some.Select(item => EtcdOp.Get(EtcdRange.Single(item.Key), then))];
                EtcdTxnResult result = await _client.Kv.CommitAsync(new EtcdTxn().Then([.. reads]), null, cancellationToken).ConfigureAwait(false);
                found.AddRange(reads.SelectMany(read => result.ResultOf(read).Items)
                    .Select(stored => (Form: LockKey.Parse(stored.Key)!.Value, Stored: stored))
                    .Where(key => key.Form.Accepts(key.Stored.Lease)));
            }
        }

        return [.. found.GroupBy(key => (key.Form.Name, key.Form.Kind)).OrderBy(line => line.Key)
            .Select(line => Describe([.. line.OrderBy(key => key.Stored.CreateRevision)]))];
    }

    /// <summary>Finds for how long a holder has had its lock, from the store's history and the time in its key.</summary>
    /// <param name="info">A listed lock.</param>
    /// <param name="holder">One of its entries.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Null if the entry is no holder, or if neither the server nor the key tells a time, as with an election on etcd.</returns>
    /// <exception cref="EtcdException">The lock cannot be read.</exception>
    public ValueTask<EtcdHoldTime?> FindHoldTimeAsync(EtcdLockInfo info, EtcdLockEntry holder, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(info);
        ArgumentNullException.ThrowIfNull(holder);
        return holder.State == EtcdLockState.Holding ? _times.FindAsync(info, holder, cancellationToken) : default;
    }

    /// <summary>
    /// Deletes the key of a holder or waiter. The next waiter gets the lock at once, up to a second before the evicted holder's
    /// <see cref="EtcdLock.LostToken"/> fires; its fenced writes fail immediately. Its session and its other locks are not affected.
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

    // A server may omit the lease from a keys-only response.
    private static bool MayBeOfLock(EtcdKeyValue item) => LockKey.Parse(item.Key) is { } form
        && (form.Accepts(item.Lease) || (item.Lease.IsNone && (form.Kind != EtcdLockKind.Mutex || form.Lease.Value is < 0 or >= GeneratedLeaseMin)));

    private static EtcdLockInfo Describe((LockKey Form, EtcdKeyValue Stored)[] line)
    {
        LockHolder?[] holders = [.. line.Select(key => LockHolder.Parse(key.Stored.Value))];
        (EtcdKey name, EtcdLockKind kind, _, _) = line[0].Form;
        if (kind == EtcdLockKind.Mutex && IsElection(name, line.Select((key, i) => holders[i] is null && !key.Stored.Value.IsEmpty)))
            kind = EtcdLockKind.Election;
        int? places = kind == EtcdLockKind.Semaphore ? holders.Select(holder => holder?.Places).FirstOrDefault(count => count is not null) : null;
        int readers = line.TakeWhile(key => key.Form.IsReader).Count();
        int front = Math.Max(1, places ?? readers);
        EtcdLockState behind = kind == EtcdLockKind.Semaphore && places is null ? EtcdLockState.Unknown : EtcdLockState.Waiting;
        return new EtcdLockInfo(name, kind, places, [.. line.Select((key, i) => new EtcdLockEntry(
            key.Stored.Key,
            key.Stored.Lease,
            key.Stored.CreateRevision,
            i < front ? EtcdLockState.Holding : behind,
            key.Form.IsReader,
            holders[i]?.ToString() ?? key.Stored.Value.ToString(),
            holders[i]?.Requested))]);
    }

    // The folders of IEtcdLocks and of hosted elections decide. Elsewhere, a value that is not a holder's is a proclamation.
    private static bool IsElection(EtcdKey name, IEnumerable<bool> hasOtherValue) =>
        name.ToString().Split('/').SkipLast(1).FirstOrDefault(folder => folder is "locks" or "elections") is { } known
            ? known == "elections"
            : hasOtherValue.All(static has => has);
}
