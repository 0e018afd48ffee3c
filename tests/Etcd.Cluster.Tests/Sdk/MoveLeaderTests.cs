using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Sdk;

/// <summary>Goal: the leadership is handed over, whichever endpoint comes first.</summary>
[Collection(ClusterQueues.Main)]
public sealed class MoveLeaderTests : ClientSuite
{
    protected override string Url => throw new NotSupportedException();

    [Fact]
    public async Task The_leader_is_found_among_the_endpoints()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 3, Token);
        EtcdException? refused;
        Exception? failure;
        ClusterMember next;
        ulong term;
        do
        {
            term = await cluster.WaitForTermAsync(Token);
            ClusterMember leader = await cluster.WaitForLeaderAsync(Token);
            next = cluster.Members.First(m => m != leader);
            EtcdClient client = NewClient(string.Join(',', cluster.Members.OrderBy(m => m == leader).Select(m => "http://" + m.Addresses.Client)));
            EtcdClient elsewhere = NewClient("http://" + next.Addresses.Client);
            refused = await Record.ExceptionAsync(async () => await elsewhere.Maintenance.MoveLeaderAsync(next.Id, cancellationToken: Token)) as EtcdException;
            failure = await Record.ExceptionAsync(async () => await client.Maintenance.MoveLeaderAsync(next.Id, cancellationToken: Token));
        }
        while (await cluster.WaitForTermAsync(Token) > term + 1); // A busy machine has made the members elect another leader meanwhile.

        Assert.Equal(EtcdErrorId.NotLeader, refused?.ErrorId);
        Assert.Null(failure);
        Assert.Same(next, await cluster.WaitForLeaderAsync(Token));
    }
}
