using Aspire.Hosting.Run;

namespace Aspire.Hosting;

/// <summary>Adds a web page that shows what is in an etcd cluster.</summary>
public static class EtcdBrowserBuilderExtensions
{
    /// <summary>
    /// Adds a web page that shows the cluster's keys, as they are and as they were, and its leases, users and members. It is a process on this machine, for
    /// the time that the AppHost runs; a published application needs <c>PublishWithBrowser</c>. It has the cluster's password, if there is one, so
    /// whoever can open it is "root".
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="configure">Sets further options of the page's resource; null for none.</param>
    /// <param name="name">The name of the page's resource; null (the default) for that of the cluster with "-browser".</param>
    /// <returns>The cluster, for further calls.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcd("etcd").WithBrowser(browser => browser.WithHostPort(8379)).PublishAsEtcdServer();
    /// </code>
    /// </example>
    public static IResourceBuilder<EtcdClusterResource> WithBrowser(
        this IResourceBuilder<EtcdClusterResource> cluster, Action<IResourceBuilder<EtcdBrowserResource>>? configure = null, [ResourceName] string? name = null)
    {
        ArgumentNullException.ThrowIfNull(cluster);

        cluster.Resource.HasBrowser = true;
        IDistributedApplicationBuilder builder = cluster.ApplicationBuilder;
        if (builder.ExecutionContext.IsPublishMode)
            return cluster;

        (string command, string[] arguments) = PackagedProgram.Find(PackagedProgram.Browser, builder.AppHostAssembly);
        var resource = new EtcdBrowserResource(name ?? $"{cluster.Resource.Name}-browser", command, builder.AppHostDirectory, cluster.Resource);
        IResourceBuilder<EtcdBrowserResource> browser = builder.AddResource(resource)
            .WithIconName("WindowDatabase")
            // No proxy: a probe that arrives before the page listens can hang there.
            .WithHttpEndpoint(name: EtcdBrowserResource.EndpointName, isProxied: false)
            .WithArgs([.. arguments])
            .WithArgs("--listen", ReferenceExpression.Create($"http://localhost:{resource.PrimaryEndpoint.Property(EndpointProperty.TargetPort)}"))
            .WithArgs("--cluster-name", cluster.Resource.Name)
            // Not as an argument, which others on this machine could read: it has the password. A callback sees later With calls too.
            .WithEnvironment(context => context.EnvironmentVariables["ConnectionStrings__etcd"] = cluster.Resource.OwnConnectionString)
            .WithEnvironment(context => cluster.Resource.Sealed.ForEach(s => context.EnvironmentVariables[$"ETCD_BROWSER_PUBLIC_KEY_{s.Service}"] = s.PublicKey))
            .WithEnvironment("DOTNET_ROOT", PackagedProgram.DotnetRoot)
            .WithEnvironment(LocalRuntime.Configure)
            .WithHttpHealthCheck("/ready")
            .WithUrlForEndpoint(EtcdBrowserResource.EndpointName, static url => url.DisplayText = "overview")
            .ExcludeFromManifest();
        QuietHealthCheck.Wrap(builder.Services, resource.Annotations.OfType<HealthCheckAnnotation>().Single().Key);
        configure?.Invoke(browser);
        return cluster;
    }

    /// <summary>Sets the port of the page. Without this, it is any free one.</summary>
    /// <param name="browser">The page.</param>
    /// <param name="port">The port; null for any free one.</param>
    /// <returns>The page, for further calls.</returns>
    public static IResourceBuilder<EtcdBrowserResource> WithHostPort(this IResourceBuilder<EtcdBrowserResource> browser, int? port)
    {
        ArgumentNullException.ThrowIfNull(browser);

        return browser.WithEndpoint(EtcdBrowserResource.EndpointName, endpoint =>
        {
            endpoint.Port = port;
            endpoint.TargetPort = port;
        });
    }
}
