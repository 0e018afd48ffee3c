using Aspire.Hosting.Testing;
using Etcd.Client;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What an application finds that starts where another has been, or beside another.</summary>
[Collection(RunningClusters.Collection)] // Else those clusters could take the ports of this one between its two starts.
[Trait("Category", "Slow")]
public sealed class LaterStartTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("later-").FullName;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Data_addresses_and_added_members_are_there_after_a_restart_beside_another_application()
    {
        string[] addresses;
        DistributedApplication? beside;
        await using (DistributedApplication first = await StartAsync("etcd"))
        {
            ExecuteCommandResult added = await first.ResourceCommands.ExecuteCommandAsync("etcd", "add-member", Cancel);
            Assert.True(added.Success, added.Message);
            addresses = await AddressesAsync(first);
            await using var client = new EtcdClient(string.Join(',', addresses));
            await client.Kv.PutAsync("a", "1", cancellationToken: Cancel);
            beside = await StartAsync("other");
            await first.StopAsync(Cancel);
        }

        await using DistributedApplication other = beside;
        await using DistributedApplication second = await StartAsync("etcd");

        Assert.Equal(2, addresses.Length);
        Assert.Equal(addresses, await AddressesAsync(second));
        Assert.Empty(addresses.Intersect(await AddressesAsync(other)));
        await using var again = new EtcdClient(string.Join(',', addresses));
        Assert.Equal("1", (await again.Kv.GetAsync("a", cancellationToken: Cancel))?.Value.ToString());
        await other.StopAsync(Cancel);
        await second.StopAsync(Cancel);
    }

    private static async Task<string[]> AddressesAsync(DistributedApplication application) =>
        (await application.GetConnectionStringAsync("etcd", Cancel))!.Split(',');

    private async Task<DistributedApplication> StartAsync(string folder)
    {
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.AddEtcd("etcd").WithDataDirectory(Path.Combine(_directory, folder));
        DistributedApplication application = await builder.BuildAsync(Cancel);
        await application.StartAsync(Cancel);
        await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", Cancel);
        return application;
    }
}
