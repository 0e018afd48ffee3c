using Aspire.Hosting.Testing;
using Etcd.Client;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What an application finds that starts where another has been, or beside another.</summary>
[Collection(RunningClusters.Collection)] // Else those clusters could take the ports of this one between its two starts.
[Trait("Category", "Slow")]
public sealed class ClusterRestartTests : IDisposable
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

    [Fact]
    public async Task Three_members_grow_to_five_across_an_interruption_and_a_new_one_survives_losing_its_data()
    {
        await using (DistributedApplication three = await StartAsync("etcd", members: 3))
        {
            await using var client = new EtcdClient(string.Join(',', await AddressesAsync(three)));
            await client.Kv.PutAsync("a", "1", cancellationToken: Cancel);
            await three.StopAsync(Cancel);
        }

        await using (DistributedApplication interrupted = await LaunchAsync("etcd", members: 5))
        {
            // It is shown once it is recorded as a member, which is before its promotion.
            await interrupted.ResourceNotifications.WaitForResourceAsync("etcd-3", static e => !e.Snapshot.IsHidden, Cancel);
            await interrupted.StopAsync(Cancel);
        }

        await RequireFiveAsync();
        Directory.Delete(Path.Combine(_directory, "etcd", "etcd-4"), recursive: true);
        await RequireFiveAsync();

        async Task RequireFiveAsync()
        {
            await using DistributedApplication five = await StartAsync("etcd", members: 5);
            string[] addresses = await AddressesAsync(five);
            Assert.Equal(5, addresses.Length);
            await five.ResourceNotifications.WaitForResourceAsync(
                "etcd", static e => e.Snapshot.Properties.Any(static p => p.Value is "5 of 5"), Cancel);
            await using var client = new EtcdClient(addresses[4]);
            Assert.Equal("1", (await client.Kv.GetAsync("a", cancellationToken: Cancel))?.Value.ToString());
            await five.StopAsync(Cancel);
        }
    }

    private static async Task<string[]> AddressesAsync(DistributedApplication application) =>
        (await application.GetConnectionStringAsync("etcd", Cancel))!.Split(',');

    private async Task<DistributedApplication> StartAsync(string folder, int members = 1)
    {
        DistributedApplication application = await LaunchAsync(folder, members);
        await application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", Cancel);
        return application;
    }

    private async Task<DistributedApplication> LaunchAsync(string folder, int members)
    {
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.AddEtcd("etcd").WithMembers(members).WithDataDirectory(Path.Combine(_directory, folder));
        DistributedApplication application = await builder.BuildAsync(Cancel);
        await application.StartAsync(Cancel);
        return application;
    }
}
