using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: an instance is registered exactly while it can serve.</summary>
public sealed class ServiceRegistrationTests : CoordinationSuite
{
    private const string Keys = "services/orders/";

    protected override string Url => Member.Url;

    [Fact]
    public async Task An_instance_is_removed_before_its_server_stops()
    {
        long? registeredAtStop = null;
        // Like a web server, it is added last, and so stops first.
        IHost host = await StartAsync(Url, services => services.AddHostedService(_ => new Server(async () => registeredAtStop = await CountAsync())));
        await RegisteredAsync();

        await host.StopAsync(Token);

        Assert.Equal(0, registeredAtStop);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task A_registration_returns_after_losing_its_key_or_lease(bool losesLease)
    {
        await StartAsync(Url);
        EtcdKeyValue first = await RegisteredAsync();

        if (losesLease)
            await Client.Leases.RevokeAsync(first.Lease, null, Token);
        else
            Assert.True(await Client.Kv.DeleteAsync(first.Key, Token));

        EtcdKeyValue second = await RegisteredAsync();
        Assert.Equal((first.Key, first.Value), (second.Key, second.Value));
    }

    [Fact]
    public async Task A_registration_follows_the_chosen_health_checks()
    {
        bool isHealthy = true;
        await StartAsync(Url, services => services
            .AddEtcdServiceRegistration("orders", static options => options.HealthChecks = check => check.Name == "own")
            .AddHealthChecks()
            .AddCheck("own", () => isHealthy ? HealthCheckResult.Degraded() : HealthCheckResult.Unhealthy())
            .AddCheck("shared", static () => HealthCheckResult.Unhealthy()));
        await RegisteredAsync();

        isHealthy = false;
        await UntilKeysAsync(Keys, 0);
        isHealthy = true;

        await RegisteredAsync();
    }

    [Fact]
    public async Task An_instance_starts_during_an_outage_and_registers_afterwards()
    {
        VirtualPort port = NewPort();
        port.Close();
        await StartAsync(port.Url);
        await World.PassAsync(TimeSpan.FromMinutes(1));

        port.Open();

        await RegisteredAsync();
    }

    [Fact]
    public async Task Shutdown_gives_up_on_a_revoke_that_gets_no_response()
    {
        VirtualPort port = NewPort();
        IHost host = await StartAsync(port.Url);
        await RegisteredAsync();
        port.Hold();

        await host.StopAsync(Token).WaitAsync(TimeSpan.FromSeconds(2.1), Time, Token);

        Assert.Equal(1, await CountAsync());
    }

    private ValueTask<long> CountAsync() => Client.Kv.CountAsync(EtcdRange.Prefix(Keys), null, Token);

    private async Task<EtcdKeyValue> RegisteredAsync()
    {
        await UntilKeysAsync(Keys, 1);
        EtcdKeyValue found = Assert.Single((await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Keys), null, Token)).Items);
        Assert.Contains("\"a:1\"", found.Value.ToString(), StringComparison.Ordinal);
        return found;
    }

    private async Task<IHost> StartAsync(string url, Action<IServiceCollection>? configure = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        World.Clock.AddTo(builder.Services).AddEtcdClient(url).AddEtcdServiceRegistration("orders", static options => options.Addresses.Add("a:1"));
        configure?.Invoke(builder.Services);
        IHost host = builder.Build();
        Keep((IAsyncDisposable)host);
        await host.StartAsync(Token);
        return host;
    }

    private sealed class Server(Func<Task> onStop) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => onStop();
    }
}
