namespace Aspire.Hosting.Run;

/// <summary>Closes a local member to the pages of other sites and, if the cluster has a password, to anonymous clients from its first start.</summary>
internal static class LocalAccess
{
    // etcd has no value "local", and no initial password. Containers reach the members by the last three names.
    private const string EtcdHosts = "localhost,127.0.0.1,::1,host.docker.internal,host.containers.internal,aspire.dev.internal";
    private const string EtcdOrigins = "http://localhost:80";

    /// <summary>Uses environment variables, so that the AppHost's own flags take precedence, and other users cannot read the password.</summary>
    public static void AddLocalAccess(this Dictionary<string, object> variables, EtcdClusterResource cluster)
    {
        bool isOwnServer = cluster.Executable is null;
        variables.TryAdd("ETCD_HOST_WHITELIST", isOwnServer ? "local" : EtcdHosts);
        variables.TryAdd("ETCD_CORS", isOwnServer ? "local" : EtcdOrigins);
        if (isOwnServer && cluster.PasswordParameter is { } password)
            variables.TryAdd("ETCD_INITIAL_ROOT_PASSWORD", password);
    }

    /// <summary>Why the cluster cannot use its password; null if it can, or has none.</summary>
    public static async Task<string?> FindPasswordFaultAsync(this EtcdClusterResource cluster, CancellationToken cancellationToken) =>
        cluster.PasswordParameter is { } password && await password.GetValueAsync(cancellationToken) is null or ""
            ? $"The password of '{cluster.Name}' is empty. Give the parameter '{password.Name}' a value, and start the AppHost again."
            : null;
}
