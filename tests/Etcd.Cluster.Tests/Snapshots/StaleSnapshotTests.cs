using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Snapshots;

/// <summary>Goal: a member without a quorum can be backed up, but the snapshot does not pass as current.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class StaleSnapshotTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_save_warns_and_replaces_nothing_if_the_member_may_be_behind()
    {
        await using ServerCluster cluster = await ServerCluster.StartAsync(ServerProgram.Ours, 2, Token);
        string[] save = ["--endpoints", cluster.Members[0].Addresses.Client, "snapshot", "save", cluster.Members[0].DataFolder + ".db"];
        Assert.DoesNotContain("Warning", (await CtlProgram.Own.RunAsync(save, "", Token)).Stderr, StringComparison.Ordinal);

        await cluster.MakeLeaderAsync(cluster.Members[1], Token);
        await cluster.Members[1].KillAsync(Token);
        await File.WriteAllTextAsync(save[^1], "previous", Token);
        Task<CommandResult> replacing = CtlProgram.Own.RunAsync(save, "", Token);
        CommandResult result = await CtlProgram.Own.RunAsync([.. save[..^1], save[^1] + ".new"], "", Token);
        Assert.True(result.ExitCode == 0 && result.Stderr.Contains("may lack acknowledged writes", StringComparison.Ordinal), result.ToString());
        CommandResult refused = await replacing;
        Assert.True(refused.ExitCode != 0 && refused.Stderr.Contains("was not replaced", StringComparison.Ordinal), refused.ToString());
        Assert.Equal("previous", await File.ReadAllTextAsync(save[^1], Token));

        CommandResult end = await cluster.Members[0].TerminateAsync(Token);
        Assert.Contains("failed to catch up before stopping", end.Output, StringComparison.Ordinal);
    }
}
