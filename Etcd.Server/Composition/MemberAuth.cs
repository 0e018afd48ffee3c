using Etcd.Server.Admission;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Auth.Validation;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Node;
using Etcd.Server.Storage.Disk;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>Sets up a member's authentication: the identification of callers, external token issuers, the root user and managed users.</summary>
internal sealed class MemberAuth
{
    private readonly MemberContext _context;

    public MemberAuth(MemberContext context, AuthStore store, IMemberStatus status, IReads reads, MemberMetrics metrics)
    {
        _context = context;
        (ServerOptions options, ILogger log) = (context.Options, context.Logger);
        CallerAuthOptions callerOptions = AuthSettings.Callers(options, log);
        Callers = new CallerAuth(store, new TokenValidator(store, OpenIssuers(metrics), status, reads, log), reads, callerOptions);
        ManagedUsers = options.ManagedUsers is { } users ? new ManagedUsers(options.Name, users, Callers, log) : null;
    }

    public CallerAuth Callers { get; }

    /// <summary>Null without --managed-users.</summary>
    public ManagedUsers? ManagedUsers { get; }

    /// <summary>
    /// Enables authentication if there is an initial root password, and provisions the managed users. A member that lacks a quorum gets past
    /// this only if authentication is already enabled.
    /// </summary>
    /// <param name="node">Takes the proposals.</param>
    /// <param name="audit">Records the changes; null without an audit log.</param>
    /// <param name="started">Completes when the member has joined a quorum.</param>
    /// <param name="stopping">Cancels the work.</param>
    public async Task EnableAsync(MemberNode node, AuditLogger? audit, Task started, CancellationToken stopping)
    {
        if (_context.Options.InitialRootPassword is not { } password)
            return;

        if (!Callers.IsEnabled)
            await started;

        var proposals = new StartupProposals(node, audit, _context.Clock);
        await new InitialRoot(proposals, Callers, _context.Logger).EnableAsync(password.Value, stopping);

        // A service that starts with the cluster must find its user. Without a quorum, this continues in the background.
        Task provisioning = ProvisionUsersAsync(proposals, started, stopping);
        if (started.IsCompleted)
            await provisioning;
    }

    /// <summary>
    /// Warns of limits for users that no caller can have, because a misspelled name would leave its user without limits. A certificate names
    /// a caller even without authentication.
    /// </summary>
    public void WarnOfUnusedLimits()
    {
        foreach (string user in _context.Options.UserLimits.Keys.Where(static name => name != UserLimits.Everyone))
        {
            if (Callers.IsEnabled ? !Callers.Current.Users.ContainsKey(user) : !Callers.Options.ByCertificate)
                AdmissionLogMessages.UnknownUser(_context.Logger, user);
        }
    }

    private async Task ProvisionUsersAsync(StartupProposals proposals, Task started, CancellationToken stopping)
    {
        if (ManagedUsers is null)
            return;

        await started.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (started.IsCompletedSuccessfully)
            await ManagedUsers.ProvisionAsync(proposals, stopping);
    }

    private ExternalTokens? OpenIssuers(MemberMetrics metrics)
    {
        (MemberSettings settings, ServerOptions options) = (_context.Settings, _context.Options);
        if (options.InitialIssuers is not { } issuers)
            return null;

        var folder = new DirectoryFiles(_context.Host.Files, settings.Folders.Member, !options.UnsafeNoFsync);
        var dependencies = new IssuerDependencies(folder, metrics.IssuerFailures, metrics.SignInFailures, _context.Clock, _context.Logger, _context.Stopping);
        return new ExternalTokens(options.AuthIssuers, issuers, settings.Memory.QueueBytes / 2, dependencies);
    }
}
