using Aspire.Hosting.Run;
using Etcd.Ctl.Config;

namespace Aspire.Hosting;

/// <summary>Adds the key browser, a web UI for an etcd cluster.</summary>
public static class EtcdBrowserBuilderExtensions
{
    /// <summary>
    /// Adds the key browser, a web UI that shows the cluster's current and past keys, and its leases, users and members. It runs as a
    /// local process while the AppHost runs; a published application needs <c>PublishWithBrowser</c>. It gets the cluster's password, if
    /// there is one, so anyone who can open it acts as "root".
    /// </summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="configure">Configures the browser's resource; null to keep the defaults.</param>
    /// <param name="name">The name of the browser's resource; null (the default) for the cluster's name plus "-browser".</param>
    /// <returns>The cluster, for chaining.</returns>
    /// <example>
    /// <code>
    /// builder.AddEtcd("etcd").WithBrowser(browser => browser.WithHostPort(8379));
    /// </code>
    /// </example>
    public static IResourceBuilder<EtcdClusterResource> WithBrowser(
        this IResourceBuilder<EtcdClusterResource> cluster,
        Action<IResourceBuilder<EtcdBrowserResource>>? configure = null, [ResourceName] string? name = null)
    {
        ArgumentNullException.ThrowIfNull(cluster);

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
            .WithArgs("--cluster-name", cluster.Resource.Name, "--restart-with", RestartRequest.Program)
            // It contains the password, so it is not an argument, which other users could read. A callback also sees later With calls.
            .WithEnvironment(context => context.EnvironmentVariables["ConnectionStrings__etcd"] = cluster.Resource.OwnConnectionString)
            .WithEnvironment(
                context => cluster.Resource.Sealed.ForEach(s => context.EnvironmentVariables[$"ETCD_BROWSER_PUBLIC_KEY_{s.Service}"] = s.PublicKey))
            .WithEnvironment("DOTNET_ROOT", PackagedProgram.DotnetRoot)
            .WithEnvironment(LocalRuntime.Configure)
            .WithHttpHealthCheck("/ready")
            .WithUrlForEndpoint(EtcdBrowserResource.EndpointName, static url => url.DisplayText = "overview")
            .ExcludeFromManifest();
        QuietHealthCheck.Wrap(builder.Services, resource.Annotations.OfType<HealthCheckAnnotation>().Single().Key);
        configure?.Invoke(browser);
        return cluster;
    }

    /// <summary>Sets the key browser's port. By default it uses any free port.</summary>
    /// <param name="browser">The key browser.</param>
    /// <param name="port">The port; null for any free port.</param>
    /// <returns>The key browser, for chaining.</returns>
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
