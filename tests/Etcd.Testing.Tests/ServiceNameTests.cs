using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Testing.Tests;

/// <summary>Goal: the packages for settings and for hosted work agree on the service's name.</summary>
public sealed class ServiceNameTests
{
    [Fact]
    public async Task A_name_that_is_set_in_code_scopes_the_work()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new(), TestContext.Current.CancellationToken);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdConfiguration("etcd", settings =>
            (settings.ConnectionString, settings.ServiceName, settings.Optional) = (etcd.ConnectionString, "Orders", true));
        builder.Services.AddEtcdClient(etcd.ConnectionString).AddEtcdLeaderElection("elections/[service]/a");
        using IHost host = builder.Build();

        Assert.Equal("elections/Orders/a", host.Services.GetRequiredService<IEtcdLeaderElection>().Name);
    }
}
