namespace Aspire.Hosting.Connections;

/// <summary>Reads the relationships that WithReference records.</summary>
internal static class References
{
    public static bool RefersTo(this IResource resource, IResource target) =>
        resource.Annotations.OfType<ResourceRelationshipAnnotation>().Any(r => r.Resource == target && r.Type == "Reference");

    /// <summary>The resources that connect to a cluster, as root or as their own user.</summary>
    public static IEnumerable<IResource> ClientsOf(this IDistributedApplicationBuilder builder, EtcdClusterResource cluster) =>
        builder.Resources.Where(r => r.RefersTo(cluster) || cluster.Users.Any(r.RefersTo));
}
