using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.DataDirectory.TakeOver;

/// <summary>The state that etcd left in a member's folder. Its database was read completely, and the log continues it without a gap.</summary>
internal sealed class EtcdState
{
    private static readonly string OtherSource =
        $"If the cluster has other members, remove this one and add it again. Otherwise restore a snapshot into a new data directory: {ProgramName.Server} snapshot restore FILE --data-dir NEW";

    private readonly EtcdLogState _log;

    private EtcdState(LogIndex index, EtcdLogState log)
    {
        Mark = new CheckpointMark(index, log.TermAtIndex);
        _log = log;
    }

    /// <summary>The last entry included.</summary>
    public CheckpointMark Mark { get; }

    /// <summary>The members at that position.</summary>
    public ClusterState.Snapshot Membership => _log.Membership;

    /// <summary>The voters and learners.</summary>
    public ConfState Configuration => new(
        [.. Membership.Members.Where(static m => !m.IsLearner).Select(static m => m.Id)],
        [.. Membership.Members.Where(static m => m.IsLearner).Select(static m => m.Id)]);

    public required long Revision { get; init; }

    /// <summary>Number of keys.</summary>
    public required long Keys { get; init; }

    /// <summary>Number of leases.</summary>
    public required int Leases { get; init; }

    /// <summary>Number of users.</summary>
    public required int Users { get; init; }

    /// <summary>The version agreed on by the members; null if there is none.</summary>
    public required string? ClusterVersion { get; init; }

    /// <summary>Size of the keys in this server's own store.</summary>
    public required long Bytes { get; init; }

    /// <summary>The last entry of the log.</summary>
    public LogIndex LogEnd => _log.End;

    /// <summary>Reads and checks everything. Writes nothing. Nobody else may be using the log.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folders">The member's folders.</param>
    /// <param name="database">etcd's database, which must exist.</param>
    /// <param name="own">The position of the member's own store; zero if there is none.</param>
    /// <returns>Null if the database is still empty, so that the log contains everything.</returns>
    /// <exception cref="TakeOverException">The state cannot be taken over.</exception>
    public static EtcdState? Read(IFileSystem files, MemberFolders folders, EtcdDatabaseFile database, LogIndex own)
    {
        if (ReadDatabase(database) is not { } found)
            return null;

        if (found.Index == LogIndex.Zero)
        {
            throw new TakeOverException(
                $"etcd's database {database.FilePath} has data, but not the index of the last applied log entry",
                $"To restore the database into a new data directory, run {ProgramName.Server} snapshot restore {database.FilePath} --skip-hash-check --data-dir NEW");
        }

        var log = EtcdLogState.Read(files, folders, found.Index, found.Members, own);
        if (found.Term != Term.Zero && found.Term != log.TermAtIndex)
        {
            throw new TakeOverException(
                $"etcd's database {database.FilePath} is at index {found.Index}, term {found.Term}, but the log in {folders.Wal} has term {log.TermAtIndex} there: they belong to different members",
                OtherSource);
        }

        if (log.Membership.Members.Count > 0 && !log.Membership.Members.Any(m => found.Members.Exists(known => known.Id == m.Id)))
        {
            throw new TakeOverException(
                $"etcd's database {database.FilePath} has none of the members that are in the log ({string.Join(", ", log.Membership.Members.Select(static m => m.Id))}): they belong to different clusters",
                OtherSource);
        }

        return new EtcdState(found.Index, log)
        {
            Revision = found.Revision,
            Keys = found.Store.LiveKeys,
            Leases = found.Leases.Count,
            Users = found.Auth.UserCount,
            Bytes = found.Store.RecordBytes,
            ClusterVersion = found.ClusterVersion,
        };
    }

    /// <summary>
    /// Whether the member's own store, which also connects to the log, lacks data from this state. That happens if the store started empty
    /// although the log continues from a state; it then has fewer revisions than this state plus the log between them.
    /// </summary>
    /// <param name="own">The store's position.</param>
    /// <param name="revision">The store's revision.</param>
    public bool IsMissingFrom(CheckpointMark own, long revision) => _log.HasOrigin && !HasMoreThanItsLog(own.Index, revision)
        && (HasMoreThanItsLog(Mark.Index, Revision) || (own.Index >= Mark.Index
            ? revision < Revision + _log.PutsUntilOwn
            : revision + (long)(Mark.Index.Value - own.Index.Value) < Revision));

    /// <summary>An entry creates at most one revision, so a state with more revisions than entries did not start empty.</summary>
    private static bool HasMoreThanItsLog(LogIndex index, long revision) => revision > 1 + (long)index.Value;

    /// <summary>Throws if the disk has too little room for the state.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="store">The store's folder. It must be locked, so that leftovers of an interrupted start are already deleted.</param>
    /// <exception cref="TakeOverException">There is too little room.</exception>
    public void RequireDiskSpace(IFileSystem files, string store)
    {
        long free = files.FreeBytes(store);
        if (free < Bytes)
        {
            throw new TakeOverException(
                $"taking over etcd's database into {store} needs {Bytes} bytes, but only {free} are free",
                "Free disk space. etcd's file is kept; delete it once the member has run well for a while");
        }
    }

    /// <summary>
    /// Reads etcd's database. etcd creates the file before it joins its cluster and creates its log, so a failed start leaves an empty one.
    /// </summary>
    /// <param name="database">The database, which must exist.</param>
    /// <returns>Null if nothing was written to it yet.</returns>
    /// <exception cref="TakeOverException">The database cannot be read.</exception>
    public static StateImport? ReadDatabase(EtcdDatabaseFile database)
    {
        if (database.IsCorruptSinceRestore())
            throw new TakeOverException($"{database.FilePath} is corrupt: it does not match its SHA-256", "Restore the snapshot again");

        try
        {
            using Stream content = database.Open();
            var found = StateImport.Check(content);
            return found.Index == LogIndex.Zero && found.IsEmpty ? null : found;
        }
        catch (InvalidDataException e)
        {
            throw new TakeOverException($"etcd's database {database.FilePath} cannot be read: {e.Message}", OtherSource, e);
        }
    }
}
