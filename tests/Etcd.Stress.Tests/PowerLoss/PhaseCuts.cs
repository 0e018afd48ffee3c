using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>
/// Leads a ready cluster into a phase, and cuts the power in it. Each range of events reaches to the end of its phase, whose last steps
/// commit it. So some cuts fall after the phase, and each one reports whether it did.
/// </summary>
internal sealed class PhaseCuts(LoopCluster cluster, Random random)
{
    public const string WalWrite = @"Changed .*\.wal$";

    private const string NewMemberDirectory = "Created member$";
    private const long RecoveryMargin = 1_000_000_000;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private Writers Writers => cluster.Writers;

    public Task<PowerCut> CutAsync(Phase phase)
    {
        int member = random.Next(Deployment.All.Length);
        return phase switch
        {
            Phase.FirstStart => InFirstStartAsync(member),
            Phase.Writes => InWritesAsync(member),
            Phase.Checkpoint => InCheckpointAsync(member),
            Phase.Compaction => InCompactionAsync(member),
            Phase.SnapshotTransfer => InSnapshotTransferAsync(member),
            Phase.Join => InJoinAsync(member),
            Phase.Recover => InRecoveryAsync(member),
            Phase.Archive => InArchivingAsync(),
            Phase.RestartAfterKill => InRestartAsync(member),
            _ => throw new ArgumentOutOfRangeException(nameof(phase)),
        };
    }

    private async Task<PowerCut> InFirstStartAsync(int member)
    {
        await ForgetEverythingAsync();
        return await InStartAsync(Plan(member, NewMemberDirectory, events: 23));
    }

    private async Task<PowerCut> InWritesAsync(int member)
    {
        await StartWritersAsync();
        int before = Writers.Acknowledged.Count;
        return await cluster.CutAsync(Plan(member, WalWrite, events: 300), static () => { }, () => Writers.Acknowledged.Count > before);
    }

    private Task<PowerCut> InCheckpointAsync(int member) => cluster.CutAsync(Plan(member, @"\.seg$", events: 7), Writers.Start, () =>
    {
        // A checkpoint writes segments first, and replaces the manifest's copy last (docs/internals/storage-format.md).
        DateTime completed = File.GetLastWriteTimeUtc(Path.Combine(cluster.Disks[member].Root, "member/store/MANIFEST.copy"));
        return Files(member, "*.seg").Concat(Files(member, "MANIFEST.tmp")).Any(file => File.GetLastWriteTimeUtc(file) > completed);
    });

    private async Task<PowerCut> InCompactionAsync(int member)
    {
        await StartWritersAsync();
        string[] old = Files(member, "*.seg");
        await using EtcdClient client = cluster.Deployment.Connect(member);
        using var abandon = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        Task compacting = Task.CompletedTask;
        // The live records are copied to a new segment, and the old ones are deleted after the next checkpoint.
        CutPlan plan = Plan(member, @"Created .*\.seg$", events: 6);
        PowerCut cut = await cluster.CutAsync(plan, () => compacting = CompactAsync(), () => old.Length > 0 && old.All(File.Exists));
        await abandon.CancelAsync();
        await compacting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return cut;

        async Task CompactAsync()
        {
            await client.Kv.CompactAsync(Writers.Acknowledged.Values.Max(), cancellationToken: abandon.Token);
            await client.Maintenance.DefragmentAsync(cluster.Deployment.ClientUrl(member), cancellationToken: abandon.Token);
        }
    }

    private async Task<PowerCut> InSnapshotTransferAsync(int member)
    {
        // A leader that has just sent a snapshot keeps its log for a while, and would not send another.
        await cluster.KillAsync(Deployment.All);
        cluster.Launch([.. Deployment.All.Except([member])]);
        await StartWritersAsync();
        // The received file is renamed when it is complete, and stays until a checkpoint covers it (docs/internals/snapshots.md).
        return await cluster.CutAsync(
            Plan(member, "Created .*peer-snapshot", events: 12),
            () => cluster.Launch(member),
            () => Files(member, "*peer-snapshot*").Length + Files(member, "*.snap.db").Length > 0);
    }

    private async Task<PowerCut> InJoinAsync(int member)
    {
        await cluster.WipeAsync(member);
        return await InStartAsync(Plan(member, NewMemberDirectory, events: 35));
    }

