using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>
/// An operation in a transaction. The object also identifies its result: pass it to <see cref="EtcdTxnResult.ResultOf{TResult}"/>. It can be used in
/// several transactions.
/// </summary>
/// <example>
/// <code>
/// EtcdOp&lt;EtcdRangeResult&gt; before = EtcdOp.Get("config/color");
/// EtcdOp&lt;EtcdPutResult&gt; put = EtcdOp.Put("config/color", "blue");
/// EtcdTxnResult result = await client.Kv.CommitAsync(new EtcdTxn().Then(before, put));
/// Console.WriteLine($"{result.ResultOf(before).Count} before, revision {result.ResultOf(put).Revision} now");
/// </code>
/// </example>
public abstract class EtcdOp
{
    private protected EtcdOp()
    {
    }

    /// <summary>What it does.</summary>
    public EtcdOpKind Kind { get; private init; }

    /// <summary>Its key or keys, without the client's namespace. Empty for a nested transaction.</summary>
    public EtcdRange Range { get; private init; }

    /// <summary>The value of a put; empty for other operations.</summary>
    public EtcdValue Value { get; private init; }

    /// <summary>The options that it was created with, such as the <see cref="EtcdPutOptions"/> of a put; null for none.</summary>
    public EtcdCallOptions? Options { get; private init; }

    /// <summary>The nested transaction; null for other operations.</summary>
    public EtcdTxn? Transaction { get; private init; }

    internal bool OnlyReads => Kind == EtcdOpKind.Get || Transaction is { OnlyReads: true };

    /// <summary>Reads one key.</summary>
    public static EtcdOp<EtcdRangeResult> Get(EtcdKey key, EtcdRangeOptions? options = null) => Get(EtcdRange.Single(key), options);

    /// <summary>Reads a range.</summary>
    public static EtcdOp<EtcdRangeResult> Get(EtcdRange range, EtcdRangeOptions? options = null) =>
        new GetOp { Kind = EtcdOpKind.Get, Range = Checked(range), Options = options };

    /// <summary>Writes a key.</summary>
    public static EtcdOp<EtcdPutResult> Put(EtcdKey key, EtcdValue value, EtcdPutOptions? options = null) =>
        new PutOp { Kind = EtcdOpKind.Put, Range = Checked(EtcdRange.Single(key)), Value = value, Options = options };

    /// <summary>Deletes one key.</summary>
    public static EtcdOp<EtcdDeleteResult> Delete(EtcdKey key, EtcdDeleteOptions? options = null) => Delete(EtcdRange.Single(key), options);

    /// <summary>Deletes the keys of a range.</summary>
    public static EtcdOp<EtcdDeleteResult> Delete(EtcdRange range, EtcdDeleteOptions? options = null) =>
        new DeleteOp { Kind = EtcdOpKind.Delete, Range = Checked(range), Options = options };

    /// <summary>Runs a nested transaction.</summary>
    public static EtcdOp<EtcdTxnResult> Txn(EtcdTxn transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return new TxnOp { Kind = EtcdOpKind.Txn, Transaction = transaction };
    }

    /// <summary>The kind and the keys, without the value.</summary>
    public override string ToString() => Transaction is null ? $"{Kind} {Range}" : $"{Kind}";

    /// <summary>Creates the message. A nested transaction's plan is kept to read its result.</summary>
    internal abstract RequestOp ToMessage(EtcdKey prefix, out EtcdTxnPlan? nested);

    private static EtcdRange Checked(EtcdRange key) => key.Start.IsEmpty ? throw new ArgumentException("A key must not be empty.", nameof(key)) : key;

    private sealed class GetOp : EtcdOp<EtcdRangeResult>
    {
        internal override RequestOp ToMessage(EtcdKey prefix, out EtcdTxnPlan? nested)
        {
            nested = null;
            return new RequestOp { RequestRange = KvRequests.Range(Range.Below(prefix), (EtcdRangeOptions?)Options) };
        }

        internal override EtcdRangeResult Read(ResponseOp response, EtcdTxnPlan? nested, int prefixLength) =>
            new(response.ResponseRange, prefixLength);
    }

    private sealed class PutOp : EtcdOp<EtcdPutResult>
    {
        internal override RequestOp ToMessage(EtcdKey prefix, out EtcdTxnPlan? nested)
        {
            nested = null;
            return new RequestOp { RequestPut = KvRequests.Put(prefix.Append(Range.Start), Value, (EtcdPutOptions?)Options) };
        }

        internal override EtcdPutResult Read(ResponseOp response, EtcdTxnPlan? nested, int prefixLength) =>
            new(EtcdHeader.From(response.ResponsePut.Header), EtcdKeyValue.From(response.ResponsePut.PrevKv, prefixLength));
    }

    private sealed class DeleteOp : EtcdOp<EtcdDeleteResult>
    {
        internal override RequestOp ToMessage(EtcdKey prefix, out EtcdTxnPlan? nested)
        {
            nested = null;
            return new RequestOp { RequestDeleteRange = KvRequests.Delete(Range.Below(prefix), (EtcdDeleteOptions?)Options) };
        }

        internal override EtcdDeleteResult Read(ResponseOp response, EtcdTxnPlan? nested, int prefixLength)
        {
            DeleteRangeResponse message = response.ResponseDeleteRange;
            return new(EtcdHeader.From(message.Header), message.Deleted, EtcdKeyValue.From(message.PrevKvs, prefixLength));
        }
    }

    private sealed class TxnOp : EtcdOp<EtcdTxnResult>
    {
        internal override RequestOp ToMessage(EtcdKey prefix, out EtcdTxnPlan? nested)
        {
            nested = Transaction!.ToPlan(prefix);
            return new RequestOp { RequestTxn = nested.Request };
        }

        internal override EtcdTxnResult Read(ResponseOp response, EtcdTxnPlan? nested, int prefixLength) =>
            new(nested!, response.ResponseTxn, prefixLength);
    }
}

/// <summary>An operation with a typed result.</summary>
public abstract class EtcdOp<TResult> : EtcdOp
{
    private protected EtcdOp()
    {
    }

    internal abstract TResult Read(ResponseOp response, EtcdTxnPlan? nested, int prefixLength);
}

/// <summary>What an operation in a transaction does.</summary>
public enum EtcdOpKind
{
    /// <summary>It reads keys.</summary>
    Get,

    /// <summary>It writes a key.</summary>
    Put,

    /// <summary>It deletes keys.</summary>
    Delete,

    /// <summary>It runs a nested transaction.</summary>
    Txn,
}
