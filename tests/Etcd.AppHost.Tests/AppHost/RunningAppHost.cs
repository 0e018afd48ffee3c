using Aspire.Hosting.Testing;
using Etcd.AppHost.Tests.Telemetry;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>The whole application on the real orchestrator, with the dashboard. Its telemetry goes to a receiver of the tests.</summary>
public sealed class RunningAppHost : IAsyncLifetime
{
    private readonly string _cluster = $"running-{Guid.NewGuid():N}";

    public DistributedApplication Application { get; private set; } = null!;

    internal OtlpReceiver Receiver { get; private set; } = null!;

    /// <summary>Whether authentication is on, as when published. That enforces each sample's permissions.</summary>
    internal bool HasPassword { get; init; }

    internal int Members { get; init; } = 3;

    public async ValueTask InitializeAsync()
    {
        using var limit = new CancellationTokenSource(2 * Patience);
        Receiver = await OtlpReceiver.StartAsync();
        IDistributedApplicationTestingBuilder builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(
            new DistributedApplicationTestingBuilderOptions { EnableDashboard = true },
            // As in a user's launch profile. Aspire then configures telemetry differently.
            ["--environment", "Development", "--cluster", _cluster, "--members", $"{Members}", "--port-base", $"{FreePorts.TakeRow(2 * Members)}"],
            limit.Token);
        if (HasPassword)
        {
            builder.CreateResourceBuilder<EtcdClusterResource>("etcd")
                .WithPassword(builder.AddParameter("password", "secret", secret: true))
                .WithMemberArgs("--bcrypt-cost=4");
        }

        foreach (IResourceWithEnvironment resource in builder.Resources.OfType<IResourceWithEnvironment>().ToArray())
        {
            builder.CreateResourceBuilder(resource)
                .WithEnvironment("OTEL_EXPORTER_OTLP_ENDPOINT", Receiver.Address)
                .WithEnvironment("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf")
                .WithEnvironment("OTEL_BSP_SCHEDULE_DELAY", "100")
                .WithEnvironment("OTEL_METRIC_EXPORT_INTERVAL", "1000");
        }

        Application = await builder.WithoutConsoleCommands().BuildAsync(limit.Token);
        await Application.StartAsync(limit.Token);
        foreach (string name in Enumerable.Range(0, Members).Select(static i => $"etcd-{i}").Concat(["etcd", "etcd-browser", "shop", "orders-0", "orders-1", "orders-2"]))
            await Application.ResourceNotifications.WaitForResourceHealthyAsync(name, limit.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await Application.StopAsync(CancellationToken.None);
        await Application.DisposeAsync();
        await Receiver.DisposeAsync();
        Directory.Delete(Path.Combine(Projects.AppHost.ProjectPath, ".data", _cluster), recursive: true);
    }
}
