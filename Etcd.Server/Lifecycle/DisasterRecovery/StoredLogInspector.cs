using Etcd.Server.Archive.Writing;
using Etcd.Server.Bolt;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Times;
using Etcd.Server.Wal;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// Reads how far the log in a member's data directory reaches, which is what a recovery would get from it. The member may be
/// running.
/// </summary>
internal static class StoredLogInspector
{
    /// <summary>Completes a report with the position of the stored log.</summary>
    public static Task<MemberReport> DescribeAsync(MemberReport report, LifecycleDependencies dependencies, CancellationToken cancellation) => LongRunningWork.RunAsync(
        () =>
        {
            try
            {
                return Describe(report, dependencies);
            }
            catch (Exception e) when (e is IOException or InvalidDataException)
            {
                return report with { Condition = MemberState.Damaged, Damage = e.Message };
            }
        },
        cancellation);

    private static MemberReport Describe(MemberReport report, LifecycleDependencies dependencies)
    {
        (IFileSystem files, MemberFolders folders) = (dependencies.Files, dependencies.Folders);
        using var store = StoreFolder.Open(files, folders.Store);
        var snapshots = new SnapshotDirectory(files, folders.Snapshots);
        CheckpointMark checkpoint = store.Mark ?? default;
        CheckpointMark start =
            snapshots.FindNewest() is { } snapshot && snapshot.Index > checkpoint.Index ? new(snapshot.Index, snapshot.Term) : checkpoint;

        // A running member has reported its revision, and the index at which it had it.
        bool isRunning = report.Index > 0;
        LogIndex applied = isRunning ? new(report.Index) : start.Index;
        var scan = new Scan(applied);
        var changes = new LastChangeFinder();
        WalContent log = WriteAheadLog.Read(files, folders.Wal, new WalSnapshotMark(start.Index, start.Term, null), scan.NeedsData, changes.Observe);
        var owner = MemberMetadata.Decode(log.Metadata.Span);
        CheckpointMark end = log.Entries is [.., Entry last] ? new(last.Index, last.Term) : start;
        long[] writes = [.. log.Entries.Where(e => scan.Writes.ContainsKey((e.Term, e.Index))).Select(e => scan.Writes[(e.Term, e.Index)])];
        if (!isRunning)
        {
            Snapshot? state = start.Index == default ? null : new Snapshot(start.Index, start.Term, ConfState.Empty, default);
            HardState commit = log.HardState with { Commit = new(Math.Max(log.HardState.Commit.Value, LogEndFile.Read(files, folders.Store).Value)) };
            CommittedTerms terms =
                new TermsFile(files, folders.Member, syncs: false).Load(new RecoveredLog(commit, state, log.Entries, start.Index, ConfState.Empty));
            report = report with
            {
                Revision = start == checkpoint ? Math.Max(1, store.Revision) : RevisionOf(snapshots, start.Index),
                LastWrite = start == checkpoint ? LastWriteOf(store) : 0,
                Terms = TermsFile.Format(terms.Newest(MemberReport.TermsMax)),
                Incarnations = $"{owner.Member}={dependencies.Starts.Incarnations().GetValueOrDefault(owner.Member, Incarnations.Unnamed)}",
            };
        }

        return report with
        {
            Member = owner.Member.Value,
            Cluster = owner.ClusterId,
            Term = end.Term.Value,
            Index = end.Index.Value,
            Unapplied = (ulong)writes.Length,
            LastWrite = writes.Append(report.LastWrite).Max(),
            LastChange = Math.Max((changes.Last ?? end.Index).Value, log.LastSnapshot.Value),
            Lineage = LineageOf(dependencies),
        };
    }

    private static string? LineageOf(LifecycleDependencies dependencies)
    {
        try
        {
            return new ArchiveBookmark(dependencies.Files, dependencies.Folders.Member, dependencies.Options.Archive.Name, isNewLog: false, CancellationToken.None)
                .Lineage?.ToString();
        }
        catch (IOException)
        {
            // A corrupt bookmark holds no keys, so it must not rule this member out as a source.
            return null;
        }
    }

    private static long RevisionOf(SnapshotDirectory snapshots, LogIndex index)
    {
        using Stream database = snapshots.OpenDatabase(index);
        return new RecoveredState(new BoltReader(database)).Revision;
    }

    private static long LastWriteOf(StoreFolder store)
    {
        var records = new TimeRecords();
        foreach (MetaRecord record in store.Meta.Where(static r => r.Bucket == TimeRecords.Bucket))
            records.Take(record.Key, record.Value);

        return records.Revision == store.Revision && records.Blocks is [.., var block] ? block.Rows()[^1].Second : 0;
    }

    /// <summary>Sees each entry once, so that a large log's data need not be kept.</summary>
    private sealed class Scan(LogIndex applied)
    {
        private readonly Dictionary<Term, LogIndex> _firstOfTerm = [];

        /// <summary>The time of each write after the applied entry, including those that were overwritten later.</summary>
        public Dictionary<(Term, LogIndex), long> Writes { get; } = [];

        /// <summary>A term's fingerprint needs its second entry.</summary>
        public bool NeedsData(Entry entry)
        {
            if (entry.Index > applied && entry.MayWrite())
                Writes[(entry.Term, entry.Index)] = entry.Second();

            return _firstOfTerm.TryAdd(entry.Term, entry.Index) || entry.Index == _firstOfTerm[entry.Term].Next;
        }
    }
}
