using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Utl.Snapshots;

namespace Etcd.Utl.Archives;

/// <summary><c>archive restore ARCHIVE --to POINT</c>: a data directory or a snapshot with the state that a cluster had.</summary>
internal sealed class ArchiveRestoreCommand : ConsoleCommand
{
    private readonly ArchiveFlags _archive = new();
    private readonly NewMemberFlags _member = new("data directory to create for a member of a new cluster");
    private readonly Flag<string> _snapshot = Flag.Text("snapshot", "snapshot file to create instead of a data directory; compatible with etcd");

    public ArchiveRestoreCommand()
        : base(
            "restore <archive> --data-dir {output dir} [options]", "Restores a point in time to a data directory or snapshot, at a raised revision")
    {
        _archive.AddTo(this);
        _member.AddTo(this);
        Add(_snapshot);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        ArchiveReader archive = _archive.Open(call, cancellation);
        ArchivePoint point = _archive.PointOf(call);
        string snapshot = call.Get(_snapshot);
        string dataDir = call.Get(_member.DataDir);
        if (snapshot.Length == 0 == (dataDir.Length == 0))
        {
            throw new CommandFailedException(
                ExitCodes.BadArguments,
                "archive restore requires either --data-dir or --snapshot; \"etcdctl restore --archive\" restores into the running cluster");
        }

        RestoreOptions options = _member.OptionsOf(call);
        if (dataDir.Length > 0)
            CheckFolder(call, options, point);
        else if (Path.Exists(snapshot))
            throw new IOException($"open {snapshot}: file exists");

        IReadOnlyList<Lineage> all = archive.AllLineages();
        long highest = all.SelectMany(static l => l.Timelines).Select(static timeline => timeline.LastRevision).DefaultIfEmpty().Max();
        string between = Path.TrimEndingDirectorySeparator(Path.GetFullPath(snapshot + dataDir)) + ".archive-part";
        RestoredPoint restored = archive.Save(point, between, cancellation);
        // Clients may have seen later revisions than the archive has.
        long bump = _member.HasBump(call) ? (long)options.BumpRevision : Math.Max(0, highest - restored.Revision) + RecoveryOrder.Margin;
        try
        {
            if (dataDir.Length > 0)
                CreateFolder(call, options with { File = between, BumpRevision = (ulong)bump }, RecordsOf(all, restored, point));
            else if (bump == 0)
                File.Move(between, snapshot);
            else
                SnapshotRestore.Raise(OsFileSystem.Instance, between, Path.GetFullPath(snapshot), bump);
        }
        finally
        {
            File.Delete(between);
        }

        WarnOfCorruption(call, restored);
        if (restored.Revision + bump < highest)
        {
            call.Terminal.Error.WriteLine(
                $"Warning: --bump-revision lowers the revision from {highest} to {restored.Revision + bump}, so fenced writes will be refused");
        }

        call.Terminal.Output.WriteLine($"Restored revision {restored.Revision} of timeline {restored.Timeline} to {snapshot}{dataDir}");
        call.Terminal.Output.WriteLine($"Time reached: {restored.TimeReached}");
        if (bump > 0)
            call.Terminal.Output.WriteLine($"Raised the revision by {bump}, and compacted the history");

        return Task.CompletedTask;
    }

    public static void WarnOfCorruption(Invocation call, RestoredPoint restored)
    {
        foreach (string damage in restored.Corruption)
            call.Terminal.Error.WriteLine($"Warning: {damage}; this restore did not need it");
    }

    /// <summary>Nobody was shown what the other lineages have, so only one that was restored whole counts as given up.</summary>
    private static IEnumerable<string> RecordsOf(IReadOnlyList<Lineage> all, RestoredPoint restored, ArchivePoint point) => Branches.Others(null, all)
        .Select(l => point.IsEnd && l.Ends.Select(static t => t.Name).SequenceEqual([restored.Timeline]) ? Branches.Over(l) : Branches.Beside(l))
        .Concat([Branches.From(restored.Timeline.ToString(), restored.Revision), Branches.Marker]);

    private static void CreateFolder(Invocation call, RestoreOptions options, IEnumerable<string> records)
    {
        SnapshotRestore.Run(options, OsFileSystem.Instance, new ConsoleLog(call.Terminal.Error));
        string member = Path.GetFullPath(Path.Combine(options.EffectiveDataDir, "member"));
        new ArchiveBookmark(OsFileSystem.Instance, member, place: "", isNewLog: true, CancellationToken.None).Overrule(lineage: null, records);
    }

    /// <summary>Each host runs this command at another time, and members that start with different states diverge.</summary>
    private void CheckFolder(Invocation call, RestoreOptions options, ArchivePoint point)
    {
        SnapshotRestore.Check(options, OsFileSystem.Instance);
        if (options.Bootstrap().InitialMembers.Count == 1)
            return;

        if (!_member.HasBump(call) || point.IsEnd || _archive.ParsedTo(call) is { Revision: 0, Time: null })
        {
            throw new CommandFailedException(
                ExitCodes.BadArguments,
                "each member could get another state or revision. Restore once with --snapshot FILE, and run \"snapshot restore FILE\" on each host; "
                + "or give all the same --bump-revision, and a revision or a time as --to");
        }
    }
}
