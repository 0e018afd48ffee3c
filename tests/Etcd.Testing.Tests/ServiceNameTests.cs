using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Testing.Tests;

/// <summary>Goal: the packages for settings and for hosted work agree on the service's name.</summary>
public sealed class ServiceNameTests
{
    [Theory]
    [InlineData("elections/[service]/a", "elections/Orders/a")]
    [InlineData("elections/[[service]]/a", "elections/[service]/a")]
    public async Task A_name_that_is_set_in_code_scopes_the_work(string written, string name)
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new(), TestContext.Current.CancellationToken);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdConfiguration("etcd", settings =>
            (settings.ConnectionString, settings.ServiceName, settings.Optional) = (etcd.ConnectionString, "Orders", true));
        builder.Services.AddEtcdClient(etcd.ConnectionString).AddEtcdLeaderElection(written);
        using IHost host = builder.Build();

        Assert.Equal(name, host.Services.GetRequiredService<IEtcdLeaderElection>().Name);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("etcd")]
    public async Task The_name_scopes_locks_as_their_grants_expect(string? key)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new(), cancellation);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "Orders" });
        builder.AddEtcdClient("etcd", settings => settings.ConnectionString = etcd.ConnectionString);
        builder.AddKeyedEtcdClient("etcd", settings => settings.ConnectionString = etcd.ConnectionString);
        using IHost host = builder.Build();
        IEtcdLocks locks = host.Services.GetRequiredKeyedService<IEtcdLocks>(key);
        IEtcdClient client = host.Services.GetRequiredService<IEtcdClient>();

        await using EtcdLock mutex = await locks.AcquireAsync("[service]/a", cancellation);
        await using EtcdLock reader = await locks.AcquireReadAsync("[Service]/a", cancellation);
        await using EtcdLock slot = await locks.AcquireSemaphoreAsync("[service]/a", 2, cancellation);

        foreach (string prefix in (string[])["locks/Orders/a/", "rwlocks/Orders%2Fa/", "semaphores/Orders%2Fa/"])
            Assert.NotEqual(0, await client.Kv.CountAsync(EtcdRange.Prefix(prefix), null, cancellation));
    }

    [Theory]
    [InlineData("Orders", "[service]", "Orders")]
    [InlineData("Orders", "[[Service]]", "[Service]")]
    [InlineData(null, "[[service]]", "[service]")]
    public async Task An_expanded_or_escaped_placeholder_is_not_logged(string? service, string written, string name)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new(), cancellation);
        await using ServiceProvider services = new ServiceCollection().AddFakeLogging().AddEtcdClient(etcd.ConnectionString).BuildServiceProvider();
        IEtcdClient client = services.GetRequiredService<IEtcdClient>();
        await using var locks = new EtcdLocks(client, new EtcdLocksOptions { ServiceName = service });

        await using EtcdLock held = await locks.AcquireAsync($"{written}/a", cancellation);

        Assert.Equal(1, await client.Kv.CountAsync(EtcdRange.Prefix($"locks/{name}/"), null, cancellation));
        IReadOnlyList<FakeLogRecord> records = services.GetFakeLogCollector().GetSnapshot();
        Assert.DoesNotContain(records, static record => record.Message.Contains("[service]", StringComparison.Ordinal));
    }
}
