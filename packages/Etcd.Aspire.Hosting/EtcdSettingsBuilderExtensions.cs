using Aspire.Hosting.Run;

namespace Aspire.Hosting;

/// <summary>Seeds an etcd cluster with application settings.</summary>
public static class EtcdSettingsBuilderExtensions
{
    /// <summary>
    /// Imports a settings file at each start, before the resources that wait for the cluster start. Settings follow the file, except
    /// those that someone has edited or deleted in the cluster since. A published cluster is not seeded.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">An appsettings JSON, YAML or .env file, relative to the AppHost's directory.</param>
    /// <param name="prefix">The prefix of the keys. If several files have the same prefix, later ones override earlier ones,
    /// and replace their lists and feature flags whole.</param>
    /// <returns>The cluster, for further calls.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcd("etcd").WithSettings("settings/common.json", "config/common/").PublishAsEtcdServer();
    /// </code>
    /// </example>
    public static IResourceBuilder<EtcdClusterResource> WithSettings(
        this IResourceBuilder<EtcdClusterResource> cluster, string path, string prefix = "config/")
    {
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(path);
        ArgumentException.ThrowIfNullOrEmpty(prefix);

        (cluster.Resource.Seed ??= new SettingsSeed()).Add(Path.GetFullPath(path, cluster.ApplicationBuilder.AppHostDirectory), prefix);
        return cluster;
    }
}
