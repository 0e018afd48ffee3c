using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Run;

/// <summary>Logs what each cluster's start waits for, and when it is ready. Aspire reports "started" as soon as the processes exist.</summary>
internal sealed partial class StartProgress(
    DistributedApplicationModel model, ResourceNotificationService states, IHostApplicationLifetime lifetime, ILogger<StartProgress> log)
    : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(stoppingToken, lifetime.ApplicationStopping);
        try
        {
            await Task.WhenAll(model.Resources.OfType<EtcdClusterResource>().Select(c => ReportAsync(c, stopping.Token)));
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // If the application ends while it starts, the host would report this as a failure.
        }
    }

    [LoggerMessage(LogLevel.Information, "Waiting for {Resources}")]
    private static partial void LogWaiting(ILogger logger, string resources);

    [LoggerMessage(LogLevel.Information, "{Cluster} is ready at {Endpoints}")]
    private static partial void LogReady(ILogger logger, string cluster, string endpoints);

    private async Task ReportAsync(EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        (string Pending, bool HasStarted) logged = default;
        using var timer = new PeriodicTimer(PendingResources.Interval);
        while (PendingResources.Describe(states, [.. cluster.Members, .. cluster.PendingMembers]) is { } pending)
        {
            if (2 * cluster.Members.Count(m => PendingResources.Describe(states, [m]) is null) > cluster.Members.Count)
                pending += $" A quorum of {cluster.Name} already serves.";

            // Repeat it after Aspire's "started", so that the terminal's last line is true.
            (string, bool) now = (pending, lifetime.ApplicationStarted.IsCancellationRequested);
            if (now != logged)
                LogWaiting(log, pending);

            logged = now;
            await timer.WaitForNextTickAsync(cancellationToken);
        }

        // A member's health includes that of its cluster.
        string endpoints = string.Join(',', cluster.Members.Select(static m => m.Client.Url));
        LogReady(log, cluster.Name, endpoints);
    }
}
