namespace Etcd.Client.Hosting;

/// <summary>One of the calls that added a client.</summary>
/// <param name="Name">The connection's name.</param>
/// <param name="Settings">Its settings.</param>
internal sealed record ClientRegistration(string Name, EtcdClientSettings Settings)
{
    private readonly Lazy<EtcdClientOptions> _connection = new(() => Parse(Settings));

    /// <summary>Whether the client's endpoints are those of this registration, and not ones that have replaced them.</summary>
    public bool IsUsedBy(EtcdClientOptions options) =>
        _connection.Value.Endpoints.Count != 0 && _connection.Value.Endpoints.All(options.Endpoints.Contains);

    /// <summary>
    /// Whether one client can serve both registrations, provided that their endpoints belong to the same cluster. A connection may
    /// have its namespace set in only one of its registrations, but two connections with different namespaces are meant to be
    /// separate.
    /// </summary>
    public bool MayShareWith(ClientRegistration other) =>
        other.Name == Name || other._connection.Value.Endpoints.Count == 0 || other._connection.Value.Namespace == _connection.Value.Namespace;

    private static EtcdClientOptions Parse(EtcdClientSettings settings)
    {
        var connection = new EtcdClientOptions();
        settings.ApplyOptionsTo(connection);

        if (connection.Endpoints.Count == 0)
            connection.Endpoints = settings.Endpoints;
        return connection;
    }
}
