using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests.Hosting;

/// <summary>Goal: an application with optional settings starts without a connection string, as under <c>dotnet ef</c>, and says so.</summary>
public sealed class MissingConnectionTests
{
    private readonly FakeLogCollector _log = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public async Task An_optional_host_starts_with_a_warning_and_degraded_health(string? connectionString)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(new FakeLoggerProvider(_log));
        builder.Configuration.AddInMemoryCollection(
            [new("ConnectionStrings:etcd", connectionString), new("Aspire:Etcd:Configuration:Optional", "true"), new("Color", "blue")]);

        builder.AddEtcdConfiguration("etcd", settings => settings.ReportStatus = true);
        using IHost host = builder.Build();
        await host.StartAsync(Token);

        Assert.Equal("blue", builder.Configuration["Color"]);
        Assert.Matches("^No connection string .* config/ ", Assert.Single(_log.Warnings));
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);
        Assert.Equal(HealthStatus.Degraded, report.Status);
        await host.StopAsync(Token);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(" ")]
    public void Every_overload_accepts_a_missing_connection_string_only_if_it_is_optional(string? connectionString)
    {
        IHostEnvironment environment = Host.CreateEmptyApplicationBuilder(null).Environment;

        IConfigurationRoot configuration = new ConfigurationBuilder()
            .AddEtcd(connectionString, "a/", optional: true)
            .AddEtcd(connectionString, "b/", environment, optional: true)
            .AddEtcd(source =>
            {
                source.AddPrefix("c/");
                (source.ConnectionString, source.Optional, source.LoggerFactory) = (connectionString, true, _log.Factory);
            })
            .Build();

        Assert.Empty(configuration.GetChildren());
        Assert.Contains("c/", Assert.Single(_log.Warnings), StringComparison.Ordinal);
        Assert.ThrowsAny<ArgumentException>(() => new ConfigurationBuilder().AddEtcd(connectionString, "a/"));
        Assert.ThrowsAny<ArgumentException>(() => new ConfigurationBuilder().AddEtcd(connectionString, "a/", environment));
    }
}
