using System.Buffers;
using Etcd.Protocol.Wire;

namespace Etcd.Server.Commands.Requests;

/// <summary>The kind of a transaction's operation, with the field numbers of etcdserverpb.RequestOp's union.</summary>
internal enum TxnOpKind
{
    /// <summary>No field is set.</summary>
    None = 0,

    Range = 1,

    Put = 2,

    DeleteRange = 3,

    /// <summary>A nested transaction.</summary>
    Txn = 4,
}

/// <summary>An operation of a transaction.</summary>
/// <param name="Kind">The kind of operation.</param>
/// <param name="Payload">The encoded operation, unless it is a transaction.</param>
/// <param name="Later">For a nested transaction, the bytes that follow its first part.</param>
internal readonly record struct TxnOp(TxnOpKind Kind, ReadOnlyMemory<byte> Payload, ReadOnlyMemory<byte> Later)
{
    /// <summary>The nested transaction, if the operation is one.</summary>
    public TxnRequestTree? Nested => Kind == TxnOpKind.Txn ? new TxnRequestTree(Payload, Later) : null;

    /// <summary>Reads an etcdserverpb.RequestOp.</summary>
    /// <exception cref="ProtoFormatException">The bytes are malformed.</exception>
    public static TxnOp Read(ReadOnlyMemory<byte> message)
    {
        TxnOp op = default;
        var reader = new ProtoReader(message.Span);
        for (uint tag = reader.ReadTag(); tag != 0; tag = reader.ReadTag())
        {
            // The last field of a union on the wire counts. If the same field occurs again, the parts are merged.
            if (tag >> 3 is < 1 or > 4 || (ProtoWireType)(tag & 7) != ProtoWireType.LengthDelimited || tag >> 3 == (uint)op.Kind)
                reader.Skip(tag);
            else
                op = new TxnOp((TxnOpKind)(tag >> 3), message.Slice(reader, out reader), message[reader.Position..]);
        }

        return op.Later.IsEmpty || op.Kind == TxnOpKind.Txn ? op : op.Merged();
    }

    // Merging encoded messages means concatenating them.
    private TxnOp Merged()
    {
        var merged = new ArrayBufferWriter<byte>(Payload.Length + Later.Length);
        merged.Write(Payload.Span);
        for (ReadOnlyMemory<byte> rest = Later; TxnFields.TryTake(ref rest, ((uint)Kind << 3) | 2, out ReadOnlyMemory<byte> part);)
            merged.Write(part.Span);

        return new TxnOp(Kind, merged.WrittenMemory, default);
    }
}
