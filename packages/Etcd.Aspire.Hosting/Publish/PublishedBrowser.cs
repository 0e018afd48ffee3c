namespace Aspire.Hosting.Publish;

/// <summary>The key browser as a container. It gets no credentials for the cluster: everyone signs in.</summary>
/// <param name="Container">The container, which the chart replaces with its own.</param>
/// <param name="PublicUrl">Where people open it.</param>
/// <param name="SignOn">Null for passwords only.</param>
/// <param name="Image">Null for the default.</param>
/// <param name="IsConfigured">Whether the AppHost configures the container further.</param>
internal sealed record PublishedBrowser(ContainerResource Container, string PublicUrl, EtcdSingleSignOn? SignOn, string? Image, bool IsConfigured)
{
    private const int Port = 8379;

    // As deploy/browser.Dockerfile.
    private const string Dockerfile = """
        ARG BASE_IMAGE=mcr.microsoft.com/dotnet/aspnet:11.0-resolute-chiseled-extra
        FROM $BASE_IMAGE
        COPY --chown=65532:65532 . /app
        ENV DOTNET_EnableDiagnostics=0 ASPNETCORE_HTTP_PORTS=
        USER 65532:65532
        ENTRYPOINT ["dotnet", "/app/Etcd.Browser.dll", "--listen", "http://[::]:8379"]

        """;

    public static IResourceBuilder<ContainerResource> Add(
        IResourceBuilder<EtcdClusterResource> cluster, string publicUrl, EtcdSingleSignOn? signOn, string? image)
    {
        IResourceBuilder<ContainerResource> browser = cluster.ApplicationBuilder
            .AddContainer($"{cluster.Resource.Name}-browser", image ?? "etcd-dotnet-browser")
            .WithHttpEndpoint(targetPort: Port, name: EtcdBrowserResource.EndpointName)
            .WithArgs("--cluster-name", cluster.Resource.Name)
            .WithEnvironment("ETCD_BROWSER_PUBLIC_URL", publicUrl)
            .WithEnvironment(
                context => context.EnvironmentVariables["ConnectionStrings__etcd"] = cluster.Resource.PublishedConnectionString("", password: null));
        if (image is null)
            browser.WithDockerfileFactory(PackagedDirectory(cluster.ApplicationBuilder), static _ => Dockerfile);

        if (signOn?.ClientSecret is { } secret)
            browser.WithEnvironment("ETCD_BROWSER_OIDC_CLIENT_SECRET", secret);

        if (PublishedSignOn.CaOf(signOn) is { } ca)
            browser.WithEnvironment("ETCD_BROWSER_OIDC_CACERT", ca);

        if (signOn is { Scopes.Count: > 0 })
            browser.WithEnvironment("ETCD_BROWSER_OIDC_SCOPE", string.Join(',', signOn.Scopes));

        if (signOn is { Parameters.Count: > 0 })
            browser.WithEnvironment("ETCD_BROWSER_OIDC_PARAMETER", string.Join(' ', signOn.Parameters.Select(static p => p.Key + "=" + p.Value)));

        return signOn is null ? browser : browser
            .WithEnvironment("ETCD_BROWSER_OIDC_ISSUER", signOn.Issuer)
            .WithEnvironment("ETCD_BROWSER_OIDC_CLIENT_ID", signOn.ClientId)
            .WithEnvironment("ETCD_BROWSER_OIDC_TOKEN", signOn.Audience is null ? "id" : "access");
    }

    // A build's output only points to the scripts and styles, so a container of it would serve dead pages.
    public string? FindProblem(IDistributedApplicationBuilder builder) =>
        Image is null && !Directory.Exists(Path.Combine(PackagedDirectory(builder), "wwwroot"))
            ? "From a git checkout, PublishWithBrowser needs an image. Build it from deploy/browser.Dockerfile."
            : null;

    private static string PackagedDirectory(IDistributedApplicationBuilder builder) =>
        Path.GetDirectoryName(PackagedProgram.PathOf(PackagedProgram.Browser, builder.AppHostAssembly))!;
}