    private async Task<PowerCut> InRecoveryAsync(int survivor)
    {
        // It may have just joined. Without its lineage, the command cannot compare it with the archive, and asks the operator to choose.
        await UntilAsync(() => DeploymentChecks.HasLineage(cluster.Disks[survivor].Root), $"m{survivor} to record its lineage");
        await StartWritersAsync();
        await Writers.StopAsync();
        // A recovery may lose what the survivor lacks. After a linearizable read, it lacks nothing.
        await cluster.Deployment.CountAsync(survivor, "any");
        long revision = (await cluster.Deployment.StatusAsync(survivor)).Header.Revision;
        int[] lost = [.. Deployment.All.Except([survivor])];
        await cluster.WipeAsync(lost);
        await cluster.Deployment.UntilMetricAsync(survivor, "etcd_server_has_leader 0");

        string gone = $"--gone={string.Join(',', lost.Select(static i => $"m{i}"))}";
        // Three renames switch to the new data. They are few among the events, so they get a share of their own.
        CutPlan plan = random.Next(3) == 0
            ? Plan(survivor, @"Renamed member\.recovered$", events: 3)
            : Plan(survivor, @"Created member\.recovering$", events: 48);
        PowerCut cut = await CutRecoveryAsync(plan, gone);

        // An interrupted recovery has either happened or changed nothing. In the second case, the operator repeats it (docs/recover.md).
        cluster.KnownIds.Remove(survivor);
        cluster.Launch(survivor);
        if ((await cluster.Deployment.StatusAsync(survivor)).Header.Revision < revision + RecoveryMargin)
        {
            await cluster.Deployment.RequireRecoveryAsync(gone);
            cut = cut with { Description = cut.Description + ", and the recovery was repeated" };
        }

        return cut;
    }

    private async Task<PowerCut> CutRecoveryAsync(CutPlan plan, string gone)
    {
        await using CapturedProcess command = cluster.Deployment.LaunchRecover(gone, "--yes");
        try
        {
            return await cluster.CutAsync(plan, Writers.Start, () => Writers.CountOf(plan.Watched) == 0);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}\nThe command printed:\n{string.Join('\n', command.Lines)}", e);
        }
    }

    /// <summary>A running cluster archives its log. A new one also begins a timeline, with a full state.</summary>
    private async Task<PowerCut> InArchivingAsync()
    {
        bool isNew = random.Next(3) == 0;
        if (isNew)
            await ForgetEverythingAsync();

        // An object has a temporary name until it is durable. An earlier cut may have left some.
        string[] stale = Files(LoopCluster.Archive, "*.tmp");
        var plan = new CutPlan(LoopCluster.Archive, @"Created .*\.tmp$", 1 + random.Next(isNew ? 20 : 4), LoopCluster.Everything);
        Writers.Start();
        return await cluster.CutAsync(plan, () => cluster.Launch(Deployment.All), () => Files(LoopCluster.Archive, "*.tmp").Except(stale).Any());
    }

    /// <summary>A killed process leaves unsynced writes in the page cache, which its successor must not take for durable.</summary>
    private async Task<PowerCut> InRestartAsync(int member)
    {
        CutPlan plan = Plan(member, "member/", events: 20);
        await StartWritersAsync();
        await cluster.KillAsync(plan.Victims);
        await Writers.StopAsync();
        return await InStartAsync(plan);
    }

    /// <summary>A member's start lasts until it acknowledges a write.</summary>
    private Task<PowerCut> InStartAsync(CutPlan plan)
    {
        Writers.Start();
        return cluster.CutAsync(plan, () => cluster.Launch(Deployment.All), () => Writers.CountOf(plan.Watched) == 0);
    }

    private Task ForgetEverythingAsync()
    {
        Writers.Acknowledged.Clear();
        return cluster.WipeAsync(LoopCluster.Everything);
    }

    /// <summary>Returns after enough writes for several checkpoints, which is more than the log keeps for a member that is down.</summary>
    private Task StartWritersAsync()
    {
        Writers.Start();
        return Writers.WaitForAsync(random.Next(300, 400));
    }

    /// <summary>One cut in three spares the other members. They remember what the victim has acknowledged, so it cannot hide a loss.</summary>
    private CutPlan Plan(int member, string firstEvent, int events)
    {
        // The watched member is stopped first.
        int[] victims = random.Next(3) == 0 ? [member] : [member, .. LoopCluster.Everything.Except([member])];
        return new CutPlan(member, firstEvent, 1 + random.Next(events), victims);
    }

    private string[] Files(int disk, string pattern) => Directory.GetFiles(cluster.Disks[disk].Root, pattern, SearchOption.AllDirectories);
}
