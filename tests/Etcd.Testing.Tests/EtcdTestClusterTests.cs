using Etcd.Client;
using Etcd.TestKit;

namespace Etcd.Testing.Tests;

/// <summary>Goal: a test gets a cluster whose members it can stop and start. Most is in the README's example; here is the rest.</summary>
public sealed class EtcdTestClusterTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_form_one_cluster_with_the_options_of_all()
    {
        await using EtcdTestCluster etcd = await EtcdTestCluster.StartAsync(
            new EtcdTestServerOptions { RequireClientCertificate = true, RootPassword = "a;b='c'" }, cancellationToken: Cancel);
        string user = await etcd.AddUserAsync("reader", "r", EtcdRange.Single("a"), EtcdPermissionType.Read, Cancel);
        await using EtcdClient root = etcd.CreateClient();
        await using var reader = new EtcdClient(user);

        await root.Kv.PutAsync("a", "1", null, Cancel);

        Assert.Equal("1", (await reader.Kv.GetAsync("a", null, Cancel))?.Value.ToString());
        await Assert.ThrowsAnyAsync<EtcdException>(async () => await reader.Kv.PutAsync("a", "2", null, Cancel));
        IReadOnlyList<EtcdMember> members = await root.Cluster.ListMembersAsync(cancellationToken: Cancel);
        Assert.Equal(etcd.Members.Select(member => member.Url).Order(), members.SelectMany(member => member.ClientUrls).Order());
        Assert.Contains(await etcd.GetLeaderAsync(Cancel), etcd.Members);
        await new NullArguments(typeof(EtcdTestServer).Assembly).With(etcd).With(etcd.Members[0]).AssertRefusedAsync(least: 4);
        await etcd.ResetAsync(Cancel);
        Assert.Equal(0, await root.Kv.CountAsync(EtcdRange.All, null, Cancel));
    }
    [Fact]
    [Trait("Category", "CI")]
    public async Task Cluster_with_a_data_directory_keeps_its_data_across_starts()
    {
        string folder = Directory.CreateTempSubdirectory("etcd-test-").FullName;
        var options = new EtcdTestServerOptions { DataDirectory = folder };
        await using (EtcdTestCluster first = await EtcdTestCluster.StartAsync(options, cancellationToken: Cancel))
        await using (EtcdClient client = first.CreateClient())
            await client.Kv.PutAsync("a", "1", null, Cancel);

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        limit.CancelAfter(Patience);
        await using (EtcdTestCluster again = await EtcdTestCluster.StartAsync(options, cancellationToken: limit.Token))
        await using (EtcdClient client = again.CreateClient())
            Assert.Equal("1", (await client.Kv.GetAsync("a", null, Cancel))?.Value.ToString());

        await Assert.ThrowsAsync<InvalidOperationException>(() => EtcdTestCluster.StartAsync(options, members: 1, Cancel));
        Directory.Delete(folder, recursive: true);
    }
}
