using Etcd.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Membership;

/// <summary>
/// Grows a cluster whose data has fewer members than the program declares, once the stored members serve. If that fails or is interrupted,
/// the next start continues.
/// </summary>
internal sealed partial class ClusterGrowth(
    DistributedApplicationModel model, MemberChanges changes, ResourceLoggerService loggers, ILogger<ClusterGrowth> logger) : BackgroundService
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    protected override Task ExecuteAsync(CancellationToken stoppingToken) => Task.WhenAll(model.Resources.OfType<EtcdClusterResource>()
        .Where(static c => c.PendingMembers.Count > 0 || c.WasReconfigured)
        .Select(c => GrowAsync(c, stoppingToken)));

    private async Task GrowAsync(EtcdClusterResource cluster, CancellationToken stoppingToken)
    {
        try
        {
            while (!cluster.HasServed)
                await Task.Delay(PollInterval, stoppingToken);

            await changes.GrowAsync(cluster, stoppingToken);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The host would report this as a failure.
        }
        catch (Exception e) when (e is EtcdException or DistributedApplicationException or IOException or UnauthorizedAccessException)
        {
            LogFailed(logger, cluster.Name, e.Message);
            LogFailed(loggers.GetLogger(cluster), cluster.Name, e.Message);
        }
        finally
        {
            cluster.PendingMembers = [];
        }
    }

    [LoggerMessage(LogLevel.Error, "Failed to grow {Cluster}; the next start will try again: {Reason}")]
    private static partial void LogFailed(ILogger logger, string cluster, string reason);
}
