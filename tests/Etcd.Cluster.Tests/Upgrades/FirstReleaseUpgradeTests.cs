using Etcd.Client;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>
/// Goal: a cluster of the first release, which has only etcd's flags, upgrades without losing a write. Method: a rolling restart under writers,
/// in which both versions lead.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("git")]
public sealed class FirstReleaseUpgradeTests(FirstRelease release) : IClassFixture<FirstRelease>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_cluster_upgrades_member_by_member_under_writers()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(await release.GetAsync(), 3, Cancel);
        await using var client = new EtcdClient($"Endpoints={cluster.Endpoints}");

        await using (var writers = new KeyWriters(client))
        {
            foreach (ClusterMember member in cluster.Members)
            {
                await WriteWithLeaderAsync(member);
                await member.TerminateAsync(Cancel);
                member.Program = ServerProgram.Ours;
                await member.StartAsync(Cancel);
                await WriteWithLeaderAsync(member);
                await using var upgraded = new EtcdClient($"Endpoints={member.Addresses.Client}");
                await writers.VerifyAsync(upgraded);
            }

            async Task WriteWithLeaderAsync(ClusterMember leader)
            {
                await cluster.MakeLeaderAsync(leader, Cancel);
                int goal = writers.Acknowledged + 50;
                await cluster.WaitUntilAsync("more writes", () => Task.FromResult(writers.Acknowledged >= goal), Cancel);
            }
        }

        await MemberContents.RequireEqualAsync(cluster, Cancel);
    }
}
