using Aspire.Hosting.Run;
using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting.Dashboard;

/// <summary>Adds commands that say what came of them.</summary>
internal static class Buttons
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

    /// <summary>Adds a command.</summary>
    /// <param name="resource">The resource that has it.</param>
    /// <param name="name">Its name.</param>
    /// <param name="text">What the dashboard calls it.</param>
    /// <param name="icon">Its icon.</param>
    /// <param name="question">What the dashboard asks first; null for nothing.</param>
    /// <param name="run">Does it, and returns the message of success.</param>
    /// <param name="state">Whether it can be used in a state of the resource.</param>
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

    /// <summary>Whether the resource runs. An unhealthy cluster or member does: some commands are its cure.</summary>
    public static ResourceCommandState IsRunning(string? state) =>
        MemberState.IsRunning(state) ? ResourceCommandState.Enabled : ResourceCommandState.Disabled;

    /// <summary>Whether the resource is neither starting nor stopping.</summary>
    public static ResourceCommandState IsSettled(string? state) =>
        MemberState.IsAlive(state) || KnownResourceStates.TerminalStates.Contains(state)
            ? ResourceCommandState.Enabled
            : ResourceCommandState.Disabled;
}
