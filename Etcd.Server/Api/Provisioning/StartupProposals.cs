using Etcd.Protocol.Errors;
using Etcd.Server.Api.Audit;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Google.Protobuf;

namespace Etcd.Server.Api.Provisioning;

/// <summary>Proposes the changes to users and roles that a member's own flags ask for.</summary>
internal sealed class StartupProposals(IProposals proposals, AuditLog? audit, TimeProvider clock)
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
            if (!ManagedRecord.IsIn(request))
                audit?.ChangedAtStartup(kind, request);

            return true;
        }
        catch (Exception e) when (e is EtcdErrorException or TimeoutException)
        {
            _timeout *= e is TimeoutException ? 2 : 1;
            await Task.Delay(RetryDelay, clock, stopping);
            return false;
        }
    }
}

/// <summary>One log entry that changes users or roles.</summary>
internal readonly record struct AuthChange(RaftCommandKind Kind, IMessage Request)
{
    /// <summary>Access that follows from it, although an administrator may have revoked it; null if there is none.</summary>
    public string? Restores { get; init; }
}
