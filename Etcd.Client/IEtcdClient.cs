namespace Etcd.Client;

/// <summary>
/// A client of an etcd cluster. One client is enough for a whole application: it is safe for concurrent use and shares its connections among all
/// calls. It connects on the first call.
/// </summary>
public interface IEtcdClient : IAsyncDisposable
{
    /// <summary>Reads, writes and transactions.</summary>
    IEtcdKv Kv { get; }

    /// <summary>Watches.</summary>
    IEtcdWatch Watch { get; }

    /// <summary>Leases and sessions.</summary>
    IEtcdLeases Leases { get; }

    /// <summary>The cluster's members.</summary>
    IEtcdCluster Cluster { get; }

    /// <summary>Operations for cluster administrators.</summary>
    IEtcdMaintenance Maintenance { get; }

    /// <summary>Users, roles and permissions.</summary>
    IEtcdAuth Auth { get; }

    /// <summary>
    /// Returns a view of this client that adds a prefix to all keys, after any prefix that this client has already. The view shares this client's
    /// connections and ends with it; disposing of the view does nothing.
    /// </summary>
    /// <exception cref="ArgumentException">The prefix contains <c>[service]</c>, which is not expanded here.</exception>
    /// <example>
    /// <code>
    /// IEtcdClient tenant = client.WithNamespace("tenants/7/");
    /// await tenant.Kv.PutAsync("color", "blue");   // tenants/7/color
    /// </code>
    /// </example>
    IEtcdClient WithNamespace(EtcdKey prefix);
}
