using Aspire.Hosting.Publish;
using Aspire.Hosting.Run;

namespace Aspire.Hosting;

/// <summary>Seeds an etcd cluster with application settings.</summary>
public static class EtcdSettingsBuilderExtensions
{
    private const string KeyAdvice = "Every deployment needs the key that the values were sealed for. Pass the output of "
        + "'openssl base64 -A -in service.key'. "
        + "For a new one, run 'openssl genrsa -out service.key 3072', and seal for 'openssl pkey -in service.key -pubout'.";

    /// <summary>
    /// Imports a settings file at each start, before the resources that wait for the cluster start. Settings follow the file, except
    /// those that someone has edited or deleted in the cluster since. A published cluster is not seeded, but <c>PublishAsEtcdChart</c>
    /// writes a script that does the same.
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="path">An appsettings JSON, YAML or .env file, relative to the AppHost's directory.</param>
    /// <param name="prefix">The prefix of the keys. If several files have the same prefix, later ones override earlier ones,
    /// and replace their lists and feature flags whole.</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcd("etcd").WithSettings("settings/common.json", "config/common/");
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

    /// <summary>
    /// Gives a service, and no other resource, the private key for its sealed settings. A local run creates the key, seeds the secrets sealed,
    /// and lets the key browser seal more. A deployment must be given the key as the parameter <c>CLUSTER-SERVICE-sealing-key</c>, and is not seeded.
    /// With <c>PublishAsEtcdChart</c>, the key is in a Secret, and the sealed values come from a file of <c>WithSettings</c>.
    /// </summary>
    /// <typeparam name="T">The service's resource type.</typeparam>
    /// <param name="service">The service, which calls <c>AddEtcdConfiguration</c>.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="prefix">A layer that only this service reads, such as <c>config/Orders/</c>.</param>
    /// <param name="secrets">The names of settings, and their values. They override the files of <c>WithSettings</c>.</param>
    /// <returns>The service, for chaining.</returns>
    /// <exception cref="ArgumentException">The service or the prefix already has sealed settings, or a name occurs twice.</exception>
    /// <example>
    /// <code>
    /// var etcd = builder.AddEtcd("etcd");
    /// builder.AddProject&lt;Projects.Orders&gt;("orders").WithEtcdService(etcd)
    ///     .WithSealedSettings(etcd, "config/Orders/", ("ConnectionStrings:Db", builder.AddParameter("db", secret: true)));
    /// </code>
    /// </example>
    public static IResourceBuilder<T> WithSealedSettings<T>(
        this IResourceBuilder<T> service,
        IResourceBuilder<EtcdClusterResource> cluster,
        string prefix,
        params (string Name, IResourceBuilder<ParameterResource> Value)[] secrets)
        where T : IResourceWithEnvironment
    {
        ArgumentNullException.ThrowIfNull(service);
        ArgumentNullException.ThrowIfNull(cluster);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        ArgumentNullException.ThrowIfNull(secrets);

        IDistributedApplicationBuilder builder = service.ApplicationBuilder;
        Dictionary<string, ParameterResource> parameters =
            secrets.ToDictionary(static secret => secret.Name, static secret => secret.Value.Resource, StringComparer.OrdinalIgnoreCase);
        var settings = new SealedSettings(service.Resource.Name, prefix.EndsWith('/') ? prefix : prefix + "/", parameters);
        if (cluster.Resource.Sealed.Exists(other => other.Prefix == settings.Prefix)
            || builder.Resources.OfType<EtcdClusterResource>().Any(any => any.Sealed.Exists(other => other.Service == settings.Service)))
        {
            throw new ArgumentException(
                "Call WithSealedSettings once per service, with a prefix of its own: no service can open another's values.", nameof(prefix));
        }

        cluster.Resource.Sealed.Add(settings);
        if (cluster.Resource.IsPublished)
            cluster.Resource.UnusedParameters.AddRange(parameters.Values);
        else
            (cluster.Resource.Seed ??= new SettingsSeed()).Add(settings);

        string name = $"{cluster.Resource.Name}-{settings.Service}-sealing-key";
        ParameterResource key = cluster.Resource.IsPublished
            ? settings.KeyParameter = builder.AddResource(RequiredSecret.Create(builder, name, KeyAdvice)).Resource
            : new ParameterResource(name, _ => settings.PrivateKey, secret: true);
        return service.WithEnvironment(context =>
        {
            // A pod of the chart's installation mounts its key.
            if (cluster.Resource.Chart is null)
                context.EnvironmentVariables["Aspire__Etcd__Configuration__PrivateKey"] = key;
        });
    }
}
