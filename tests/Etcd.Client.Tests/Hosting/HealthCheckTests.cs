using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Etcd.Client.Tests.Hosting;

/// <summary>Goal: in an outage, the health check responds by itself, as its user has chosen. Method: the client's own calls would never end.</summary>
public sealed class HealthCheckTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Theory]
    [InlineData("")]
    [InlineData("Username=app;Password=secret")]
    [Trait("Category", "CI")]
    public async Task A_silent_cluster_gets_the_chosen_status_under_the_chosen_tag(string credentials)
    {
        FaultProxy proxy = NewProxy();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(
        [
            new("ConnectionStrings:etcd", $"Endpoints={proxy.Url};Timeout=-1;ConnectTimeout=-1;KeepAliveInterval=-1;{credentials}"),
            new("Aspire:Etcd:Client:HealthCheckFailureStatus", "Degraded"),
            new("Aspire:Etcd:Client:HealthCheckTags", "ready, etcd"),
        ]);
        builder.AddEtcdClient("etcd");
        using IHost host = builder.Build();
        HealthCheckService health = host.Services.GetRequiredService<HealthCheckService>();
        proxy.Hold(ProxyDirection.Both);

        HealthReportEntry[] outage = [await CheckAsync(), await CheckAsync()];
        proxy.Release();

        Assert.All(outage, static entry => Assert.Equal(HealthStatus.Degraded, entry.Status));
        Assert.Contains("within", outage[1].Description, StringComparison.Ordinal);
        await UntilAsync(async () => (await CheckAsync()).Status == HealthStatus.Healthy);

        async Task<HealthReportEntry> CheckAsync() =>
            (await health.CheckHealthAsync(static check => check.Tags.Contains("ready"), Token).WaitAsync(Patience, Token)).Entries["Etcd.Client"];
    }

    [Fact]
    public async Task The_check_uses_a_client_that_the_application_has_made_scoped()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.ConfigureContainer(new DefaultServiceProviderFactory(new ServiceProviderOptions { ValidateScopes = true }));
        builder.AddEtcdClient("etcd");
        builder.Services.AddScoped<IEtcdClient>(_ => new EtcdClient(Url));
        using IHost host = builder.Build();

        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);

        Assert.Equal(HealthStatus.Healthy, report.Status);
    }
}
