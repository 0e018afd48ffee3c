using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.DataDirectory;

/// <summary>
/// Refuses to start with less data than there was, if anything outside the log proves that the log is missing, was truncated, or continues
/// from a state that does not exist. Writes nothing.
/// </summary>
internal static class LogLossCheck
{
    private static readonly string Remedy =
        $"If the cluster has other members, remove this one and add it again. Otherwise save the remaining data with {ProgramName.Server} snapshot export FILE --data-dir DIR, then {ProgramName.Server} snapshot restore FILE --data-dir NEW";

    /// <summary>Checks a member without a log. It is new unless one of the arguments proves that there was a log.</summary>
    public static void RefuseMissing(
        IFileSystem files, MemberFolders folders, SnapshotDirectory snapshots, EtcdDatabaseFile database, StoreFolder store, LogIndex end)
    {
        // Before the first checkpoint, such a log is all the data there is. The second place is where mv puts it if the target exists.
        string[] likely = [Path.Combine(folders.Member, "wal"), Path.Combine(folders.Wal, "wal")];
        if (likely.FirstOrDefault(place => WriteAheadLog.Exists(files, place)) is { } other)
        {
            throw new WalException(
                WalError.FileNotFound,
                $"wal: there is no log in {folders.Wal}, but one in {other}: --wal-dir has changed. Move its files to {folders.Wal}, or correct the flag");
        }

        if (database.IsEtcdDatabase && EtcdState.ReadDatabase(database) is not null)
        {
            throw new TakeOverException(
                $"found etcd's database {database.FilePath}, but no log in {folders.Wal}: the log is lost, or --wal-dir differs from etcd's",
                $"To restore the database into a new data directory, run {ProgramName.Server} snapshot restore {database.FilePath} --skip-hash-check --data-dir NEW");
        }

        string? proof = snapshots.HasAny() ? $"there is a snapshot in {folders.Snapshots}"
            : store.Mark is { } mark ? $"the store in {folders.Store} is at index {mark.Index}"
            : end != LogIndex.Zero ? $"according to {folders.Store}, the log had reached index {end}"
            : null;
        if (proof is not null)
        {
            throw new WalException(
                WalError.FileNotFound,
                $"wal: {proof}, but there is no log in {folders.Wal}: the log is lost, a restore was interrupted, or --wal-dir has changed. {Remedy}");
        }
    }

    /// <summary>Checks the snapshot that the log continues from, unless the member has a state that is at least as new.</summary>
    /// <param name="snapshots">The snapshots' folder.</param>
    /// <param name="recorded">The snapshots that the log has a record of.</param>
    /// <param name="state">The index of that state; zero if there is none.</param>
    public static void RefuseCorrupt(SnapshotDirectory snapshots, IEnumerable<(LogIndex Index, Term Term)> recorded, LogIndex state)
    {
        (LogIndex index, Term term) = recorded.OrderBy(static mark => mark.Index.Value).LastOrDefault();
        if (index > state && snapshots.FindCorruption(index, term) is { } corruption)
            throw new IOException($"{corruption}. If the cluster has other members, replace this one. Otherwise restore a backup");
    }

    /// <summary>Checks a log that was read.</summary>
    /// <param name="folders">The member's folders.</param>
    /// <param name="log">The log's contents.</param>
    /// <param name="hasState">Whether reading started from a state.</param>
    /// <param name="end">The index that the log had reached, at least.</param>
    public static void RefuseShort(MemberFolders folders, WalReplay log, bool hasState, LogIndex end)
    {
        if (log.LastIndex < end)
        {
            throw new WalException(
                WalError.CutShort,
                $"wal: the log in {folders.Wal} ends at index {log.LastIndex}, but according to {folders.Store} it had reached {end}: it was truncated, or is older than the rest of the data directory. If the log was moved, correct --wal-dir. {Remedy}");
        }

        if (!hasState && log.Snapshots.FindLast(m => m.Index > LogIndex.Zero && m.Index <= log.HardState.Commit) is { } mark)
        {
            throw new WalException(
                WalError.SnapshotNotFound,
                $"wal: the log in {folders.Wal} continues from a state at index {mark.Index}, which is missing in {folders.Snapshots} and {folders.Store}. {Remedy}");
        }
    }
}
