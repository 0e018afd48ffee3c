namespace Aspire.Hosting.ApplicationModel;

/// <summary>A member of an etcd cluster: a process on this machine, or a container once the application is published.</summary>
/// <param name="name">The member's name.</param>
/// <param name="command">The program that it runs.</param>
/// <param name="workingDirectory">The folder in which it runs.</param>
/// <param name="cluster">The cluster.</param>
public class EtcdMemberResource(string name, string command, string workingDirectory, EtcdClusterResource cluster)
    : ExecutableResource(name, command, workingDirectory), IResourceWithParent<EtcdClusterResource>
{
    internal const string ClientEndpointName = "client";
    internal const string PeerEndpointName = "peer";

    /// <summary>The cluster.</summary>
    public EtcdClusterResource Parent { get; } = cluster;

    /// <summary>The endpoint for clients.</summary>
    public EndpointReference Client => new(this, ClientEndpointName);

    /// <summary>The endpoint for other members.</summary>
    public EndpointReference Peer => new(this, PeerEndpointName);

    /// <summary>Whether it stopped because it was removed from the cluster. It cannot be started again with its old data.</summary>
    public bool IsRemoved { get; internal set; }

    /// <summary>The member's data directory, once the application starts.</summary>
    internal string DataDirectory { get; set; } = "";

    /// <summary>While the member joins a running cluster, its value for --initial-cluster, which includes itself; otherwise null.</summary>
    internal string? JoinedCluster { get; set; }

    /// <summary>Whether a command is removing it from the cluster, so that its exit is expected.</summary>
    internal bool IsLeaving { get; set; }

    /// <summary>Whether its process is suspended.</summary>
    internal bool IsPaused { get; set; }

    /// <summary>The annotations that this package gave it, before the AppHost could add any.</summary>
    internal IResourceAnnotation[] OwnAnnotations { get; set; } = [];

    internal EndpointAnnotation Endpoint(string name) => Annotations.OfType<EndpointAnnotation>().Single(e => e.Name == name);
}
