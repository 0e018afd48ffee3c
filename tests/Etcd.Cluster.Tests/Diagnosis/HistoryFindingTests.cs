namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: of two histories, diagnose takes the one that serves as the truth. Method: a member is restored with a higher revision.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class HistoryFindingTests
{
    [Fact]
    public async Task A_member_with_another_history_is_shown_beside_the_serving_side_and_nobody_is_advised_to_leave()
    {
        await using var cluster = new DiagnosedCluster(3);
        await cluster.StartAsync();
        await cluster.RunAsync("put", "k", "v");
        string backup = cluster.Folder.File("backup");
        cluster.Ask(0);
        await cluster.RunAsync("snapshot", "save", backup);
        cluster.Endpoints = null;
        DiagnosedMember restored = cluster[2];
        await restored.WipeAsync();
        await UtlProgram.RunAsync(
            "snapshot", "restore", backup, "--data-dir", restored.Volume, "--name", restored.Addresses.Name, restored.Flags[0],
            "--initial-advertise-peer-urls", restored.Addresses.PeerUrl, "--bump-revision=1000", "--mark-compacted");
        await restored.LaunchAsync();

        Report report = await cluster.UntilAsync("no-failure-tolerance", "wrong-history");

        Assert.StartsWith("2 of 3 voters", report.Summary("no-failure-tolerance"), StringComparison.Ordinal);
        Assert.Matches("etcd-2 has revision 1002.\nThe serving cluster has revision 2.", report.Advice("wrong-history"));
    }
}
