using Aspire.Hosting.Run;

namespace Aspire.Hosting.Dashboard;

/// <summary>The links in a cluster's row. A cluster has no endpoint of its own, so they lead to its key browser and to a member.</summary>
internal static class ClusterLinks
{
    public static UrlSnapshot[] Of(EtcdClusterResource cluster, ClusterReport report, DistributedApplicationModel model)
    {
        var links = new List<UrlSnapshot>();
        if (model.Resources.OfType<EtcdBrowserResource>().FirstOrDefault(b => b.Parent == cluster)?.PrimaryEndpoint is { IsAllocated: true } browser)
            links.AddRange(Link("keys", $"{browser.Url}/keys", 2), Link("settings", $"{browser.Url}/settings", 1));

        if ((report.Leader?.Member.Client ?? cluster.PrimaryEndpoint) is { IsAllocated: true } member)
            links.Add(Link("health", $"{member.Url}/health", 0));

        return [.. links];
    }

    /// <summary>Replaces the earlier links, and keeps those that the AppHost added with WithUrl.</summary>
    public static CustomResourceSnapshot AddTo(CustomResourceSnapshot snapshot, UrlSnapshot[] links) => links.All(snapshot.Urls.Contains)
        ? snapshot
        : snapshot with { Urls = [.. snapshot.Urls.Where(url => !links.Any(link => link.DisplayProperties == url.DisplayProperties)), .. links] };

    // The dashboard sorts in descending order.
    private static UrlSnapshot Link(string text, string url, int order) => new(null, url, IsInternal: false) { DisplayProperties = new(text, order) };
}
