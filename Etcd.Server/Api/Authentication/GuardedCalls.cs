using Etcd.Protocol.Errors;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Proposals on behalf of a caller. Apply checks the permissions, but what it denies is already in the WAL and the archive. So they are checked
/// here first.
/// </summary>
internal static class GuardedCalls
{
    /// <summary>As <see cref="IProposals.ProposeAsync"/>, with the user's name in the command.</summary>
    /// <returns>May also fail for lack of permission, at the reserve, or at the user's limit.</returns>
    public static Task<ApplyOutcome> ProposeAsync(this ApiContext api, RaftCommand command, ServerCallContext call)
    {
        if (!api.Auth.IsEnabled)
            return ProposeAs(AuthInfo.Anonymous, api, command, call);

        ValueTask<AuthInfo> permitted = api.RequirePermissionAsync(command, call);
        return permitted.IsCompletedSuccessfully ? ProposeAs(permitted.Result, api, command, call) : ProposeLaterAsync(permitted, api, command, call);
    }

    /// <summary>Refuses a command that apply would deny, and returns its user.</summary>
    /// <param name="api">The node.</param>
    /// <param name="command">The command.</param>
    /// <param name="call">The client's call.</param>
    /// <param name="isSerializable">Whether it is a read that accepts outdated permissions. Otherwise, this member catches up before it refuses.</param>
    public static async ValueTask<AuthInfo> RequirePermissionAsync(
        this ApiContext api, RaftCommand command, ServerCallContext call, bool isSerializable = false)
    {
        bool isCurrent = isSerializable;
        while (true)
        {
            AuthSnapshot rights = api.Auth.Current;
            AuthInfo? who = await api.Auth.IdentifyAsync(call);
            // Apply would let an anonymous command pass if it names no keys.
            EtcdError? refusal = who is null
                ? rights.IsEnabled ? EtcdErrors.UserEmpty : null
                : new RequestPermissions(rights, who.Value, api.Local.Leases) { IsQuick = Trampoline.IsRunning }.Command((int)command.Kind, command.Payload);
            if (rights != api.Auth.Current)
                continue;

            if (refusal is null)
                return who ?? AuthInfo.Anonymous;

            if (Trampoline.IsRunning)
            {
                await Trampoline.LeaveAsync();
                continue;
            }

            if (isCurrent)
                throw refusal.ToException();

            await api.Reads.LinearizeAsync(call.CancellationToken);
            isCurrent = true;
        }
    }

    private static async Task<ApplyOutcome> ProposeLaterAsync(ValueTask<AuthInfo> permitted, ApiContext api, RaftCommand command, ServerCallContext call) =>
        await ProposeAs(await permitted, api, command, call);

    private static Task<ApplyOutcome> ProposeAs(AuthInfo who, ApiContext api, RaftCommand command, ServerCallContext call)
    {
        // A member that has started without a quorum already has clients.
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
