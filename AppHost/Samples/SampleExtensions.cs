using Aspire.Hosting.Dashboard;

namespace AppHost.Samples;

/// <summary>Adds the applications in samples/. They use the cluster's connection string and start when the cluster is healthy.</summary>
internal static class SampleExtensions
{
    /// <summary>The resource with the page.</summary>
    public const string ShopName = "shop";

    // Two of each show what they share: the locks of the orders, and the leadership of the schedulers.
    private const int Instances = 2;

    public static void AddSamples(this IDistributedApplicationBuilder builder, IResourceBuilder<EtcdClusterResource> cluster)
    {
        IResourceBuilder<ProjectResource> shop = builder.AddSample<Projects.Shop>(ShopName, cluster)
            .WithIconName("BuildingShop")
            .WithServer()
            .WithUrlForEndpoint("http", url => url.DisplayText = "page")
            .WithMemberFaults(cluster);
        PlainUrls.Use(shop.Resource);

        for (int i = 0; i < Instances; i++)
        {
            IResourceBuilder<ProjectResource> orders = builder.AddSample<Projects.Orders>($"orders-{i}", cluster).WithIconName("Cart").WithServer();
            // Service discovery sends requests for http://orders to the instances in turn.
            shop.WithEnvironment($"services__orders__http__{i}", orders.GetEndpoint("http"));
            PlainUrls.Use(orders.Resource);

            string scheduler = $"scheduler-{i}";
            builder.AddSample<Projects.Scheduler>(scheduler, cluster).WithIconName("CalendarClock").WithEnvironment("Scheduler__Name", scheduler);
        }
    }

    // Bypass Aspire's proxy: a probe that arrives before the service listens can hang there, and the next one is only sent after it times out.
    private static IResourceBuilder<ProjectResource> WithServer(this IResourceBuilder<ProjectResource> sample) =>
        sample.WithHttpEndpoint(isProxied: false).WithHttpHealthCheck("/health");

#pragma warning disable ASPIRECERTIFICATES001 // WithoutHttpsCertificate is still experimental in Aspire.
    private static IResourceBuilder<ProjectResource> AddSample<T>(
        this IDistributedApplicationBuilder builder, string name, IResourceBuilder<EtcdClusterResource> cluster)
        where T : IProjectMetadata, new() => builder
            .AddProject<T>(name, launchProfileName: null)
            .WithEnvironment("DOTNET_ENVIRONMENT", "Development")
            // In development Aspire sets always_on, which would trace the shop's unsampled polling.
            .WithEnvironment("OTEL_TRACES_SAMPLER", "parentbased_always_on")
            // All of them start at once. On a busy machine, it takes more than the usual ten seconds until each has its settings.
            .WithEnvironment("Aspire__Etcd__Configuration__LoadTimeout", "00:01:00")
            // The samples use http, so do not require a development certificate or warn that it is missing.
            .WithoutHttpsCertificate()
            // Wait for the cluster, not for each member: it serves requests without some of them.
            .WithReference(cluster)
            .WaitFor(cluster);
#pragma warning restore ASPIRECERTIFICATES001
}
