using Etcd.Protocol.Errors;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Checks a caller's permissions before its command is proposed. Apply checks them again, but a command that it denies is already in the WAL
/// and the archive.
/// </summary>
internal static class PermissionChecks
{
    /// <summary>Refuses a command that apply would deny, and returns its user.</summary>
    /// <param name="api">The node.</param>
    /// <param name="command">The command.</param>
    /// <param name="call">The client's call.</param>
    /// <param name="isSerializable">
    /// Whether it is a read that accepts outdated permissions. Otherwise, this member catches up before it refuses.
    /// </param>
    public static async ValueTask<AuthInfo> RequirePermissionAsync(
        this ApiContext api, RaftCommand command, ServerCallContext call, bool isSerializable = false)
    {
        bool isCurrent = isSerializable;
        while (true)
        {
            AuthSnapshot permissions = api.Auth.Current;
            AuthInfo? who = await api.Auth.IdentifyAsync(call);
            // Apply would let an anonymous command pass if it names no keys.
            EtcdError? refusal = who is null
                ? permissions.IsEnabled ? EtcdErrors.UserEmpty : null
                : new RequestPermissions(permissions, who.Value, api.Leases) { IsQuick = Trampoline.IsRunning }
                    .Command((int)command.Kind, command.Payload);
            if (permissions != api.Auth.Current)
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
}
