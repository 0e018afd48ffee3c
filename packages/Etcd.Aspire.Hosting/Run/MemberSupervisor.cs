using Aspire.Hosting.Start;
using Etcd.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Run;

/// <summary>
/// Restarts members whose process died, which Aspire does not do. A member that was stopped, by a command or with the application, passes through the
/// state Stopping and stays stopped. A member that was removed from the cluster is not restarted.
/// </summary>
internal sealed partial class MemberSupervisor(
    DistributedApplicationModel model,
    ResourceNotificationService notifications,
    ResourceCommandService commands,
    ResourceLoggerService loggers,
    ClusterClients clients,
    ClusterDirectories folders,
    ILogger<MemberSupervisor> log,
    TimeProvider? clock = null) : BackgroundService, IHostedLifecycleService
{
    private readonly TimeProvider _clock = clock ?? TimeProvider.System;
    private readonly Dictionary<EtcdMemberResource, (string? State, RestartPolicy Policy)> _known = [];

    private IEnumerable<EtcdMemberResource> Members => model.Resources.OfType<EtcdClusterResource>().SelectMany(static c => c.Members);

    /// <summary>Stops the cluster's users before its members: releasing locks and leases takes long without the cluster.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        // A suspended process cannot handle the signal to stop.
        foreach (EtcdMemberResource member in Members.Where(static m => m.IsPaused))
            await MemberProcess.ResumeAsync(member, notifications);

        IEnumerable<IResource> users =
            model.Resources.Where(r => r.Annotations.OfType<WaitAnnotation>().Any(wait => wait.Resource is EtcdClusterResource));
        await Task.WhenAll(users.Select(r => StopUserAsync(r, cancellationToken)));
        await StopAsync(cancellationToken);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Releases the clusters' data directories, once no member uses them.</summary>
    public Task StoppedAsync(CancellationToken cancellationToken)
    {
        folders.Dispose();
        return Task.CompletedTask;
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await foreach (ResourceEvent e in notifications.WatchAsync(stoppingToken))
            {
                if (e.Resource is EtcdMemberResource member)
                    await ObserveAsync(member, e, stoppingToken);
            }
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // This service stops before the host does, and the host would report the cancellation as a failure.
        }
    }

    [LoggerMessage(LogLevel.Warning, "{Member} exited with code {ExitCode}; restarting it in {Seconds} s.{Cause}")]
    private static partial void LogRestart(ILogger logger, string member, int? exitCode, double seconds, string cause);

    [LoggerMessage(LogLevel.Error, "{Member} was removed from the cluster. The command Replace adds a new member in its place.")]
    private static partial void LogRemoved(ILogger logger, string member);

    [LoggerMessage(LogLevel.Error, "{Member} cannot start. {Reason}")]
    private static partial void LogCannotStart(ILogger logger, string member, string reason);

    [LoggerMessage(LogLevel.Error, "Failed to restart {Member}: {Reason}")]
    private static partial void LogNotStarted(ILogger logger, string member, string? reason);

    /// <summary>The stop command polls with a backoff, and returns up to three seconds after the process has exited.</summary>
    private async Task StopUserAsync(IResource user, CancellationToken cancellationToken)
    {
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task exited = notifications.WatchAsync(done.Token)
            .Where(e => e.Resource == user && IsDead(e.Snapshot.State?.Text))
            .DistinctBy(static e => e.ResourceId).Take(user.GetReplicaCount()).CountAsync(done.Token).AsTask();
        await Task.WhenAny(exited, commands.ExecuteCommandAsync(user, KnownResourceCommands.StopCommand, done.Token));
        await done.CancelAsync();
    }

    private async Task ObserveAsync(EtcdMemberResource member, ResourceEvent e, CancellationToken stoppingToken)
    {
        (string? before, RestartPolicy policy) = _known.GetValueOrDefault(member, (null, new RestartPolicy()));
        string? now = e.Snapshot.State?.Text;
        _known[member] = (now, policy);
        if (now == before)
            return;

        if (now == KnownResourceStates.Running && !MemberState.IsAlive(before))
        {
            member.IsRemoved = false;
            member.IsLeaving = false;
            policy.Started(_clock.GetUtcNow());
        }
        else if (now == KnownResourceStates.Stopping && member.IsPaused)
        {
            await MemberProcess.ResumeAsync(member, notifications);
        }
        else if (IsDead(now))
        {
            member.IsPaused = false;
            if (!member.IsLeaving && (MemberState.IsAlive(before) || before == KnownResourceStates.Starting))
                _ = RestartAsync(member, e, policy.Died(_clock.GetUtcNow()), stoppingToken);
        }
    }

    private async Task RestartAsync(EtcdMemberResource member, ResourceEvent e, TimeSpan delay, CancellationToken stoppingToken)
    {
        // No restart helps, and a member that never started has no output that names the cause.
        if (await member.Parent.FindPasswordFaultAsync(stoppingToken) is { } fault)
        {
            LogCannotStart(log, member.Name, fault);
            LogCannotStart(loggers.GetLogger(member), member.Name, fault);
            return;
        }

        // A removed member exits with 0, or with 2 if etcd 3.5 panics on a status request that arrives meanwhile.
        // For any other code, do not ask the other members: without a quorum they answer late.
        member.IsRemoved = e.Snapshot.ExitCode is 0 or 2 && await WasRemovedAsync(member, stoppingToken);
        if (member.IsRemoved)
        {
            LogRemoved(log, member.Name);
            LogRemoved(loggers.GetLogger(member), member.Name);
            return;
        }

        string cause = await FatalError.FindAsync(loggers, e.ResourceId, stoppingToken) is { } error ? $" Cause: {error}" : "";
        LogRestart(log, member.Name, e.Snapshot.ExitCode, delay.TotalSeconds, cause);
        LogRestart(loggers.GetLogger(member), member.Name, e.Snapshot.ExitCode, delay.TotalSeconds, cause);
        await Task.Delay(delay, _clock, stoppingToken);
        // A command has removed it from the cluster meanwhile, and a restarted process would get in that command's way.
        if (member.IsLeaving)
            return;

        if (notifications.TryGetCurrentState(e.ResourceId, out ResourceEvent? current) && !IsDead(current.Snapshot.State?.Text))
        {
            // It is already running again, and the start command would restart it.
            return;
        }

        ExecuteCommandResult result = await commands.ExecuteCommandAsync(e.ResourceId, KnownResourceCommands.StartCommand, stoppingToken);
        if (!result.Success)
            LogNotStarted(log, member.Name, result.Message);
    }

    /// <summary>Asks the rest of the cluster whether the member was removed.</summary>
    private async Task<bool> WasRemovedAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        try
        {
            EtcdClient client = await clients.GetAsync(member.Parent, cancellationToken);
            return !(await client.Cluster.ListMembersAsync(cancellationToken: cancellationToken)).Any(m => m.PeerUrls.Contains(member.Peer.Url));
        }
        catch (Exception e) when (e is EtcdException or DistributedApplicationException)
        {
            // Aspire's exception says that the password has no value.
            return false;
        }
    }

    private static bool IsDead(string? state) => state is not null && KnownResourceStates.TerminalStates.Contains(state);
}
