using Etcd.Protocol.Errors;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Calls;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Grpc.Core;

namespace Etcd.Server.Api.Proposals;

/// <summary>
/// Proposes a client's request to Raft; this is the way from the API into the log. A request must first pass the caller's permissions, the
/// space reserve and the user's write limit. The node then queues it for the next batch.
/// </summary>
internal static class RaftProposals
{
    /// <summary>Proposes a command in the caller's name, through <see cref="IProposals.ProposeAsync"/>.</summary>
    /// <returns>The result of applying the command. The task also fails if one of the checks refuses it.</returns>
    public static Task<ApplyOutcome> ProposeAsync(this ApiContext api, RaftCommand command, ServerCallContext call)
    {
        if (!api.Auth.IsEnabled)
            return ProposeAs(AuthInfo.Anonymous, api, command, call);

        ValueTask<AuthInfo> permitted = api.RequirePermissionAsync(command, call);
        return permitted.IsCompletedSuccessfully ? ProposeAs(permitted.Result, api, command, call) : ProposeLaterAsync(permitted, api, command, call);
    }

    private static async Task<ApplyOutcome> ProposeLaterAsync(ValueTask<AuthInfo> permitted, ApiContext api, RaftCommand command, ServerCallContext call) =>
        await ProposeAs(await permitted, api, command, call);

    private static Task<ApplyOutcome> ProposeAs(AuthInfo who, ApiContext api, RaftCommand command, ServerCallContext call)
    {
        // A member that has started without a quorum has clients before it has checked its data against the archive.
        if (api.Status.AwaitsArchive)
            return Task.FromException<ApplyOutcome>((api.Status.Leader.IsNone ? EtcdErrors.NoLeader : EtcdErrors.MemberStalled).ToException());

        command.Identify(who);
        command.Cancellation = call.CancellationToken;
        command.Call = call.Memory();
        if (api.AdmitWrite(command, command.Call, out long cost) is { } refusal)
            return Task.FromException<ApplyOutcome>(refusal.ToException());

        Task<ApplyOutcome> proposed = api.Proposals.ProposeAsync(command);
        if (proposed.IsFaulted)
            api.RefundWrite(command.Call, cost);
        else
            command.Call.Caller?.CountWritten(cost);

        return proposed;
    }
}
