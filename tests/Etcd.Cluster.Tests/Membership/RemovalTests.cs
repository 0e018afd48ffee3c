using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Grpc.Core;

namespace Etcd.Cluster.Tests.Membership;

/// <summary>Goal: a leader that removes itself ends by itself, saying why, and leaves a cluster that works. Method: processes.</summary>
[Collection(ClusterQueues.Main)]
public sealed class RemovalTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Removed_leader_exits_and_leaves_a_working_cluster(int members)
    {
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, MemberAddresses.OnLoopback(members), "--unsafe-no-fsync", "--strict-reconfig-check=false");
        ClusterMember leader = await cluster.StartAsync(Token);
        ClusterMember[] others = [.. cluster.Members.Where(m => m != leader)];
        await new ClusterClient([leader]).PutAsync("k", "before", Token);

        try
        {
            await new Protocol.Etcdserverpb.Cluster.ClusterClient(leader.Channel).MemberRemoveAsync(new MemberRemoveRequest { ID = leader.Id }, cancellationToken: Token);
        }
        catch (RpcException e) when (e.IsUnavailable())
        {
            // It ends because of this call, and may have ended before its answer has left. What follows shows whether it was removed.
        }

        CommandResult ended = await leader.Process.WaitForExitAsync(Token);

        Assert.Equal(0, ended.ExitCode);
        Assert.Contains("the member has been permanently removed from the cluster", ended.Output, StringComparison.Ordinal);
        await cluster.WaitForLeaderAsync(Token, others);
        await new ClusterClient(others).PutAsync("k", "after", Token);
        await cluster.ChangeMembersAsync(
            others[0], _ => Task.CompletedTask, list => others.Select(m => m.Id).Order().SequenceEqual(list.Members.Select(m => m.ID).Order()), Token);
    }
}
