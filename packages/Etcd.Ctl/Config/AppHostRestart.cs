using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>Has the AppHost of a local cluster restart the services that read a plan's keys, and waits until it is done.</summary>
internal sealed class AppHostRestart(IEtcdClient client, EtcdSettingsStore store, EtcdSettingsPlan plan)
{
    private static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan AcceptTimeout = TimeSpan.FromSeconds(15);

    /// <exception cref="EtcdConfigurationException">No AppHost responds, or its restart has failed.</exception>
    public async Task RunAsync(CancellationToken cancellation)
    {
        IEnumerable<string> readers = plan.Changes.Count == 0
            ? (await store.GetInstancesAsync(cancellation)).Select(static report => report.Service)
            : (await store.GetAffectedInstancesAsync(plan, cancellation)).Select(static instance => instance.Service);
        string[] services = [.. readers.Distinct()];
        if (services.Length == 0)
        {
            throw new EtcdConfigurationException(
                $"No instance reports that it reads these keys below '{store.Prefix}', so the AppHost has nothing to restart.");
        }

        var request = new RestartRequest($"{Guid.NewGuid():N}", store.Prefix, services);
        await using EtcdSession lease = await client.Leases.CreateSessionAsync(LeaseTime, cancellation);
        await client.Kv.PutAsync(request.Key, request.Value, new EtcdPutOptions { Lease = lease.LeaseId }, cancellation);
        string? response = null;
        for (long sent = TimeProvider.System.GetTimestamp(); response is null or RestartRequest.Accepted;)
        {
            if (response is null && TimeProvider.System.GetElapsedTime(sent) > AcceptTimeout)
                throw new EtcdConfigurationException("No AppHost has responded. Only the AppHost that runs this cluster can restart its services.");
            await Task.Delay(PollInterval, cancellation);
            response = (await client.Kv.GetAsync(request.ResponseKey, null, cancellation))?.Value.ToString();
        }

        if (response != RestartRequest.Done)
            throw new EtcdConfigurationException(response);
    }
}
