using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>Carries out an order in a member that has stopped: builds the new data beside the old, checks once more, and switches.</summary>
internal sealed class RecoveryRun(ServerOptions options, IFileSystem files, RecoveryOrder order, ILogger log)
{
    private readonly RecoveredFolder _folder = new(options, files);

    /// <summary>Returns once the next start will use the new data.</summary>
    /// <exception cref="IOException">The recovery is refused or has failed.</exception>
    /// <exception cref="InvalidDataException">The source is damaged.</exception>
    public async Task<RecoveredStart> RunAsync(CancellationToken cancellation)
    {
        using ClusterArchive? archive = !order.UsesArchive ? null
            : options.Archive.Name.Length > 0 ? new ClusterArchive(options, files, cancellation)
            : throw new RecoveryException("this member has no --archive");
        try
        {
            await RequireNoOtherClusterAsync(cancellation);
            RecoveredStart start = await LongWork.RunAsync(() => Build(archive, cancellation), cancellation);
            // Building may have taken minutes.
            await RequireNoOtherClusterAsync(cancellation);
            if (archive is not null)
                await LongWork.RunAsync(() => Announce(archive), cancellation);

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
        int earlier = archive is null ? 0 : archive.Own(archive.Lineages(), order.Cluster).Sum(static l => l.Current.Tags.Count(TagNames.IsRecovery));
        string snapshot = _folder.Begin();
        if (order.Timeline is { } timeline && archive is not null)
            archive.Reader.Save(ArchivePoint.AtRevision(order.To) with { Timeline = timeline }, snapshot, cancellation);
        else
            SaveOwnData(snapshot);

        return _folder.Write(order, (1 + earlier) * RecoveryOrder.Margin);
    }

    /// <summary>Includes the entries that are not known to be committed: they may have been acknowledged.</summary>
    private void SaveOwnData(string snapshot)
    {
        if (!WriteAheadLog.Exists(files, options.EffectiveWalDir))
            throw new RecoveryException("this member no longer has data");

        using var scratch = new ScratchState(files, snapshot, replaces: true, TimeProvider.System);
        CheckpointMark end = StateSalvage.Collect(
            files,
            new MemberSettings(options).Folders,
            scratch.State,
            scratch.Store.NewImport,
            scratch.Maintain,
            static damage => throw new RecoveryException($"this member's data is corrupt: {damage}. To recover without it, stop it and name it in --gone"),
            static _ => true);
        scratch.Save(end);
    }

    private async Task RequireNoOtherClusterAsync(CancellationToken cancellation)
    {
        using var calls = new RecoveryCalls(options);
        foreach (Sighting other in (await calls.SurveyAsync(cancellation)).Where(s => s.Name != options.Name))
        {
            string? change = other.Report switch
            {
                null => other.IsUnable ? "responds, but cannot report its data. It needs this release and --auto-bootstrap" : null,
                { HasQuorum: true } => "has a quorum",
                { Condition: MemberCondition.Recovering } => "is recovering too",
                { Condition: MemberCondition.Empty or MemberCondition.Removed or MemberCondition.Damaged } => null,
                { Condition: MemberCondition.Starting } => "is starting with data",
                var report => order.Survivors?.Contains(report.Member) == true && report.Index <= order.Index ? null : "has data that was not compared",
            };
            if (change is not null)
                throw new RecoveryException($"{other.Name} {change}");
        }
    }

    private void Announce(ClusterArchive archive)
    {
        Lineage[] own = archive.Own(archive.Lineages(), order.Cluster, order.Lineage);
        Lineage lineage = own.FirstOrDefault(l => l.Id.ToString() == order.Lineage)
            ?? throw new RecoveryException($"this member's archive {options.Archive.Name} does not have the lineage {order.Lineage}");
        if (own.Any(l => l.Newest.LastIndex.Value > order.Index))
            throw new RecoveryException("the archive has grown meanwhile, so a cluster is still running");

        if (order.Timeline is not null && ClusterArchive.DescribeUnrestorable(lineage) is { } unrestorable)
            RecoveryLog.Unrestorable(log, unrestorable);

        try
        {
            archive.Target.Write($"{lineage.Current.Name}/{TagNames.Recovery(new MemberId(order.Member))}", default);
        }
        catch (IOException e)
        {
            // A full or read-only archive must not keep the cluster down.
            RecoveryLog.NotAnnounced(log, e.Message);
        }
    }
}
