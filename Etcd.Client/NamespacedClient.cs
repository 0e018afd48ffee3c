using System.Text;

namespace Etcd.Client;

/// <summary>A client for one namespace, on a connection that it does not own.</summary>
internal sealed class NamespacedClient : IEtcdClient, IDisposable
{
    private readonly EtcdConnection _connection;
    private readonly EtcdKey _prefix;

    public NamespacedClient(EtcdConnection connection, EtcdKey prefix)
    {
        _connection = connection;
        _prefix = prefix;
        var kv = new KvClient(connection, prefix);
        Kv = kv;
        Watch = new WatchClient(connection, kv, prefix);
        Leases = new LeaseClient(connection, prefix, this);
        Cluster = new ClusterClient(connection);
        Maintenance = new MaintenanceClient(connection);
        Auth = new AuthClient(connection);
    }

    public IEtcdKv Kv { get; }

    public IEtcdWatch Watch { get; }

    public IEtcdLeases Leases { get; }

    public IEtcdCluster Cluster { get; }

    public IEtcdMaintenance Maintenance { get; }

    public IEtcdAuth Auth { get; }

    public IEtcdClient WithNamespace(EtcdKey prefix)
    {
        // Latin-1 keeps every byte of a prefix that is not text.
        string literal = WorkNames.Literal(Encoding.Latin1.GetString(prefix.Span), nameof(prefix));
        return new NamespacedClient(_connection, _prefix.Append(Encoding.Latin1.GetBytes(literal)));
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    // A service container that is disposed of synchronously throws for a service that is only IAsyncDisposable.
    public void Dispose()
    {
    }
}
