using System.Diagnostics;
using Etcd.Client;

namespace AppHost.Terminal;

/// <summary>Status lines for the terminal: each resource's name, address and state.</summary>
internal sealed class StatusLines(DistributedApplicationModel model, ResourceNotificationService states)
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(5);

    public async Task PrintMembersAsync(CancellationToken cancellationToken)
    {
        foreach (string line in await Task.WhenAll(model.Resources.OfType<EtcdClusterResource>().SelectMany(static c => c.Members).Select(m => DescribeAsync(m, cancellationToken))))
            Console.WriteLine(line);
    }

    public async Task<string> DescribeAsync(IResource resource, CancellationToken cancellationToken)
    {
        string? state = states.TryGetCurrentState(resource.Name, out ResourceEvent? now) ? now.Snapshot.State?.Text : null;
        string does = resource is EtcdMemberResource { IsRemoved: true } ? "removed"
            : state is null || KnownResourceStates.TerminalStates.Contains(state) ? "stopped"
            : state != KnownResourceStates.Running || resource is not EtcdMemberResource member ? state.ToLowerInvariant()
            : await AskAsync(member, cancellationToken);
        return $"{resource.Name,-8}  {UrlOf(resource),-22}  {does}";
    }

    /// <summary>A member's URL for clients, or another resource's URL for browsers.</summary>
    public string? UrlOf(IResource resource) => resource is EtcdMemberResource member ? member.Client.Url
        : states.TryGetCurrentState(resource.Name, out ResourceEvent? now) ? now.Snapshot.Urls.FirstOrDefault(url => url.Name is "http" or null)?.Url
        : null;

    private static async Task<string> AskAsync(EtcdMemberResource member, CancellationToken cancellationToken)
    {
        // Not sampled, so that the dashboard lists no trace for it.
        using Activity unseen = new Activity("status").SetIdFormat(ActivityIdFormat.W3C).Start();
        unseen.ActivityTraceFlags = ActivityTraceFlags.None;
        await using var client = new EtcdClient(new EtcdClientOptions { Endpoints = { member.Client.Url }, Retry = { MaxRetries = 0 } });
        try
        {
            EtcdMemberStatus status = await client.Maintenance.GetStatusAsync(member.Client.Url, new() { Timeout = s_patience }, cancellationToken);
            return status.Leader == 0 ? "without a leader" : status.Leader == status.Header.MemberId ? "leader" : "healthy";
        }
        catch (EtcdException)
        {
            return "does not respond";
        }
    }
}
