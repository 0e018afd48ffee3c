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

            if (dependencies.Options.Archive.Name.Length > 0)
                await BeginLineageAsync(start, cancellation);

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
        int earlier = archive?.AllLineages().Count(static l => !l.WasRestorable && l.Tags.Contains(Branches.Recovery)) ?? 0;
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
            static damage => throw new RecoveryException(
                $"this member's data is corrupt: {damage}. To recover without it, stop it and name it in --gone"),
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
                var report =>
                    order.Survivors?.Contains(report.Member) == true && report.Index <= order.Index ? null : "has data that was not compared",
            };
            if (change is not null)
                throw new RecoveryException($"{other.Name} {change}");
        }
    }

    private void RequireUnchanged(ClusterArchive archive)
    {
        if (Branches.Others(null, archive.AllLineages()).Any(l => l.Id.ClusterId == order.Cluster && !Branches.Covers(order.Records ?? [], l)))
            throw new RecoveryException("the archive has grown meanwhile, so a cluster is still running");
    }

    /// <summary>
    /// Begins the new branch before the cluster serves, so that old members and later recoveries see it even if it never gets a full state.
    /// </summary>
    private async Task BeginLineageAsync(RecoveredStart start, CancellationToken cancellation)
    {
        var lineage = TimelineName.Now(dependencies.Clock, order.Cluster, new MemberId(order.Member));
        string? parent = order.Timeline ?? order.Parent;
        string[] fork = parent is null ? [] : [Branches.From(parent, start.Restored)];
        // Without records, the archive was not read, and the first leader records what it finds there.
        string[] tags = [Branches.Recovery, .. fork, .. order.Records?.Append(Branches.Marker) ?? []];
        _folder.SetLineage(lineage, tags);
        Task announcing = LongRunningWork.RunAsync(() => Announce(lineage, tags, cancellation), cancellation).MayFailLate();
        await announcing.WaitAtMostAsync(
            order.UsesArchive ? Timeout.InfiniteTimeSpan : ProbeResult.RecoveryTimeout, dependencies.Clock, cancellation);
        cancellation.ThrowIfCancellationRequested();
        if (announcing.IsCompleted)
            await announcing;
        else
            RecoveryLogMessages.NotAnnounced(dependencies.Log, "the archive does not respond");
    }

    private void Announce(TimelineName lineage, string[] tags, CancellationToken cancellation)
    {
        try
        {
            using var archive = new ClusterArchive(dependencies, cancellation);
            foreach (string tag in tags.Prepend(TagNames.Lineage(lineage)))
                archive.Target.Write($"{lineage}/{tag}", default);

            Timeline.Begin(archive.Target, lineage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full or read-only archive must not keep the cluster down.
            RecoveryLogMessages.NotAnnounced(dependencies.Log, e.Message);
        }
    }
}
