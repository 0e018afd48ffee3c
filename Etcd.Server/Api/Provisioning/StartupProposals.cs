using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Audit;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Api.Provisioning;

/// <summary>Proposes the changes to users and roles that a member's own flags ask for.</summary>
internal sealed class StartupProposals(IProposals proposals, AuditLogger? audit, TimeProvider clock)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    // A proposal that is forwarded to the leader may get lost. The timeout grows, because the cluster may only be slow.
    private TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns false, after a short delay, if another member was faster or there is no quorum.</summary>
    public async Task<bool> TryAsync(AuthChange change, AuthInfo? user, CancellationToken stopping)
    {
        (RaftCommandKind kind, IMessage request) = change;
        var command = RaftCommand.Create(kind, request.ToByteArray());
        if (user is { } who)
            command.Identify(who);

        try
        {
            await proposals.ProposeAsync(command).WaitAsync(_timeout, clock, stopping);
            Record(change, error: null);
            return true;
        }
        catch (Exception e) when (e is EtcdErrorException or TimeoutException)
        {
            // The proposal may still commit, and then nobody else would audit it.
            if (e is TimeoutException or EtcdErrorException { Error.Code: StatusCode.Unavailable, Error.Id: not EtcdErrorId.NoLeader })
                Record(change, (e as EtcdErrorException)?.Error.Text ?? EtcdErrors.Timeout.Text);

            _timeout *= e is TimeoutException ? 2 : 1;
            await Task.Delay(RetryDelay, clock, stopping);
            return false;
        }
    }

    // The cluster's own records contain hashes, and only an overlap among them changes who can sign in.
    private void Record(AuthChange change, string? error)
    {
        if (change.OverlapOf is { } user)
        {
            string operation = change.Kind == RaftCommandKind.AuthRoleGrantPermission ? "UserAddPassword" : "UserRemovePassword";
            audit?.ChangedAtStartup(operation, new AuthUserChangePasswordRequest { Name = user }, error);
        }
        else if (!ManagedUserRecord.IsIn(change.Request))
        {
            string operation = change.Kind == RaftCommandKind.AuthEnable ? change.Kind.ToString() : change.Kind.ToString()["Auth".Length..];
            audit?.ChangedAtStartup(operation, change.Request, error);
        }
    }
}

/// <summary>One log entry that changes users or roles.</summary>
internal readonly record struct AuthChange(RaftCommandKind Kind, IMessage Request)
{
    /// <summary>
    /// Describes access that this change grants although an administrator may have revoked it; null if there is no such access.
    /// </summary>
    public string? Restores { get; init; }

    /// <summary>The user whose second password it adds or removes; null for other changes.</summary>
    public string? OverlapOf { get; init; }
}
