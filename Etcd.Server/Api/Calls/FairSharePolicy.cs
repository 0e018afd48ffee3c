using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Api.Kv;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Calls;

/// <summary>Classifies a request for fair sharing: returns its kind of work and its length.</summary>
internal delegate (WorkKind Kind, int Bytes) FairShareRule(object request);

/// <summary>Classifies the calls of each method for fair sharing (docs/sizing.md#fair-shares). An unlisted method counts as a write.</summary>
internal static class FairSharePolicy
{
    private const int SmallDeleteBytes = 1024;

    /// <returns>Null if the method's calls never wait. Only their limit of open calls applies.</returns>
    public static FairShareRule? Of(IMethod method) => (method.ServiceName, method.Name) switch
    {
        ("etcdserverpb.Auth" or "etcdserverpb.Cluster" or "etcdserverpb.Maintenance", _) => null,
        ("grpc.health.v1.Health" or "historypb.History" or "restorepb.Restore" or "usagepb.Usage", _) => null,
        (_, "Observe") => null,
        (_, "Range" or "RangeStream") => OfRange,
        (_, "Put" or "DeleteRange" or "Txn" or "Compact") => OfCommand,
        (_, "LeaseRevoke" or "Unlock" or "Resign") => Always(WorkKind.Relief),
        (_, "LeaseTimeToLive" or "Leader") => Always(WorkKind.Read),
        (_, "LeaseLeases") => Always(WorkKind.List),
        _ => Always(WorkKind.Write),
    };

    /// <summary>The rule for a <see cref="RaftCommand"/>.</summary>
    /// <exception cref="ProtoFormatException">The request is malformed.</exception>
    public static (WorkKind Kind, int Bytes) OfCommand(object request)
    {
        var command = (RaftCommand)request;
        bool isSmall = command.Payload.Length <= SmallDeleteBytes;
        WorkKind kind = command.Kind switch
        {
            RaftCommandKind.Compaction => WorkKind.Relief,
            RaftCommandKind.DeleteRange when isSmall && !ReturnsRange(new DeleteRangeRequestView(command.Payload.Span)) => WorkKind.Relief,
            RaftCommandKind.Txn when TxnRequestTree.Read(command.Payload).IsReadOnly => WorkKind.List,
            RaftCommandKind.Txn when isSmall && IsRelease(TxnRequestTree.Read(command.Payload)) => WorkKind.Relief,
            _ => WorkKind.Write,
        };
        return (kind, command.Payload.Length);
    }

    private static (WorkKind Kind, int Bytes) OfRange(object request)
    {
        ReadOnlySpan<byte> range = ((RangeExchange)request).Request;
        return (RangeRequestReader.Read(range).RangeEnd.IsEmpty ? WorkKind.Read : WorkKind.List, range.Length);
    }

    private static FairShareRule Always(WorkKind kind) => request => (kind, ((IMessage)request).CalculateSize());

    private static bool ReturnsRange(in DeleteRangeRequestView delete) => delete.PrevKv && !delete.RangeEnd.IsEmpty;

    // A lock is released by a transaction that compares and deletes.
    private static bool IsRelease(TxnRequestTree txn)
    {
        foreach (CompareCondition compare in txn.Compares)
        {
            if (!compare.RangeEnd.IsEmpty)
                return false;
        }

        return txn.Success.All(IsSingleDelete) && txn.Failure.All(IsSingleDelete);

        static bool IsSingleDelete(TxnOp op) => op.Kind == TxnOpKind.DeleteRange && new DeleteRangeRequestView(op.Payload.Span).RangeEnd.IsEmpty;
    }
}
