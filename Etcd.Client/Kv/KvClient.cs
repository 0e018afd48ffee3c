using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>Key-value operations in one namespace.</summary>
internal sealed partial class KvClient(EtcdConnection connection, EtcdKey prefix) : IEtcdKv
{
    private readonly CallExecutor _callExecutor = connection.CallExecutor;

    public ValueTask<EtcdKeyValue?> GetAsync(EtcdKey key, EtcdGetOptions? options, CancellationToken cancellationToken) => _callExecutor.CallAsync(
        RpcMethods.Range,
        KvRequests.Range(EtcdRange.Single(Below(key)), options),
        options,
        prefix.Length,
        static (fields, prefixLength) => fields.TakeItems(prefixLength) is [var item, ..] ? item : null,
        cancellationToken);

    public ValueTask<EtcdRangeResult> GetRangeAsync(EtcdRange range, EtcdRangeOptions? options, CancellationToken cancellationToken) => _callExecutor.CallAsync(
        RpcMethods.Range,
        KvRequests.Range(Below(range), options),
        options,
        prefix.Length,
        static (fields, prefixLength) => new EtcdRangeResult(fields, prefixLength),
        cancellationToken);

    public ValueTask<long> CountAsync(EtcdRange range, EtcdGetOptions? options, CancellationToken cancellationToken)
    {
        RangeRequest request = KvRequests.Range(Below(range), options);
        request.CountOnly = true;
        return _callExecutor.CallAsync(RpcMethods.Range, request, options, 0, static (fields, _) => fields.Count, cancellationToken);
    }

    public ValueTask<EtcdPutResult> PutAsync(EtcdKey key, EtcdValue value, EtcdPutOptions? options, CancellationToken cancellationToken) => _callExecutor.WriteAsync(
        RpcMethods.Put,
        KvRequests.Put(Below(key), value, options),
        options,
        prefix.Length,
        static (response, prefixLength) => new EtcdPutResult(EtcdHeader.From(response.Header), EtcdKeyValue.From(response.PrevKv, prefixLength)),
        cancellationToken);

    public ValueTask<EtcdDeleteResult> DeleteAsync(EtcdRange range, EtcdDeleteOptions? options, CancellationToken cancellationToken) => _callExecutor.WriteAsync(
        RpcMethods.DeleteRange,
        KvRequests.Delete(Below(range), options),
        options,
        prefix.Length,
        static (response, prefixLength) => new EtcdDeleteResult(
            EtcdHeader.From(response.Header), response.Deleted, EtcdKeyValue.From(response.PrevKvs, prefixLength)),
        cancellationToken);

    public async ValueTask<EtcdTxnResult> CommitAsync(EtcdTxn transaction, EtcdCallOptions? options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        EtcdTxnPlan plan = transaction.ToPlan(prefix);
        connection.Placeholders.Check(plan.Request);
        TxnResponse response = transaction.OnlyReads
            ? await _callExecutor.CallAsync(RpcMethods.ReadTxn, plan.Request, options, cancellationToken).ConfigureAwait(false)
            : await _callExecutor.WriteAsync(RpcMethods.Txn, plan.Request, options, 0, static (txn, _) => txn, cancellationToken).ConfigureAwait(false);
        return new EtcdTxnResult(plan, response, prefix.Length);
    }

    public ValueTask<EtcdHeader> CompactAsync(long revision, EtcdCompactOptions? options, CancellationToken cancellationToken)
    {
        var request = new CompactionRequest { Revision = revision, Physical = options is { Physical: true } };
        return _callExecutor.CallAsync(RpcMethods.Compact, request, options, 0, static (response, _) => EtcdHeader.From(response.Header), cancellationToken);
    }

    // The server would reject an empty key, but with the namespace in front it is no longer empty.
    private EtcdKey Below(EtcdKey key)
    {
        EtcdKey full = key.IsEmpty ? throw EmptyKey(nameof(key)) : prefix.Append(key);
        connection.Placeholders.Check(full.Span);
        return full;
    }

    private EtcdRange Below(EtcdRange range)
    {
        EtcdRange full = range.Start.IsEmpty ? throw EmptyKey(nameof(range)) : range.Below(prefix);
        connection.Placeholders.Check(full.Start.Span);
        return full;
    }

    private static ArgumentException EmptyKey(string name) => new("A key must not be empty.", name);
}
