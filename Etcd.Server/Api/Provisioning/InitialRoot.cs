using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Provisioning;

/// <summary>
/// Enables authentication in a cluster that never had it (--initial-root-password). Each step is an ordinary log entry that follows from
/// the replicated state and overwrites nothing, so all members may do this at once, and any of them continues after a crash.
/// </summary>
internal sealed class InitialRoot(StartupProposals proposals, CallerAuth auth, ILogger logger)
{
    /// <summary>Completes once authentication is enabled, or known to be disabled on purpose. The member must have caught up.</summary>
    public async Task EnableAsync(string password, CancellationToken stopping)
    {
        var hash = new Lazy<string>(() => Convert.ToBase64String(PasswordHash.Make(password, auth.Options.PasswordCost)));
        while (auth.Current is { WasEnabled: null } state)
        {
            AuthChange step = NextStep(state, hash);
            if (await proposals.TryAsync(step, user: null, stopping) && step.Kind == RaftCommandKind.AuthEnable)
                AuthLogMessages.EnabledAtStart(logger);
        }

        AuthSnapshot now = auth.Current;
        if (!now.IsEnabled)
            AuthLogMessages.StaysDisabled(logger);
        else if (!now.Users.TryGetValue(AuthUser.Root, out AuthUser? root) || !PasswordHash.Matches(root.PasswordHash, password))
            AuthLogMessages.StoredPasswordKept(logger);
    }

    private static AuthChange NextStep(AuthSnapshot state, Lazy<string> hash)
    {
        if (!state.Users.TryGetValue(AuthUser.Root, out AuthUser? root))
            return new(RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = AuthUser.Root, HashedPassword = hash.Value });

        if (!state.Roles.ContainsKey(AuthRole.Root))
            return new(RaftCommandKind.AuthRoleAdd, new AuthRoleAddRequest { Name = AuthRole.Root });

        return root.IsRoot
            ? new(RaftCommandKind.AuthEnable, new AuthEnableRequest())
            : new(RaftCommandKind.AuthUserGrantRole, new AuthUserGrantRoleRequest { User = AuthUser.Root, Role = AuthRole.Root });
    }
}
