using Etcd.Protocol.Wire;

namespace Etcd.Server.Commands.Requests;

/// <summary>
/// An etcdserverpb.TxnRequest, read in place. It allocates no object per condition or operation, because a nested transaction
/// takes only four bytes, and every member must be able to apply the longest request. Immutable; any thread.
/// </summary>
internal readonly struct TxnRequestTree
{
    /// <summary>
    /// The most levels of nested transactions. The limit on operations is reached long before (each level takes at least one of 128), but is
    /// checked later. This one keeps a hostile request from exhausting the stack.
    /// </summary>
    private const int DepthMax = 500;

    private const uint CompareTag = (1 << 3) | 2;
    private const uint SuccessTag = (2 << 3) | 2;
    private const uint FailureTag = (3 << 3) | 2;

    private readonly ReadOnlyMemory<byte> _first;
    private readonly ReadOnlyMemory<byte> _later;

    /// <param name="first">The encoded request.</param>
    /// <param name="later">The rest of the operation that it is nested in. If that repeats the field, the parts are merged.</param>
    internal TxnRequestTree(ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> later) => (_first, _later) = (first, later);

    public TxnCompares Compares => new(new TxnFields(_first, _later, CompareTag));

    /// <summary>The operations to run if all conditions hold.</summary>
    public TxnOps Success => new(new TxnFields(_first, _later, SuccessTag));

    /// <summary>The operations to run otherwise.</summary>
    public TxnOps Failure => new(new TxnFields(_first, _later, FailureTag));

    /// <summary>
    /// Whether every operation is a range, so that the transaction need not go through the log. A nested transaction counts as a write,
    /// whatever it contains, as in etcd.
    /// </summary>
    public bool IsReadOnly => Success.All(static op => op.Kind == TxnOpKind.Range) && Failure.All(static op => op.Kind == TxnOpKind.Range);

    /// <summary>Whether this member's own state is good enough: every operation is a serializable range.</summary>
    public bool IsSerializable => Success.All(IsSerializableRange) && Failure.All(IsSerializableRange);

    /// <summary>Reads a request from the log, which the proposer has checked. Malformed bytes throw when they are reached.</summary>
    /// <param name="message">The encoded request. The result keeps slices of it.</param>
    public static TxnRequestTree Read(ReadOnlyMemory<byte> message) => new(message, default);

    /// <summary>Reads a client's request, and checks its structure.</summary>
    /// <param name="message">The encoded request. The result keeps slices of it.</param>
    /// <param name="keyed">The number of conditions and operations that name a key, at all levels.</param>
    /// <exception cref="ProtoFormatException">The bytes are malformed.</exception>
    public static TxnRequestTree Check(ReadOnlyMemory<byte> message, out int keyed)
    {
        TxnRequestTree txn = Read(message);
        keyed = txn.CountKeyed(depth: 0);
        return txn;
    }

    private static bool IsSerializableRange(TxnOp op) => op.Kind == TxnOpKind.Range && RangeRequestReader.Read(op.Payload.Span).Serializable;

    private static int CountKeyed(TxnOps ops, int depth)
    {
        int count = 0;
        foreach (TxnOp op in ops)
            count += op.Nested?.CountKeyed(depth + 1) ?? 1;

        return count;
    }

    private int CountKeyed(int depth)
    {
        if (depth > DepthMax)
            throw new ProtoFormatException(ProtoFault.TooDeep, 0);

        int count = 0;
        foreach (CompareCondition _ in Compares)
            count++;

        return count + CountKeyed(Success, depth) + CountKeyed(Failure, depth);
    }
}

/// <summary>The occurrences of one repeated field of a transaction.</summary>
internal struct TxnFields(ReadOnlyMemory<byte> rest, ReadOnlyMemory<byte> later, uint wanted)
{
    private const uint NestedTag = ((int)TxnOpKind.Txn << 3) | 2;

    public ReadOnlyMemory<byte> Current { get; private set; }

    public readonly int Count()
    {
        int count = 0;
        for (TxnFields copy = this; copy.MoveNext();)
            count++;

        return count;
    }

    public bool MoveNext()
    {
        ReadOnlyMemory<byte> found;
        while (!TryTake(ref rest, wanted, out found))
        {
            if (!TryTake(ref later, NestedTag, out rest))
                return false;
        }

        Current = found;
        return true;
    }

    internal static bool TryTake(ref ReadOnlyMemory<byte> message, uint wanted, out ReadOnlyMemory<byte> value)
    {
        var reader = new ProtoReader(message.Span);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            if (tag == wanted)
            {
                value = message.Slice(reader, out reader);
                message = message[reader.Position..];
                return true;
            }

            reader.Skip(tag);
        }

        (message, value) = (default, default);
        return false;
    }
}

/// <summary>The conditions of a transaction.</summary>
internal struct TxnCompares(TxnFields fields)
{
    public readonly int Count => fields.Count();

    public readonly CompareCondition Current => new(fields.Current);

    public readonly TxnCompares GetEnumerator() => this;

    public bool MoveNext() => fields.MoveNext();
}

/// <summary>The operations of one branch.</summary>
internal struct TxnOps(TxnFields fields)
{
    public readonly int Count => fields.Count();

    public readonly TxnOp Current => TxnOp.Read(fields.Current);

    public readonly TxnOps GetEnumerator() => this;

    public bool MoveNext() => fields.MoveNext();

    public readonly bool All(Func<TxnOp, bool> test)
    {
        foreach (TxnOp op in this)
        {
            if (!test(op))
                return false;
        }

        return true;
    }
}
