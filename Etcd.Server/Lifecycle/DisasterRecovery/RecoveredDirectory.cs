using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Bolt;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>How a recovered cluster starts.</summary>
/// <param name="Restored">The revision of the state that it was made from.</param>
/// <param name="Revision">Its first revision.</param>
/// <param name="Leases">How many leases were revoked.</param>
internal sealed record RecoveredStart(long Restored, long Revision, int Leases);

/// <summary>
/// Replaces <c>DATA/member</c> with the directory of a one-member cluster. The directory is built as <c>member.recovering</c>,
/// and renaming it to <c>member.recovered</c> commits it. After a crash, the next start completes or deletes it.
/// </summary>
internal sealed class RecoveredDirectory(LifecycleDependencies dependencies)
{
    private readonly string _member = dependencies.Folders.Member;

    private string Unfinished => _member + ".recovering";

    private string Committed => _member + ".recovered";

    private string Source => Path.Combine(Unfinished, "source.db");

    /// <summary>Returns the path at which <see cref="Write"/> expects a snapshot.</summary>
    public string Begin()
    {
        DeleteUnfinished();
        dependencies.Files.CreateDirectoryDurably(Unfinished);
        return Path.GetFullPath(Source);
    }

    /// <summary>Turns the snapshot into a member's data.</summary>
    /// <param name="order">The order.</param>
    /// <param name="margins">How many times to add the margin to the highest known revision, index and term.</param>
    public RecoveredStart Write(RecoveryOrder order, int margins)
    {
        long margin = margins * RecoveryOrder.Margin;
        var self = new Member(
            new MemberId(order.Member), InitialCluster.Advertised(dependencies.Options), IsLearner: false, dependencies.Options.Name, ClientUrls: []);
        var snapshots = new SnapshotDirectory(dependencies.Files, Path.Combine(Unfinished, "snap"));
        RecoveredStart start;
        Snapshot position;
        using (IDataFile source = dependencies.Files.Open(Source, FileOpenMode.Read))
        {
            var state = new RecoveredState(new BoltReader(new PrefixStream(source, SnapshotRestore.CheckHash(source, skip: false))));
            MemberId[] removed = [.. state.EverMembers.Union((order.Known ?? []).Select(static id => new MemberId(id)))];
            // The index grows too, so that the archive and clients that remember one see a later point of the same log.
            position = new Snapshot(
                new LogIndex(Math.Max(order.Index, state.Index.Value) + (ulong)margin),
                new Term(Math.Max(order.Term, state.Term.Value)).EpochsLater(margins),
                new ConfState([self.Id], []),
                V2MembershipStore.Encode(new ClusterState.Snapshot([self], null, removed)));
            start = new RecoveredStart(state.Revision, Math.Max(order.Revision, state.Revision) + margin, state.Leases);
            snapshots.Create();
            snapshots.Save(position);
            var database = new BoltWriter(state.Buckets(self, removed, position, start.Revision));
            DatabaseFile.Write(dependencies.Files, snapshots.DatabasePath(position.Index), database.Chunks(), withHash: true);
        }

        dependencies.Files.DeleteFile(Source);
        byte[] metadata = new MemberMetadata(self.Id, order.Cluster).Encode();
        using (var wal = WriteAheadLog.Create(dependencies.Files, Path.Combine(Unfinished, "wal"), metadata, dependencies.Wal))
        {
            wal.SaveSnapshotMarker(new WalSnapshotMark(position.Index, position.Term, position.Configuration));
            wal.Append(new HardState(position.Term, MemberId.None, position.Index), []);
            wal.Sync();
        }

        var starts = new StartRecords(dependencies.Files, Unfinished, syncs: true);
        starts.Begin(self.Id, self.Id.ToString());
        starts.Accept(order.Accepted ?? []);
        new TermsFile(dependencies.Files, Unfinished, syncs: true).Save(new CommittedTerms(TermsFile.Parse(order.Terms ?? "")));
        if (dependencies.Options.ForceNewCluster)
            starts.MarkForceUsed();

        return start;
    }

    /// <summary>Tells the new member which lineage it begins in the archive.</summary>
    public void SetLineage(TimelineName lineage, IEnumerable<string> records) =>
        new ArchiveBookmark(dependencies.Files, Unfinished, dependencies.Options.Archive.Name, isNewLog: true, CancellationToken.None)
            .Overrule(lineage, records);

    /// <summary>Commits the recovery: from here on, the next start uses the new data.</summary>
    public void Commit()
    {
        dependencies.Files.SyncDirectory(Unfinished);
        dependencies.Files.Rename(Unfinished, Committed);
        dependencies.Files.SyncDirectory(dependencies.Options.EffectiveDataDir);
    }

    public void DeleteUnfinished() => dependencies.Files.DeleteTree(Unfinished);

    /// <summary>Moves committed data into place, and sets the old data aside. Call it before each start.</summary>
    public void Complete()
    {
        DeleteUnfinished();
        if (!dependencies.Files.DirectoryExists(Committed))
            return;

        if (dependencies.HasData)
            RecoveryLogMessages.SetAside(dependencies.Log, dependencies.SetAside(".before-recovery"));
        else
            dependencies.Files.DeleteTree(_member);

        dependencies.Files.Rename(Committed, _member);
        dependencies.Files.SyncDirectory(dependencies.Options.EffectiveDataDir);
    }
}
