namespace Aspire.Hosting.ApplicationModel;

/// <summary>The key browser: a local process with a web UI that shows the keys, leases, users and members of a cluster.</summary>
/// <param name="name">The name of the resource.</param>
/// <param name="command">The program that it runs.</param>
/// <param name="workingDirectory">Its working directory.</param>
/// <param name="cluster">The cluster.</param>
public class EtcdBrowserResource(string name, string command, string workingDirectory, EtcdClusterResource cluster)
    : ExecutableResource(name, command, workingDirectory), IResourceWithParent<EtcdClusterResource>
{
    internal const string EndpointName = "http";

    /// <summary>The cluster.</summary>
    public EtcdClusterResource Parent { get; } = cluster;

    /// <summary>The HTTP endpoint of the web UI.</summary>
    public EndpointReference PrimaryEndpoint => new(this, EndpointName);
}
