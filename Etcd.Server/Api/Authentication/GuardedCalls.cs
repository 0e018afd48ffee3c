using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Grpc.Core;

namespace Etcd.Server.Api.Authentication;

/// <summary>Proposals on behalf of a caller. Permissions are checked when the command is applied.</summary>
internal static class GuardedCalls
{
    /// <summary>As <see cref="IProposals.ProposeAsync"/>, with the user's name in the command.</summary>
    /// <returns>May also fail with InvalidAuthToken, at the reserve, or at the user's limit.</returns>
    public static Task<ApplyOutcome> ProposeAsync(this ApiContext api, RaftCommand command, ServerCallContext call)
    {
        command.Cancellation = call.CancellationToken;
        command.Call = call.Memory();
        if (api.AdmitWrite(command, command.Call, out long cost) is { } refusal)
            return Task.FromException<ApplyOutcome>(refusal.ToException());

        Task<ApplyOutcome> proposed = api.Auth.IsEnabled ? IdentifyAndProposeAsync(api, command, call) : api.Proposals.ProposeAsync(command);
        if (proposed.IsFaulted)
            api.RefundWrite(command.Call, cost);
        else
            command.Call.Caller?.CountWritten(cost);

        return proposed;
    }

    private static async Task<ApplyOutcome> IdentifyAndProposeAsync(ApiContext api, RaftCommand command, ServerCallContext call)
    {
        command.Identify(await api.Auth.IdentifyOrAnonymousAsync(call));
        return await api.Proposals.ProposeAsync(command);
    }
}
