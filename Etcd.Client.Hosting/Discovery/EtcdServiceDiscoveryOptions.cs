namespace Etcd.Client.Hosting;

/// <summary>Options for service discovery in etcd.</summary>
public sealed class EtcdServiceDiscoveryOptions
{
    /// <summary>
    /// The prefix for service names. With the default, <c>services/</c>, the endpoints of <c>http://orders</c> are those of the target
    /// <c>services/orders</c> of <see cref="EtcdEndpointManager"/>.
    /// </summary>
    public string Prefix { get; set; } = "services/";

    /// <summary>Selects the service names to look up in etcd. By default, names with a dot, IP addresses and <c>localhost</c> are left to DNS.</summary>
    public Func<string, bool> Handles { get; set; } =
        static name => name.AsSpan().IndexOfAny('.', ':') < 0 && !name.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// How long the first request to a service waits for its endpoints from etcd. After that it proceeds without endpoints until
    /// etcd responds. The default is 5 seconds.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(5);
}
