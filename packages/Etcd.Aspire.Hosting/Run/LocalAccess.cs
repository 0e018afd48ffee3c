namespace Aspire.Hosting.Run;

/// <summary>
/// Closes a local member to the pages of other sites and, if the cluster has a password, to anonymous clients from its first start.
/// </summary>
internal static class LocalAccess
{
    // etcd has no value "local". Containers reach the members by the last three names.
    private const string EtcdHosts = "localhost,127.0.0.1,::1,host.docker.internal,host.containers.internal,aspire.dev.internal";
    private const string EtcdOrigins = "http://localhost:80";

    /// <summary>Uses environment variables, so that the AppHost's own flags take precedence, and other users cannot read the password.</summary>
    public static void AddLocalAccess(this Dictionary<string, object> variables, EtcdClusterResource cluster)
    {
        variables.TryAdd("ETCD_HOST_WHITELIST", "local");
        variables.TryAdd("ETCD_CORS", "local");
        if (cluster.PasswordParameter is { } password)
            variables.TryAdd("ETCD_INITIAL_ROOT_PASSWORD", password);
    }

    /// <summary>Uses flags, because etcd exits if one of the AppHost's own flags overrides a variable.</summary>
    public static void AddLocalAccessOfEtcd(this IList<object> arguments)
    {
        arguments.AddFlag("--host-whitelist", EtcdHosts);
        arguments.AddFlag("--cors", EtcdOrigins);
    }

    /// <summary>Why the cluster cannot use its password; null if it can, or has none.</summary>
    public static async Task<string?> FindPasswordFaultAsync(this EtcdClusterResource cluster, CancellationToken cancellationToken)
    {
        if (cluster.PasswordParameter is not { } password)
            return null;

        string fault = $"The password of '{cluster.Name}' is empty. Give the parameter '{password.Name}' a value, and start the AppHost again.";
        try
        {
            return await password.GetValueAsync(cancellationToken) is null or "" ? fault : null;
        }
        catch (MissingParameterValueException)
        {
            return fault;
        }
    }
}
