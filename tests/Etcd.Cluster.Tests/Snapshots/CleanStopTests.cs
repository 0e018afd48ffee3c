using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Snapshots;

/// <summary>
/// Goal: after a clean stop, an offline backup of any member has the last acknowledged write. Method: processes without fsync. They write
/// no LOG-END, so only the log's commit index can prove the write.
/// </summary>
[Collection(ClusterQueues.Main)]
public sealed class CleanStopTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Every_member_has_the_last_write(int stopsBeforeLeader)
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 3, Token);
        ClusterMember leader = await cluster.WaitForLeaderAsync(Token);
        List<ClusterMember> order = [.. cluster.Members.Where(m => m != leader)];
        order.Insert(stopsBeforeLeader, leader);
        await Load.PutAsync(cluster, "k", 1, Token, [leader]);
        foreach (ClusterMember member in order)
            Assert.Equal(0, (await member.TerminateAsync(Token)).ExitCode);

        foreach (ClusterMember member in order)
        {
            string file = member.DataFolder + ".db";
            CommandResult saved = await CtlProgram.Own.RunUtlAsync(["snapshot", "save", file, "--data-dir", member.DataFolder], Token);
            Assert.True(saved.ExitCode == 0, saved.ToString());
            CommandResult status = await CtlProgram.Own.RunUtlAsync(["snapshot", "status", file, "-w", "fields"], Token);
            Assert.Contains("\"Keys\" : 1\n", status.Stdout, StringComparison.Ordinal);
        }
    }
}
