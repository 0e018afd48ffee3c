using Etcd.Browser.Keys;
using Etcd.Client;

namespace Etcd.Browser.Values;

/// <summary>The result of a conditional write.</summary>
/// <param name="IsDone">Whether the write was applied. If not, somebody else changed the key first.</param>
/// <param name="Revision">The store's revision afterwards.</param>
/// <param name="Now">The key afterwards; null if it does not exist.</param>
internal readonly record struct WriteResult(bool IsDone, long Revision, EtcdKeyValue? Now);

/// <summary>Writes keys only if nobody has changed them since they were read.</summary>
internal static class KeyWriter
{
    private const int NamesMax = 5;

    /// <summary>Writes a value. The key keeps its lease.</summary>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="seen">The key as it was read; null to create it.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public static async Task<WriteResult> PutAsync(IEtcdKv kv, EtcdKey key, EtcdValue value, EtcdKeyValue? seen, CancellationToken cancellationToken)
    {
        var read = EtcdOp.Get(key);
        EtcdTxn transaction = new EtcdTxn()
            .If(Unchanged(key, seen))
            .Then(EtcdOp.Put(key, value, new EtcdPutOptions { KeepLease = seen is not null }), read)
            .Else(read);
        EtcdTxnResult result = await kv.CommitAsync(transaction, null, cancellationToken);
        return new(result.Succeeded, result.Revision, result.ResultOf(read).Items is [var now] ? now : null);
    }

    public static async Task<WriteResult> DeleteAsync(IEtcdKv kv, EtcdKeyValue seen, CancellationToken cancellationToken)
    {
        var read = EtcdOp.Get(seen.Key);
        EtcdTxnResult result = await kv.CommitAsync(
            new EtcdTxn().If(Unchanged(seen.Key, seen)).Then(EtcdOp.Delete(seen.Key)).Else(read), null, cancellationToken);
        return new(result.Succeeded, result.Revision, !result.Succeeded && result.ResultOf(read).Items is [var now] ? now : null);
    }

    /// <summary>Deletes a range, unless one of its keys was written after a revision. Keys that were deleted since do not matter.</summary>
    /// <returns>The keys that were written; empty if the range was deleted.</returns>
    public static async Task<EtcdKey[]> DeleteAsync(IEtcdKv kv, EtcdRange range, long seen, CancellationToken cancellationToken)
    {
        var read = EtcdOp.Get(range, new EtcdRangeOptions { KeysOnly = true, MinModRevision = seen + 1, Limit = NamesMax + 1 });
        EtcdTxnResult result = await kv.CommitAsync(
            new EtcdTxn().If(EtcdCompare.ModRevision(range).LessThan(seen + 1)).Then(EtcdOp.Delete(range)).Else(read), null, cancellationToken);
        return result.Succeeded ? [] : [.. result.ResultOf(read).Items.Select(static item => item.Key)];
    }

    /// <summary>Revokes a lease, unless keys were attached to it since. etcd has no conditional revoke, so that is checked just before.</summary>
    /// <returns>The lease with its current keys; null if it is gone.</returns>
    public static async Task<EtcdLeaseInfo?> RevokeAsync(IEtcdLeases leases, EtcdLeaseInfo seen, CancellationToken cancellationToken)
    {
        EtcdLeaseInfo? now = await leases.TimeToLiveAsync(seen.Id, keys: true, null, cancellationToken);
        if (now is null || now.Keys.Except(seen.Keys).Any())
            return now;

        await leases.RevokeAsync(seen.Id, null, cancellationToken);
        return null;
    }

    /// <summary>The keys that were written or deleted after a revision, and that a rollback would otherwise change.</summary>
    public static async Task<EtcdKey[]> FindChangedAsync(IEtcdClient client, EtcdRange range, long seen) =>
        await client.PlanRollbackAsync(range, EtcdPointInTime.AtRevision(seen))
            .Where(static change => change.Action is EtcdRollbackAction.Restore or EtcdRollbackAction.Delete)
            .Select(static change => change.Key).Take(NamesMax + 1).ToArrayAsync();

    /// <summary>Rolls back the keys that differ between two revisions, except those that have changed again.</summary>
    /// <remarks>It continues if the user navigates away, because half a rollback is useless.</remarks>
    public static async Task<EtcdRollbackResult> RollBackAsync(IEtcdClient client, EtcdRange range, long from, long to) =>
        await client.RollbackAsync(range, EtcdPointInTime.AtRevision(to), new() { FromRevision = from, CountOnly = true });

    /// <summary>Starts a question that is asked again because these keys have changed; empty if there are none.</summary>
    public static string DescribeConflict(IReadOnlyList<EtcdKey> keys) => keys.Count == 0 ? ""
        : $"Nothing was written, because these keys have changed meanwhile:\n{string.Join('\n', keys.Take(NamesMax).Select(KeyText.Show))}"
            + (keys.Count > NamesMax ? "\nand more\n\n" : "\n\n");

    private static EtcdCompare Unchanged(EtcdKey key, EtcdKeyValue? seen) => EtcdCompare.ModRevision(key).EqualTo(seen?.ModRevision ?? 0);
}
