using Etcd.CommandLine.Output;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Migration;

/// <summary>
/// Writes an etcd data directory with a member's state: the same member of the same cluster, at the same log position. So members can
/// be migrated one by one, and etcd's Raft settles the entries that were still in flight.
/// </summary>
internal static class EtcdDataDirectoryWriter
{
    private const string Content = "member";
    private const string Part = Content + ".part";

    // A copy from before the restart lacks the votes and entries that its member has acknowledged since.
    private const string SettleAdvice = "Start the stopped members once more, wait until they are healthy, and stop them cleanly. "
        + "Then migrate each of them again, and delete its earlier output";

    /// <summary>Writes the directory. Its content appears only once it is complete, and a failure leaves nothing behind.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="target">The directory to create. It may exist if it is empty, such as a volume.</param>
    /// <param name="state">The member's state, whose cluster version this method changes.</param>
    /// <param name="version">The version of etcd that will open the directory.</param>
    /// <param name="progress">Receives the amount written.</param>
    /// <exception cref="IOException">The directory is not empty, or the disk failed.</exception>
    /// <exception cref="InvalidDataException">Some of the data is corrupt, or that version of etcd would not start with it.</exception>
    public static void Write(IFileSystem files, string target, MemberState state, Version version, Progress progress)
    {
        target = Path.GetFullPath(target);
        bool exists = files.DirectoryExists(target);
        // An interrupted earlier run may have left its partial directory.
        if (files.FileExists(target) || (exists && files.List(target).Any(name => name != Part)))
            throw new IOException($"{target} is not empty");

        if (state.Mark.Index == default)
            throw new InvalidDataException("the member has no data yet");

        RequireUnderstood(state, version);
        state.SetVersion($"{version.Major}.{version.Minor}.0");
        string part = Path.Combine(target, Part);
        files.DeleteTree(part);
        try
        {
            WriteSnapshot(files, Path.Combine(part, "snap"), state, progress);
            WriteLog(files, Path.Combine(part, "wal"), state);
            files.Rename(part, Path.Combine(target, Content));
            files.SyncDirectory(target);
        }
        catch
        {
            files.DeleteTree(exists ? part : target);
            throw;
        }
    }

    private static void WriteSnapshot(IFileSystem files, string folder, MemberState state, Progress progress)
    {
        var snapshots = new SnapshotDirectory(files, folder);
        snapshots.Create();
        long total = state.Bytes;
        DatabaseFile.Write(
            files, Path.Combine(folder, "db"), state.Export.Chunks(), withHash: false, written => progress.Report(written, total, "bytes"));
        // Up to 3.5, etcd reads the members from here.
        snapshots.Save(new Snapshot(state.Mark.Index, state.Mark.Term, state.Configuration, V2MembershipStore.Encode(state.Members)));
    }

    private static void WriteLog(IFileSystem files, string folder, MemberState state)
    {
        using var log = WriteAheadLog.Create(files, folder, state.Owner.Encode(), WalOptions.Default);
        log.SaveSnapshotMarker(new WalSnapshotMark(state.Mark.Index, state.Mark.Term, state.Configuration));
        Term last = state.Pending.Count > 0 ? state.Pending[^1].Term : state.Mark.Term;
        // A crash can tear a write between a term's first entries and its hard state. Terms never fall in a log.
        HardState before = state.HardState.Term < last ? new HardState(last, MemberId.None, default) : state.HardState;
        log.Append(before with { Commit = state.Mark.Index }, [.. state.Pending]);
        log.Sync();
    }

    /// <summary>
    /// Checks that etcd can apply the pending entries. It exits if one sets a cluster version above its own, or holds an unknown command.
    /// </summary>
    private static void RequireUnderstood(MemberState state, Version version)
    {
        foreach (Entry entry in state.Pending)
        {
            if (entry.Type != EntryType.Normal || entry.Data.IsEmpty)
                continue;

            var command = CommandReader.Read(entry.Data);
            if (CommandFields.IsExtension(command.Field))
                throw new InvalidDataException($"a restore was in progress. {SettleAdvice}");

            if (command.Field != CommandFields.ClusterVersionSet)
                continue;

            ClusterVersionSetRequest request = ClusterVersionSetRequest.Parser.ParseFrom(command.Payload.Span);
            if (Version.TryParse(request.Ver, out Version? next) && new Version(next.Major, next.Minor) > version)
                throw new InvalidDataException($"the members were about to agree on version {request.Ver}. {SettleAdvice}");
        }
    }
}
