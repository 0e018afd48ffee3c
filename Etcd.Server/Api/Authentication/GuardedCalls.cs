using Etcd.Server.Commands;
using Etcd.Server.Node;
using Grpc.Core;

namespace Etcd.Server.Api.Authentication;

/// <summary>Proposals on behalf of a caller. Permissions are checked when the command is applied.</summary>
internal static class GuardedCalls
{
    /// <summary>As <see cref="IProposals.ProposeAsync"/>, with the user's name in the command.</summary>
    /// <returns>May also fail with InvalidAuthToken.</returns>
    public static Task<ApplyOutcome> ProposeAsync(this ApiContext api, RaftCommand command, ServerCallContext call)
    {
        command.Cancellation = call.CancellationToken;
        return api.Auth.IsEnabled ? IdentifyAndProposeAsync(api, command, call) : api.Proposals.ProposeAsync(command);
    }

    private static async Task<ApplyOutcome> IdentifyAndProposeAsync(ApiContext api, RaftCommand command, ServerCallContext call)
    {
        command.Identify(await api.Auth.IdentifyOrAnonymousAsync(call));
        return await api.Proposals.ProposeAsync(command);
    }
}
