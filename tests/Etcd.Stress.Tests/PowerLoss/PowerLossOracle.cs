using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>What must hold after a power cut: every member returns by itself, with its own data and every acknowledged write.</summary>
internal static class PowerLossOracle
{
    // A member that withdraws or finds corruption may get new data from its peers and become ready all the same. These are the traces.
    private static readonly string[] SetAsideDirectories = ["member.rolled-back", "member.removed"];
    private const string NoCorruption = "etcd_store_damages_total 0";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Starts the members that are down, and returns the violations. No writer may be running.</summary>
    public static async Task<IReadOnlyList<string>> RestartAndCheckAsync(this LoopCluster cluster)
    {
        cluster.Launch(Deployment.All);
        try
        {
            await cluster.Deployment.UntilReadyAsync(Deployment.All);
        }
        catch (TimeoutException e)
        {
            return [$"a member did not come back: {e.Message}"];
        }

        List<string> violations = [];
        foreach (int member in Deployment.All)
        {
            string?[] found =
            [
                await FindLossAsync(cluster, member),
                await FindReplacementAsync(cluster, member),
                await FindCorruptionAsync(cluster, member),
            ];
            violations.AddRange(found.OfType<string>().Select(violation => $"m{member} {violation}"));
        }

        return violations;
    }

    /// <summary>Requires that archiving has resumed, that a new write can be restored, and that no archived object is corrupt.</summary>
    public static async Task RequireIntactArchiveAsync(this LoopCluster cluster)
    {
        await cluster.Deployment.PutAsync(0, "last", 1);
        long revision = (await cluster.Deployment.StatusAsync(0)).Header.Revision;
        string archive = Path.Combine(cluster.Disks[LoopCluster.Archive].Root, "archive");
        using var folder = new TempFolder();
        string[] restore = ["archive", "restore", archive, $"--to={revision}", "--bump-revision=0", $"--snapshot={folder.File("restored.db")}"];
        CommandResult? result = null;
        await UntilAsync(
            async () => (result = await CtlProgram.Own.RunUtlAsync(restore, Cancel)).ExitCode == 0,
            $"the archive to reach revision {revision}",
            () => $"{result}");

        result = await CtlProgram.Own.RunUtlAsync(["archive", "verify", archive], Cancel);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    private static async Task<string?> FindLossAsync(LoopCluster cluster, int member)
    {
        await using EtcdClient client = cluster.Deployment.Connect(member);
        var stored = (await client.Kv.GetRangeAsync(EtcdRange.Prefix(Writers.Prefix), null, Cancel)).Items
            .Where(static kv => kv.Value.ToString() == Writers.ValueOf(kv.Key.ToString()))
            .ToDictionary(static kv => kv.Key.ToString(), static kv => kv.ModRevision);
        long[] lost = [.. cluster.Writers.Acknowledged.Except(stored).Select(static write => write.Value)];
        return lost.Length == 0 ? null
            : $"has lost {lost.Length} of {cluster.Writers.Acknowledged.Count} acknowledged writes, in revisions {lost.Min()} to {lost.Max()}";
    }

    private static async Task<string?> FindReplacementAsync(LoopCluster cluster, int member)
    {
        ulong id = (await cluster.Deployment.StatusAsync(member)).Header.MemberId;
        cluster.KnownIds.TryAdd(member, id);
        string? setAside = SetAsideDirectories.FirstOrDefault(name => Directory.Exists(Path.Combine(cluster.Disks[member].Root, name)));
        return setAside is not null ? $"has withdrawn, and moved its data to {setAside}"
            : cluster.KnownIds[member] != id ? $"had the ID {cluster.KnownIds[member]:x}, and has joined again as {id:x}"
            : null;
    }

    private static async Task<string?> FindCorruptionAsync(LoopCluster cluster, int member)
    {
        StatusResponse status = await cluster.Deployment.StatusAsync(member);
        string[] metrics = (await cluster.Deployment.PageAsync(member, "metrics") ?? "").Split('\n');
        return status.Errors.Any(static error => error.Contains("CORRUPT", StringComparison.Ordinal)) ? $"reports {status.Errors}"
            : !metrics.Contains(NoCorruption) ? $"does not report {NoCorruption}"
            : null;
    }
}
