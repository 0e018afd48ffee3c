using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// Executes a recovery order on a stopped member: builds the new data next to the old, repeats the safety checks, and commits.
/// </summary>
internal sealed class RecoveryExecutor(LifecycleDependencies dependencies, RecoveryOrder order)
{
    private readonly RecoveredDirectory _folder = new(dependencies);

    /// <summary>Returns once the next start will use the new data.</summary>
    /// <exception cref="IOException">The recovery is refused or has failed.</exception>
    /// <exception cref="InvalidDataException">The source is corrupt.</exception>
    public async Task<RecoveredStart> RunAsync(CancellationToken cancellation)
    {
        using ClusterArchive? archive = !order.UsesArchive ? null
            : dependencies.Options.Archive.Name.Length > 0 ? new ClusterArchive(dependencies, cancellation)
            : throw new RecoveryException("this member has no --archive");
        try
        {
            await RequireNoOtherClusterAsync(cancellation);
            RecoveredStart start = await LongRunningWork.RunAsync(() => Build(archive, cancellation), cancellation);
            // Building may have taken minutes.
            await RequireNoOtherClusterAsync(cancellation);
            if (archive is not null)
                await LongRunningWork.RunAsync(() => RequireUnchanged(archive), cancellation);

            if (order.Lineage is not null && dependencies.Options.Archive.Name.Length > 0)
                await AnnounceAsync(cancellation);

            _folder.Commit();
            return start;
        }
        finally
        {
            _folder.DeleteUnfinished();
        }
    }

    private RecoveredStart Build(ClusterArchive? archive, CancellationToken cancellation)
    {
        // An earlier recovery from the same point may have served, and been lost before it archived anything.
        int earlier = archive is null ? 0 : archive.Own(archive.Lineages(), order.Cluster, order.Lineage)
            .Sum(static l => l.Current.Tags.Count(static tag => TagNames.RecoveryIn(tag) is not null));
        string snapshot = _folder.Begin();
        if (order.Timeline is { } timeline && archive is not null)
            archive.Reader.Save(ArchivePoint.AtRevision(order.To) with { Timeline = timeline }, snapshot, cancellation);
        else
            SaveOwnData(snapshot);

        return _folder.Write(order, 1 + earlier);
    }

    /// <summary>Includes the entries that are not known to be committed: they may have been acknowledged.</summary>
    private void SaveOwnData(string snapshot)
    {
        if (!dependencies.HasData)
            throw new RecoveryException("this member no longer has data");

        using var scratch = new ScratchState(dependencies.Files, snapshot, replaces: true, dependencies.Clock);
        CheckpointMark end = StateSalvage.Collect(
            dependencies.Files,
            dependencies.Folders,
            scratch.State,
            scratch.Store.NewImport,
            scratch.Maintain,
            static damage => throw new RecoveryException($"this member's data is corrupt: {damage}. To recover without it, stop it and name it in --gone"),
            static _ => true);
        scratch.Save(end);
    }

    private async Task RequireNoOtherClusterAsync(CancellationToken cancellation)
    {
        foreach (ProbeResult other in (await ProbeResult.ProbeAllAsync(dependencies, cancellation)).Where(s => s.Name != dependencies.Options.Name))
        {
            string? change = other.Report switch
            {
                null => other.IsUnsupported ? "responds, but cannot report its data. It must run this server with --auto-bootstrap" : null,
                { HasQuorum: true } => "has a quorum",
                { Condition: MemberState.Recovering } => "is recovering too",
                { Condition: MemberState.Waiting or MemberState.Removed or MemberState.Damaged } => null,
                { Condition: MemberState.Starting } => "is starting with data",
                var report => order.Survivors?.Contains(report.Member) == true && report.Index <= order.Index ? null : "has data that was not compared",
            };
            if (change is not null)
                throw new RecoveryException($"{other.Name} {change}");
        }
    }

    private void RequireUnchanged(ClusterArchive archive)
    {
        Lineage[] own = archive.Own(archive.Lineages(), order.Cluster, order.Lineage);
        Lineage lineage = own.FirstOrDefault(l => l.Id.ToString() == order.Lineage)
            ?? throw new RecoveryException($"this member's archive {dependencies.Options.Archive.Name} does not have the lineage {order.Lineage}");
        if (own.Any(l => l.Newest.LastIndex.Value > order.Index))
            throw new RecoveryException("the archive has grown meanwhile, so a cluster is still running");

        if (order.Timeline is not null && ClusterArchive.DescribeUnrestorable(lineage) is { } unrestorable)
            RecoveryLogMessages.Unrestorable(dependencies.Log, unrestorable);
    }

    /// <summary>
    /// Tags the lineage so that the recovered cluster may continue it, unless it belongs to another deployment or has grown
    /// meanwhile.
    /// </summary>
    private async Task AnnounceAsync(CancellationToken cancellation)
    {
        Task announcing = LongRunningWork.RunAsync(() => Announce(cancellation), cancellation).MayFailLate();
        await announcing.WaitAtMostAsync(order.UsesArchive ? Timeout.InfiniteTimeSpan : ProbeResult.RecoveryTimeout, dependencies.Clock, cancellation);
        cancellation.ThrowIfCancellationRequested();
        if (announcing.IsCompleted)
            await announcing;
        else
            RecoveryLogMessages.NotAnnounced(dependencies.Log, "the archive does not respond");
    }

    private void Announce(CancellationToken cancellation)
    {
        try
        {
            using var archive = new ClusterArchive(dependencies, cancellation);
            if (archive.Lineages().FirstOrDefault(l => l.Id.ToString() == order.Lineage) is { } lineage
                && lineage.Newest.LastIndex.Value <= order.Index && !lineage.Current.IsFromOtherDeployment(archive.Founders))
            {
                archive.Target.Write($"{lineage.Current.Name}/{TagNames.Recovery(new MemberId(order.Member))}", default);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full or read-only archive must not keep the cluster down.
            RecoveryLogMessages.NotAnnounced(dependencies.Log, e.Message);
        }
    }
}
