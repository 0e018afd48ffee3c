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

    private static EtcdCompare Unchanged(EtcdKey key, EtcdKeyValue? seen) => EtcdCompare.ModRevision(key).EqualTo(seen?.ModRevision ?? 0);
}
