using Aspire.Hosting.Dashboard;
using Aspire.Hosting.Run;

namespace AppHost.Samples;

/// <summary>Adds the applications in samples/. Each has its own etcd user, and starts once the cluster is healthy and seeded.</summary>
internal static class SampleExtensions
{
    /// <summary>The resource with the page.</summary>
    public const string ShopName = "shop";

    // Several instances show what they share: locks, partitions, a schedule, and the stages of a rollout.
    private const int OrdersInstances = 3;
    private const int SchedulerInstances = 2;

    public static void AddSamples(this IDistributedApplicationBuilder builder, IResourceBuilder<EtcdClusterResource> cluster)
    {
        cluster.WithSettings("../samples/settings/common.json", "config/common/").WithSettings("../samples/settings/orders.yaml", "config/Orders/");

        IResourceBuilder<ProjectResource> shop = builder
            .AddSample<Projects.Shop>(
                ShopName, cluster, read: ["orders/", "partitions/Scheduler%2Fshipping/", "shipped"], readWrite: ["config/common/Shop/"], locks: [])
            .WithIconName("BuildingShop")
            .WithServer()
            .WithUrlForEndpoint("http", url => url.DisplayText = "page")
            .WithMemberFaults(cluster)
            .WithLinks();
        EndpointUrlWorkaround.Use(shop.Resource);

        for (int i = 0; i < OrdersInstances; i++)
        {
            IResourceBuilder<ProjectResource> orders = builder
                .AddSample<Projects.Orders>(
                    $"orders-{i}", cluster, read: [], readWrite: ["customers/", "orders/", "outbox/"], locks: ["customers/"])
                .WithIconName("Cart")
                .WithServer();
            EndpointUrlWorkaround.Use(orders.Resource);
        }

        for (int i = 0; i < SchedulerInstances; i++)
        {
            builder
                .AddSample<Projects.Scheduler>(
                    $"scheduler-{i}", cluster, read: ["orders/"], readWrite: ["outbox/", "shipped", "reports/"], locks: ["[service]/"])
                .WithIconName("CalendarClock");
        }
    }

    // Bypass Aspire's proxy: a probe that arrives before the service listens can hang there, and the next one is only sent after it times out.
    private static IResourceBuilder<ProjectResource> WithServer(this IResourceBuilder<ProjectResource> sample) =>
        sample.WithHttpEndpoint(isProxied: false).WithHttpHealthCheck("/health");

#pragma warning disable ASPIRECERTIFICATES001 // WithoutHttpsCertificate is still experimental in Aspire.
    private static IResourceBuilder<ProjectResource> AddSample<T>(
        this IDistributedApplicationBuilder builder,
        string name,
        IResourceBuilder<EtcdClusterResource> cluster,
        string[] read,
        string[] readWrite,
        string[] locks)
        where T : IProjectMetadata, new()
    {
        IResourceBuilder<ProjectResource> sample = builder
            .AddProject<T>(name, launchProfileName: null)
            .WithDirectLaunch()
            .WithEnvironment(LocalRuntime.Configure)
            .WithEnvironment("DOTNET_ENVIRONMENT", "Development")
            .WithEnvironment("InstanceName", name)
            // In development Aspire sets always_on, which would trace the shop's unsampled polling.
            .WithEnvironment("OTEL_TRACES_SAMPLER", "parentbased_always_on")
            // The samples use http, so do not require a development certificate or warn that it is missing.
            .WithoutHttpsCertificate()
            // Instances share their service's name, and so its user, settings and registration.
            .WithEtcdService(cluster, typeof(T).Name, read, readWrite, locks)
            // Wait for the cluster, not for each member: it serves requests without some of them.
            .WaitFor(cluster);

        // Published services start together with the members, and may have to wait for the first election.
        return builder.ExecutionContext.IsPublishMode ? sample.WithEnvironment("Aspire__Etcd__Configuration__LoadTimeout", "00:01:00") : sample;
    }
#pragma warning restore ASPIRECERTIFICATES001
}
