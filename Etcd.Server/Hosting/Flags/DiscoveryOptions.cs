using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Flags;

/// <summary>How to reach the etcd cluster through which the initial members of a new cluster find each other (--discovery-...).</summary>
internal sealed record DiscoveryOptions
{
    /// <summary>Endpoints of the discovery service; empty if discovery is not used.</summary>
    public IReadOnlyList<string> Endpoints { get; init; } = [];

    /// <summary>Name of the new cluster in the discovery service.</summary>
    public string Token { get; init; } = "";

    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(2);

    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Idle time after which the connection is pinged.</summary>
    public TimeSpan KeepAliveTime { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Timeout for the response to a ping.</summary>
    public TimeSpan KeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(6);

    /// <summary>Whether to use plain connections for endpoints without a scheme.</summary>
    public bool InsecureTransport { get; init; } = true;

    /// <summary>Whether to accept any certificate of the service.</summary>
    public bool InsecureSkipVerify { get; init; }

    /// <summary>The client certificate.</summary>
    public string CertFile { get; init; } = "";

    public string KeyFile { get; init; } = "";

    /// <summary>CA certificates that verify the service; empty for the system's.</summary>
    public string CaFile { get; init; } = "";

    /// <summary>The user, as name or name:password; empty for none.</summary>
    public Secret User { get; init; } = new("");

    public Secret Password { get; init; } = new("");

    /// <summary>The user's name and password, from either property; null for none. Not public, so that ToString omits it.</summary>
    internal (string Name, Secret Password)? Credentials
    {
        get
        {
            if (User.Value.Length == 0)
                return null;

            string[] parts = User.Value.Split(':', 2);
            return Password.Value.Length > 0 || parts.Length == 1 ? (User.Value, Password) : (parts[0], new Secret(parts[1]));
        }
    }
}
