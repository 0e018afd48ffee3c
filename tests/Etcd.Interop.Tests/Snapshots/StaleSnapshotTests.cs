using Etcd.Interop.Tests.Comparison;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Interop.Tests.Snapshots;

/// <summary>Goal: a member without a quorum can be backed up, but the snapshot does not pass as current.</summary>
[Collection(ClustersInTurn.Name)]
[Trait("Category", "CI")]
public sealed class StaleSnapshotTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_save_warns_if_the_member_may_be_behind()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 2, Token);
        string[] save = ["--endpoints", cluster.Members[0].Place.Client, "snapshot", "save", cluster.Members[0].DataFolder + ".db"];
        Assert.DoesNotContain("Warning", (await CtlProgram.Own.RunAsync(save, "", Token)).Stderr, StringComparison.Ordinal);

        await cluster.Members[1].KillAsync(Token);
        CommandResult result = await CtlProgram.Own.RunAsync(save, "", Token);
        Assert.True(result.ExitCode == 0 && result.Stderr.Contains("may lack acknowledged writes", StringComparison.Ordinal), result.ToString());
    }
}
