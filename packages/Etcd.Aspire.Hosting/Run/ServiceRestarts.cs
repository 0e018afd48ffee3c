using System.Collections.Concurrent;
using System.Diagnostics;
using Aspire.Hosting.Connections;
using Aspire.Hosting.Users;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Ctl.Config;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Aspire.Hosting.Run;

/// <summary>
/// Serves each <see cref="RestartRequest"/>: it restarts the services' instances one at a time, and stops at the first that does not
/// come back. Aspire starts no crashed project again, so this does, once the rollout has ended and the stored settings apply.
/// </summary>
internal sealed class ServiceRestarts(
    DistributedApplicationModel model, ResourceNotificationService states,
    ResourceCommandService commands, ClusterClients clients) : BackgroundService
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);

    // An instance reports its crash before its process ends, so the rollout can be over first.
    private static readonly TimeSpan ExitTime = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _turn = new(1);

    // A resource with replicas has an ID for each.
    private readonly ConcurrentDictionary<string, IResource> _instances = new();

    public override void Dispose()
    {
        base.Dispose();
        _turn.Dispose();
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken) =>
        await Task.WhenAll(model.Resources.OfType<EtcdClusterResource>()
            .Select(cluster => ListenAsync(cluster, stoppingToken)).Append(ListInstancesAsync(stoppingToken)))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private static bool HasEnded(CustomResourceSnapshot instance) => KnownResourceStates.TerminalStates.Contains(instance.State?.Text);

    private async Task ListInstancesAsync(CancellationToken stopping)
    {
        await foreach (ResourceEvent change in states.WatchAsync(stopping))
            _instances[change.ResourceId] = change.Resource;
    }

    private async Task ListenAsync(EtcdClusterResource cluster, CancellationToken stopping)
    {
        // Not sampled, so that the dashboard does not list a trace for each request.
        using Activity unseen = new Activity("etcd restarts").SetIdFormat(ActivityIdFormat.W3C).Start();
        unseen.ActivityTraceFlags = ActivityTraceFlags.None;
        while (true)
        {
            await states.WaitForResourceAsync(cluster.Name, static state => state.Snapshot.HealthStatus == HealthStatus.Healthy, stopping);
            try
            {
                EtcdClient client = await clients.GetForCommandAsync(cluster, stopping);
                await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(EtcdRange.Prefix(RestartRequest.Folder), null, stopping))
                {
                    foreach (EtcdWatchEvent put in batch.Events.Where(static e => e.Type == EtcdEventType.Put))
                        _ = ServeAsync(cluster, client, put.KeyValue, stopping);
                }
            }
            catch (Exception e) when (e is EtcdException or DistributedApplicationException)
            {
                // The cluster's health shows the cause, and a command that gets no response says so.
                await Task.Delay(RetryDelay, stopping);
            }
        }
    }

    private async Task ServeAsync(EtcdClusterResource cluster, EtcdClient client, EtcdKeyValue item, CancellationToken stopping)
    {
        var request = RestartRequest.Parse(item);
        var leased = new EtcdPutOptions { Lease = item.Lease };
        List<string> restarted = [];
        await client.Kv.PutAsync(request.ResponseKey, RestartRequest.Accepted, leased, stopping);
        try
        {
            string? failure = await InTurnAsync(() => RestartAllAsync(cluster, client, request, restarted, stopping), stopping);
            await client.Kv.PutAsync(request.ResponseKey, failure ?? RestartRequest.Done, leased, stopping);
        }
        finally
        {
            var store = new EtcdSettingsStore(client, request.Prefix);
            while (await IsTrueOrUnknownAsync(async () => await store.GetRolloutProgressAsync(stopping) is not null))
                await Task.Delay(PollInterval, stopping);
            await Task.Delay(ExitTime, stopping);
            foreach (string instance in restarted)
            {
                await InTurnAsync(
                    async () => HasEnded(StateOf(instance)) ? await RunAsync(instance, KnownResourceCommands.StartCommand, stopping) : null,
                    stopping);
            }
        }
    }

    /// <returns>Why it has failed; null if all instances are healthy again.</returns>
    private async Task<string?> RestartAllAsync(
        EtcdClusterResource cluster, EtcdClient client, RestartRequest request, List<string> restarted, CancellationToken stopping)
    {
        if (Array.Find(request.Services, service => !ResourcesOf(cluster, service).Any()) is { } unknown)
            return $"No resource of the AppHost is the service {unknown}. Name it in WithEtcdService.";

        // An instance that somebody has stopped stays stopped.
        HashSet<IResource> resources = [.. request.Services.SelectMany(service => ResourcesOf(cluster, service))];
        IEnumerable<string> instances = _instances.Keys.Where(instance => resources.Contains(_instances[instance])).Order(StringComparer.Ordinal);
        foreach (string instance in instances.Where(instance => StateOf(instance).State?.Text == KnownResourceStates.Running))
        {
            restarted.Add(instance);
            DateTime? startedAt = StateOf(instance).StartTimeStamp;
            if (await RunAsync(instance, KnownResourceCommands.RestartCommand, stopping) is { } failure)
                return failure;

            while (StateOf(instance) is var state && (state.StartTimeStamp == startedAt || state.HealthStatus != HealthStatus.Healthy))
            {
                if ((state.StartTimeStamp != startedAt && HasEnded(state)) || state.State?.Text == KnownResourceStates.FailedToStart)
                    return $"The resource {_instances[instance].Name} has exited during its start. Its log in the dashboard says why.";
                if (!await IsTrueOrUnknownAsync(async () => await client.Kv.GetAsync(request.Key, null, stopping) is not null))
                    return "The command has ended.";
                await Task.Delay(PollInterval, stopping);
            }
        }

        return null;
    }

    private IEnumerable<IResource> ResourcesOf(EtcdClusterResource cluster, string service) =>
        cluster.Services.Where(declared => declared.Keys.SettingsName == service).Select(static declared => declared.Resource)
            .Union(model.Resources.Where(resource => resource.RefersTo(cluster) && ServiceHost.ApplicationNameOf(resource) == service));

    private CustomResourceSnapshot StateOf(string instance) =>
        states.TryGetCurrentState(instance, out ResourceEvent? state) ? state.Snapshot : new() { ResourceType = "", Properties = [] };

    private async Task<string?> RunAsync(string instance, string command, CancellationToken stopping) =>
        await commands.ExecuteCommandAsync(instance, command, stopping) is { Success: false } result
            ? $"The AppHost could not {command} {_instances[instance].Name}: {result.Message}"
            : null;

    private async Task<string?> InTurnAsync(Func<Task<string?>> work, CancellationToken stopping)
    {
        await _turn.WaitAsync(stopping);
        try
        {
            return await work();
        }
        finally
        {
            _turn.Release();
        }
    }

    private static async Task<bool> IsTrueOrUnknownAsync(Func<Task<bool>> ask)
    {
        try
        {
            return await ask();
        }
        catch (EtcdException)
        {
            return true;
        }
    }
}
