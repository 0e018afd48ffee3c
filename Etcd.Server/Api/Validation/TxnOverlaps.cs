using Etcd.Protocol.Errors;
using Etcd.Protocol.Wire;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;

namespace Etcd.Server.Api.Validation;

/// <summary>
/// Finds keys that a transaction writes twice, by etcd's rules: the puts in a list of operations must not overlap each other,
/// the deletes of the list, or the deletes of earlier nested transactions. The two branches of a nested transaction exclude
/// each other and may put the same key. A delete after a nested put is allowed, as in etcd.
/// </summary>
internal static class TxnOverlaps
{
    /// <summary>Checks a list of operations, including nested ones.</summary>
    /// <param name="ops">The operations, already validated one by one.</param>
    /// <returns>"duplicate key given in txn request", or null.</returns>
    public static EtcdError? Check(TxnOps ops) => TryCollect(ops, out _, out _) ? null : EtcdErrors.DuplicateKey;

    private static bool TryCollect(TxnOps ops, out HashSet<ReadOnlyMemory<byte>> puts, out KeySpans deletes)
    {
        puts = new HashSet<ReadOnlyMemory<byte>>(KeyContentComparer.Instance);
        deletes = new KeySpans();
        foreach (TxnOp op in ops)
        {
            if (op.Kind == TxnOpKind.DeleteRange)
                deletes.Add(BytesField(op.Payload, 1), BytesField(op.Payload, 2));
        }

        foreach (TxnOp op in ops)
        {
            if (op.Nested is { } nested && !TryAddNested(nested, puts, deletes))
                return false;
        }

        foreach (TxnOp op in ops)
        {
            if (op.Kind == TxnOpKind.Put && !TryAddPut(BytesField(op.Payload, 1), puts, deletes))
                return false;
        }

        return true;
    }

    private static bool TryAddNested(TxnRequestTree txn, HashSet<ReadOnlyMemory<byte>> puts, KeySpans deletes)
    {
        if (!TryCollect(txn.Success, out HashSet<ReadOnlyMemory<byte>> putsThen, out KeySpans deletesThen)
            || !TryCollect(txn.Failure, out HashSet<ReadOnlyMemory<byte>> putsElse, out KeySpans deletesElse))
        {
            return false;
        }

        foreach (ReadOnlyMemory<byte> key in putsThen)
        {
            if (!TryAddPut(key, puts, deletes))
                return false;
        }

        foreach (ReadOnlyMemory<byte> key in putsElse)
        {
            if (deletes.Contains(key) || (!puts.Add(key) && !putsThen.Contains(key)))
                return false;
        }

        deletes.AddAll(deletesThen);
        deletes.AddAll(deletesElse);
        return true;
    }

    private static bool TryAddPut(ReadOnlyMemory<byte> key, HashSet<ReadOnlyMemory<byte>> puts, KeySpans deletes) =>
        !deletes.Contains(key) && puts.Add(key);

    private static ReadOnlyMemory<byte> BytesField(ReadOnlyMemory<byte> message, int field)
    {
        ReadOnlyMemory<byte> found = default;
        var reader = new ProtoReader(message.Span);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            if (tag == ProtoWriter.Tag(field, ProtoWireType.LengthDelimited))
                found = message.Slice(reader, out reader);
            else
                reader.Skip(tag);
        }

        return found;
    }
}
