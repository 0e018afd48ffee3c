using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Bolt;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>How a recovered cluster starts.</summary>
/// <param name="Restored">The revision of the state that it was made from.</param>
/// <param name="Revision">Its first revision.</param>
/// <param name="Leases">How many leases were revoked.</param>
internal sealed record RecoveredStart(long Restored, long Revision, int Leases);

/// <summary>
/// Replaces <c>DATA/member</c> with the folder of a one-member cluster. It is built in <c>member.recovering</c>, and renaming that to
/// <c>member.recovered</c> commits it. Each start completes or deletes what a crash has left.
/// </summary>
internal sealed class RecoveredFolder(ServerOptions options, IFileSystem files)
{
    private readonly string _member = new MemberSettings(options).Folders.Member;

    public WalOptions Wal { private get; init; } = new();

    private string Unfinished => _member + ".recovering";

    private string Committed => _member + ".recovered";

    private string Source => Path.Combine(Unfinished, "source.db");

    /// <summary>Returns the path at which <see cref="Write"/> expects a snapshot.</summary>
    public string Begin()
    {
        DeleteUnfinished();
        files.CreateDirectoryDurably(Unfinished);
        return Path.GetFullPath(Source);
    }

    /// <summary>Turns the snapshot into a member's data.</summary>
    /// <param name="order">The order.</param>
    /// <param name="margin">What to add to the highest known revision and index.</param>
    public RecoveredStart Write(RecoveryOrder order, long margin)
    {
        var self = new Member(new MemberId(order.Member), InitialCluster.Advertised(options), IsLearner: false, options.Name, ClientUrls: []);
        var snapshots = new SnapshotDirectory(files, Path.Combine(Unfinished, "snap"));
        RecoveredStart start;
        Snapshot position;
        using (IDataFile source = files.Open(Source, FileOpenMode.Read))
        {
            var state = new RecoveredState(new BoltReader(new PrefixStream(source, SnapshotRestore.CheckHash(source, skip: false))));
            MemberId[] removed = [.. state.EverMembers.Union((order.Known ?? []).Select(static id => new MemberId(id))).Union(order.SurvivorIds())];
            // The index grows too, so that the archive and clients that remember one see a later point of the same log.
            position = new Snapshot(
                new LogIndex(Math.Max(order.Index, state.Index.Value) + (ulong)margin),
                new Term(Math.Max(order.Term, state.Term.Value) + 1),
                new ConfState([self.Id], []),
                MembershipStore.Encode(new ClusterState.Snapshot([self], null, removed)));
            start = new RecoveredStart(state.Revision, Math.Max(order.Revision, state.Revision) + margin, state.Leases);
            snapshots.Create();
            snapshots.Save(position);
            var database = new BoltWriter(state.Buckets(self, removed, position, start.Revision));
            DatabaseFile.Write(files, snapshots.DatabasePath(position.Index), database.Pieces(), withHash: false);
        }

        files.DeleteFile(Source);
        using (var wal = WriteAheadLog.Create(files, Path.Combine(Unfinished, "wal"), new MemberMetadata(self.Id, order.Cluster).Encode(), Wal))
        {
            wal.SaveSnapshotMarker(new WalSnapshotMark(position.Index, position.Term, position.Configuration));
            wal.Append(new HardState(position.Term, MemberId.None, position.Index), []);
            wal.Sync();
        }

        var starts = new FirstStarts(files, Unfinished, syncs: true);
        starts.Begin(self.Id, self.Id.ToString());
        starts.Retire([.. order.SurvivorIds()]);
        if (options.ForceNewCluster)
            starts.SpendForce();

        if (TimelineName.TryParse(order.Lineage ?? "", out TimelineName lineage))
            new ArchiveBookmark(files, Unfinished, options.Archive.Name, isNewLog: true, CancellationToken.None).Save(lineage);

        return start;
    }

    /// <summary>From here on, the next start uses the new data.</summary>
    public void Commit()
    {
        files.SyncDirectory(Unfinished);
        files.Rename(Unfinished, Committed);
        files.SyncDirectory(options.EffectiveDataDir);
    }

    public void DeleteUnfinished() => files.DeleteTree(Unfinished);

    /// <summary>Puts committed data in its place, and keeps the old. Call it before each start.</summary>
    public void Complete(ILogger log)
    {
        DeleteUnfinished();
        if (!files.DirectoryExists(Committed))
            return;

        if (WriteAheadLog.Exists(files, options.EffectiveWalDir))
            RecoveryLog.SetAside(log, ClusterBootstrap.SetAside(options, files, ".before-recovery"));
        else
            files.DeleteTree(_member);

        files.Rename(Committed, _member);
        files.SyncDirectory(options.EffectiveDataDir);
    }
}
