using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Io.Os;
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
        : base("restore <archive> --to {point} --data-dir {output dir} [options]", "Restores a point in time to a data directory or snapshot")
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
                ExitCodes.BadArguments, "archive restore requires either --data-dir or --snapshot; \"etcdctl restore --archive\" restores into the running cluster");
        }

        RestoredPoint restored = snapshot.Length > 0
            ? SaveSnapshot(call, archive, point, snapshot, cancellation)
            : CreateFolder(call, archive, point, dataDir, cancellation);
        WarnOfCorruption(call, restored);
        call.Terminal.Output.WriteLine($"Restored revision {restored.Revision} of timeline {restored.Timeline} to {snapshot}{dataDir}");
        call.Terminal.Output.WriteLine($"Time reached: {restored.TimeReached}");
        return Task.CompletedTask;
    }

    public static void WarnOfCorruption(Invocation call, RestoredPoint restored)
    {
        foreach (string damage in restored.Corruption)
            call.Terminal.Error.WriteLine($"Warning: {damage}; this restore did not need it");
    }

    // Unlike a snapshot, the archive shows the highest revision that clients may have seen, and so whether a bump is too small.
    private static void WarnOfLowerRevision(Invocation call, long restored, long bump, long highest)
    {
        if (restored + bump < highest)
        {
            call.Terminal.Error.WriteLine(
                $"Warning: this lowers the revision from {highest} to {restored + bump}, so fenced writes will be refused; "
                + $"--bump-revision must exceed {highest - restored}");
        }
    }

    private RestoredPoint SaveSnapshot(Invocation call, ArchiveReader archive, ArchivePoint point, string file, CancellationToken cancellation)
    {
        if (_member.OptionsOf(call).BumpRevision > 0)
            throw new CommandFailedException(ExitCodes.BadArguments, "--bump-revision needs --data-dir; give it to \"snapshot restore\" instead");

        return Path.Exists(file) ? throw new IOException($"open {file}: file exists") : archive.Save(point, file, cancellation);
    }

    private RestoredPoint CreateFolder(Invocation call, ArchiveReader archive, ArchivePoint point, string folder, CancellationToken cancellation)
    {
        RestoreOptions options = _member.OptionsOf(call);
        SnapshotRestore.Check(options, OsFileSystem.Instance);
        if (options.Bootstrap().InitialMembers.Count > 1)
        {
            // Each host runs this command at another time, and members that start with different states diverge.
            if (_archive.ParsedTo(call) is { Revision: 0, Time: null })
            {
                throw new CommandFailedException(
                    ExitCodes.BadArguments, $"a duration would give each member a different state; use --to {point} on all of them");
            }

            if (point.IsEnd)
                call.Terminal.Error.WriteLine("Warning: all members need the same state; if the old cluster still runs, give each the same --to");
        }

        string between = Path.TrimEndingDirectorySeparator(Path.GetFullPath(folder)) + ".archive-part";
        long highest = archive.List().Select(static timeline => timeline.LastRevision).DefaultIfEmpty().Max();
        RestoredPoint restored = archive.Save(point, between, cancellation);
        try
        {
            SnapshotRestore.Run(options with { File = between }, OsFileSystem.Instance, new ConsoleLog(call.Terminal.Error));
            WarnOfLowerRevision(call, restored.Revision, (long)options.BumpRevision, highest);
            return restored;
        }
        finally
        {
            File.Delete(between);
        }
    }
}
