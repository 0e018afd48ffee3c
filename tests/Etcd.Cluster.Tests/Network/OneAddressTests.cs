using Etcd.Client;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Network;

/// <summary>
/// Goal: behind one address, the SDK leaves a member that has lost its quorum. Method: a proxy acts like a Kubernetes Service, which
/// keeps open connections, and sends new ones to a ready member. Each kind of use has its own client, so none profits from another.
/// </summary>
[Collection(ClusterQueues.Main)]
[Needs("ip")]
public sealed class OneAddressTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Calls_watches_and_renewals_connect_again()
    {
        await MemberNetwork.RequireAsync(Token);
        await using MemberNetwork network = await MemberNetwork.CreateAsync(3, Token);
        await using var cluster = ServerCluster.Create(ServerProgram.Tested, network.Places, "--unsafe-no-fsync");
        ClusterMember leader = await cluster.StartAsync(Token);
        (int index, ClusterMember lonely) = cluster.Members.Index().First(member => member.Item != leader);
        await using var service = FaultProxy.Start(lonely.Addresses.ClientUrl);
        await using EtcdClient writer = new(service.Url), watching = new(service.Url), renewing = new(service.Url);
        await using var direct = new EtcdClient(leader.Addresses.ClientUrl);
        await writer.Kv.PutAsync("before", "", null, Token);
        await using EtcdWatcher watcher = await watching.Watch.StartAsync(EtcdRange.Single("after"), null, Token);
        await using EtcdSession session = await renewing.Leases.CreateSessionAsync(TimeSpan.FromSeconds(30), Token);

        service.Redirect(leader.Addresses.ClientUrl);
        await network.CutAsync(index, Token);
        await cluster.WaitUntilAsync($"{lonely.Name} to notice", async () => await lonely.StatusAsync(Token) is { Leader: 0 }, Token);
        TimeSpan left = session.Remaining;

        await cluster.WaitUntilAsync(
            "a put", async () => await Record.ExceptionAsync(async () => await writer.Kv.PutAsync("after", "", null, Token)) is null, Token);
        await watcher.FirstAsync(static batch => batch.Events.Count > 0, Token).AsTask().WaitAsync(Patience, Token);
        await cluster.WaitUntilAsync("a renewal", () => Task.FromResult(session.Remaining > left || session.IsLost), Token);
        Assert.False(session.IsLost);
        Assert.NotNull(await direct.Leases.TimeToLiveAsync(session.LeaseId, cancellationToken: Token));
    }
}
