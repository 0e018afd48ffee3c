using Aspire.Hosting.Run;
using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting.Dashboard;

/// <summary>Adds dashboard commands that report their result.</summary>
internal static class DashboardCommands
{
    /// <summary>Adds a command that uses the cluster's client.</summary>
    public static IResourceBuilder<T> WithClientButton<T>(
        this IResourceBuilder<T> resource, string name, string text, string icon, string? question, EtcdClusterResource cluster, Func<EtcdClient, CancellationToken, Task<string>> run)
        where T : IResource => resource.WithButton(
            name,
            text,
            icon,
            question,
            async (services, cancellationToken) =>
                await run(await services.GetRequiredService<ClusterClients>().GetForCommandAsync(cluster, cancellationToken), cancellationToken),
            IsRunning);

    /// <summary>Adds a dashboard command.</summary>
    /// <param name="resource">The resource that gets the command.</param>
    /// <param name="name">The command's name.</param>
    /// <param name="text">Its display name in the dashboard.</param>
    /// <param name="icon">Its icon.</param>
    /// <param name="question">The confirmation prompt; null to run without confirmation.</param>
    /// <param name="run">Runs the command, and returns the success message.</param>
    /// <param name="state">Decides whether the command is enabled in a given state of the resource.</param>
    public static IResourceBuilder<T> WithButton<T>(
        this IResourceBuilder<T> resource,
        string name,
        string text,
        string icon,
        string? question,
        Func<IServiceProvider, CancellationToken, Task<string>> run,
        Func<string?, ResourceCommandState> state)
        where T : IResource => resource.WithCommand(
            name,
            text,
            async context =>
            {
                try
                {
                    return CommandResults.Success(await run(context.Services, context.CancellationToken));
                }
                catch (Exception e) when (e is EtcdException or DistributedApplicationException or IOException or UnauthorizedAccessException)
                {
                    return CommandResults.Failure(e.Message);
                }
            },
            new CommandOptions { IconName = icon, ConfirmationMessage = question, UpdateState = context => state(context.ResourceSnapshot.State?.Text) });

    /// <summary>Enables a command while the resource is running, even if it is unhealthy: some commands are the fix for that.</summary>
    public static ResourceCommandState IsRunning(string? state) =>
        MemberState.IsRunning(state) ? ResourceCommandState.Enabled : ResourceCommandState.Disabled;

    /// <summary>Whether the resource is neither starting nor stopping.</summary>
    public static ResourceCommandState IsSettled(string? state) =>
        MemberState.IsAlive(state) || KnownResourceStates.TerminalStates.Contains(state)
            ? ResourceCommandState.Enabled
            : ResourceCommandState.Disabled;
}
