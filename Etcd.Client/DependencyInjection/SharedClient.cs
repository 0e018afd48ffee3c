namespace Etcd.Client;

/// <summary>
/// Configures a client that was added more than once, as a library and its application may do. All registrations configure the same options, so later
/// ones may add settings or replace the endpoints. One that adds another cluster's endpoints is refused: the client's calls would go to both in turn.
/// </summary>
internal static class SharedClient
{
    /// <summary>Runs a later registration's configuration, and checks that the options still describe one connection.</summary>
    /// <param name="options">The options, as earlier registrations left them.</param>
    /// <param name="key">The client's service key; null if it has none.</param>
    /// <param name="configure">The registration's configuration.</param>
    /// <exception cref="InvalidOperationException">The registration is for another cluster, namespace or user.</exception>
    public static void Configure(EtcdClientOptions options, string? key, Action<EtcdClientOptions> configure)
    {
        string[] earlier = [.. options.Endpoints ?? []];
        (string? prefix, string? user, string? tokenFile) = (options.Namespace, options.Username, options.TokenFile);
        configure(options);
        // A registration that names no endpoints changes settings; one that replaces them all wins.
        if (earlier.Length == 0 || options.Endpoints is not { } now || now.Count <= earlier.Length || !now.Take(earlier.Length).SequenceEqual(earlier))
            return;
        string[] added = [.. now.Skip(earlier.Length)];
        if (!added.Any(endpoint => earlier.Any(known => IsSame(endpoint, known))))
            throw Refuse(key, $"the endpoints {List(earlier)} and {List(added)}");
        if (prefix is not null && options.Namespace != prefix)
            throw Refuse(key, $"the namespaces '{prefix}' and '{options.Namespace}'");
        if (user is not null && options.Username != user)
            throw Refuse(key, $"the users '{user}' and '{options.Username}'");
        if (tokenFile is not null && options.TokenFile != tokenFile)
            throw Refuse(key, $"the token files '{tokenFile}' and '{options.TokenFile}'");
    }

    private static InvalidOperationException Refuse(string? key, string difference) => new(
        (key is null ? "The etcd client without a key" : $"The etcd client with the key '{key}'")
        + $" was added twice, with {difference}, but it is one client. Add a client for each with AddKeyedEtcdClient and a key of its own; if all "
        + "endpoints belong to one cluster, name them in one registration.");

    // An endpoint that cannot be parsed may contain a password.
    private static string List(IEnumerable<string> endpoints) =>
        string.Join(",", endpoints.Select(endpoint => EndpointAddress.TryParse(endpoint, out _) ? endpoint : "(invalid)"));

    private static bool IsSame(string one, string other) =>
        one == other || (EndpointAddress.TryParse(one, out EndpointAddress? a) && EndpointAddress.TryParse(other, out EndpointAddress? b) && Place(a) == Place(b));

    private static (string Host, int Port, string? Socket) Place(EndpointAddress address) =>
        (address.Uri.IsLoopback ? "localhost" : address.Uri.IdnHost, address.Uri.Port, address.SocketPath);
}
