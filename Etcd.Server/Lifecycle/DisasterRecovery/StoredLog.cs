using Etcd.Server.Archive.Writing;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>Reads how far a member's data directory reaches, which is what a recovery would get from it. The member may be running.</summary>
internal static class StoredLog
{
    /// <summary>Completes a report.</summary>
    public static Task<MemberReport> DescribeAsync(MemberReport report, LifecycleParts parts, CancellationToken cancellation) =>
        LongWork.RunAsync(() => Describe(report, parts.Options, parts.Files, parts.Folders), cancellation);

    private static MemberReport Describe(MemberReport report, ServerOptions options, IFileSystem files, MemberFolders folders)
    {
        try
        {
            using var store = StoreFolder.Open(files, folders.Store);
            CheckpointMark start = store.Mark ?? default;
            if (new SnapshotDirectory(files, folders.Snapshots).FindNewest() is { } snapshot && snapshot.Index > start.Index)
                start = new CheckpointMark(snapshot.Index, snapshot.Term);

            WalContent log = WriteAheadLog.Read(files, folders.Wal, new WalSnapshotMark(start.Index, start.Term, null), static _ => false);
            var owner = MemberMetadata.Decode(log.Metadata.Span);
            CheckpointMark end = log.Entries is [.., Entry last] ? new(last.Index, last.Term) : start;
            // A running member has reported its revision, and the index at which it had it.
            (long revision, ulong applied) = report.Index > 0 ? (report.Revision, report.Index) : (Math.Max(1, store.Revision), store.Mark?.Index.Value ?? 0);
            return report with
            {
                Member = owner.Member.Value,
                Cluster = owner.ClusterId,
                Term = end.Term.Value,
                Index = end.Index.Value,
                Revision = revision,
                Unapplied = end.Index.Value - Math.Min(applied, end.Index.Value),
                Lineage = new ArchiveBookmark(files, folders.Member, options.Archive.Name, isNewLog: false, CancellationToken.None).Lineage?.ToString(),
            };
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            return report with { Condition = MemberState.Damaged, Damage = e.Message };
        }
    }
}
