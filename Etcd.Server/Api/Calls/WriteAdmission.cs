using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Proposals;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Grpc.Core;

namespace Etcd.Server.Api.Calls;

/// <summary>Charges writes and leases to their callers (docs/sizing.md#fair-shares).</summary>
internal static class WriteAdmission
{
    /// <summary>Applies the user's limit and the reserve to a command that is about to be proposed.</summary>
    /// <returns>The error for the client; null if it is admitted.</returns>
    public static EtcdError? AdmitWrite(this ApiContext api, RaftCommand command, Reservation call, out long cost)
    {
        cost = CostOf(command);
        if (cost == 0)
            return null;

        if (api.Admission.ChargeWrite(call, cost) is { } excess)
            return excess;

        if (!api.Reserve.IsOn)
            return null;

        // A lease takes more of the index than of the store. Values take none of it.
        long space = command.Kind == RaftCommandKind.LeaseGrant ? Server.Lease.LeaseManager.LeaseBytes / 2 : cost;
        long index = command.Kind == RaftCommandKind.Put ? space - new PutRequestView(command.Payload.Span).Value.Length - command.CopiedBytes
            : command.StateBytes > 0 ? command.StateBytes
            : Math.Min(space, SpaceReserve.SmallBytes);
        EtcdError? refusal = api.Reserve.Admit(call, space, cost <= SpaceReserve.SmallBytes && IsLeased(command), index);
        if (refusal is not null)
            api.Admission.RefundWrite(call, cost);

        return refusal;
    }

    /// <summary>
    /// Undoes <see cref="AdmitWrite"/> for a command that was refused immediately, so that its client is not charged per retry.
    /// </summary>
    public static void RefundWrite(this ApiContext api, Reservation call, long cost)
    {
        api.Admission.RefundWrite(call, cost);
        api.Reserve.Refund(call);
    }

    /// <summary>Proposes a grant, and counts the lease for the caller.</summary>
    public static async Task<ApplyOutcome> GrantAsync(this ApiContext api, LeaseId lease, byte[] request, ServerCallContext call)
    {
        Caller? caller = call.Memory().Caller;
        if (caller is not null && api.Admission.BeginGrant(call.Memory(), caller) is { } refusal)
            throw refusal.ToException();

        LeaseId granted = default;
        try
        {
            ApplyOutcome outcome = await api.ProposeAsync(RaftCommand.Create(RaftCommandKind.LeaseGrant, request, api.Auth.UserNameBytes), call);
            granted = lease;
            return outcome;
        }
        catch (Exception e) when (e is OperationCanceledException or RpcException { StatusCode: StatusCode.Unavailable or StatusCode.DeadlineExceeded })
        {
            // The grant may still be applied. If it is not, a sweep drops the lease.
            granted = lease;
            throw;
        }
        finally
        {
            caller?.Leases.End(granted);
        }
    }

    private static long CostOf(RaftCommand command) => command.CopiedBytes + command.Kind switch
    {
        RaftCommandKind.Put => WriteCost.Put(new PutRequestView(command.Payload.Span)),
        RaftCommandKind.Txn => WriteCost.Txn(TxnRequestTree.Read(command.Payload)),
        RaftCommandKind.LeaseGrant => WriteCost.LeaseGrant,
        _ => 0,
    };

    private static bool IsLeased(RaftCommand command) => command.Kind switch
    {
        RaftCommandKind.Put => !new PutRequestView(command.Payload.Span).Lease.IsNone,
        RaftCommandKind.Txn => IsLeased(TxnRequestTree.Read(command.Payload)),
        _ => true,
    };

    private static bool IsLeased(TxnRequestTree txn) => txn.Success.All(IsLeased) && txn.Failure.All(IsLeased);

    private static bool IsLeased(TxnOp op) => op.Kind switch
    {
        TxnOpKind.Put => !new PutRequestView(op.Payload.Span).Lease.IsNone,
        TxnOpKind.Txn => IsLeased(op.Nested!.Value),
        _ => true,
    };
}
