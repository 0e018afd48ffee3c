namespace Aspire.Hosting.Connections;

/// <summary>
/// Gives local services a minute to load their settings. They all start at once, and on a busy machine the usual ten seconds are not enough.
/// </summary>
internal static class LoadTimeout
{
    // Etcd.Configuration reads it as its default. Aspire__Etcd__Configuration__LoadTimeout would override a service's appsettings.json, and
    // would not reach a source that is added without Etcd.Configuration.Hosting.
    private const string Variable = "ETCD_CONFIGURATION_DEFAULT_LOAD_TIMEOUT";

    public static void Extend(IDistributedApplicationBuilder builder, EtcdClusterResource cluster)
    {
        foreach (IResourceWithEnvironment service in builder.ClientsOf(cluster).OfType<IResourceWithEnvironment>())
            builder.CreateResourceBuilder(service).WithEnvironment(static context => context.EnvironmentVariables.TryAdd(Variable, "00:01:00"));
    }
}
