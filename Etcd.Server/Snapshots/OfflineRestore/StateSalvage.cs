using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>Collects all intact data of a stopped member that has no other member to get the rest from. Does not change the folder.</summary>
internal static class StateSalvage
{
    private const int EntriesAtOnce = 1000;

    /// <summary>Collects the data.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folders">The member's folders.</param>
    /// <param name="state">Receives the state; must be empty.</param>
    /// <param name="newImport">Begins a state that can replace it; true if it must not need space on the disk.</param>
    /// <param name="published">Called now and then, when the data read so far is visible.</param>
    /// <param name="tell">Receives a message for all corrupt or missing data.</param>
    /// <param name="includes">Receives the entries after the commit index, if there are any, and decides whether to apply them.</param>
    /// <returns>The last entry included in the state.</returns>
    /// <exception cref="WalException">The member is running.</exception>
    /// <exception cref="IOException">The log is that of another member.</exception>
    public static CheckpointMark Collect(
        IFileSystem files, MemberFolders folders, StateMachine state, Func<bool, StoreImport> newImport, Action published,
        Action<string> tell, Func<IReadOnlyList<Entry>, bool> includes)
    {
        bool hasLog = WriteAheadLog.Exists(files, folders.Wal);
        if (hasLog)
            WriteAheadLog.RequireUnlocked(files, folders.Wal);

        StoreFolder? store = OpenStore(files, folders, tell);
        CheckpointMark start = LoadState(files, folders, store, state, tell);
        state.Prepared = new OfflinePreparedStates(new PreparedFiles(files, folders.Snapshots), newImport);
        if (!hasLog)
        {
            tell($"the log after index {start.Index}: there is no log in {folders.Wal} (if it is elsewhere, pass --wal-dir)");
            return start;
        }

        WalContent log = WriteAheadLog.ReadIntact(
            files, folders.Wal, new WalSnapshotMark(start.Index, start.Term, null), out WalException? damage, out LogIndex origin);
        MemberId self = RequireOwner(log, store, folders);
        if (start.Index < origin && log.Entries.Count > 0)
            tell($"the state at index {origin}, from which the log continues");

        LogIndex end = new(start.Index.Value + (ulong)log.Entries.Count);
        LogIndex known = LogEndFile.Read(files, folders.Store);
        if (damage is not null || end < known)
        {
            string reached = end < known ? $", which had reached at least {known}" : "";
            tell($"the log after index {end}{reached}{(damage is null ? "" : ": " + damage.Message)}");
        }

        LogIndex commit = known > log.HardState.Commit ? known : log.HardState.Commit;
        CheckpointMark last = start;
        for (int i = 0; i < log.Entries.Count; i++)
        {
            Entry entry = log.Entries[i];
            if (!UncommittedWrites.IsCommitted(entry, commit, state.Configuration, self))
            {
                if (!includes(log.Entries[i..]))
                    break;

                commit = end;
            }

            if (!TryApply(state, entry, tell))
                break;

            last = new CheckpointMark(entry.Index, entry.Term);
            if ((i + 1) % EntriesAtOnce == 0)
            {
                state.Publish(last.Index);
                published();
            }
        }

        state.Publish(last.Index);
        published();
        return last;
    }

    private static CheckpointMark LoadState(IFileSystem files, MemberFolders folders, StoreFolder? store, StateMachine state, Action<string> tell)
    {
        var snapshots = new SnapshotDirectory(files, folders.Snapshots);
        Snapshot? snapshot = snapshots.FindNewest();
        if (store is { Mark: { } mark } && !(snapshot?.Index > mark.Index))
        {
            state.LoadIntact(store, tell);
            return mark;
        }

        if (snapshot is not null)
        {
            if (snapshots.FindCorruption(snapshot.Index, snapshot.Term) is { } corruption)
                tell($"{corruption}, so any key or value up to index {snapshot.Index} may be wrong");

            using Stream content = snapshots.OpenDatabase(snapshot.Index);
            return Install(content, snapshot.Index, snapshot.Term);
        }

        var etcd = new EtcdDatabaseFile(files, folders.Snapshots, syncs: false);
        if (!etcd.IsEtcdDatabase)
            return default;

        if (etcd.IsCorruptSinceRestore())
            tell($"{etcd.FilePath} is corrupt: it does not match its SHA-256, so any key or value in it may be wrong");

        using Stream database = etcd.Open();
        var found = StateImport.Check(database);
        return found.Index == LogIndex.Zero ? default : Install(database, found.Index, found.Term);

        CheckpointMark Install(Stream from, LogIndex index, Term term)
        {
            state.Install(from, index, term);
            return new CheckpointMark(index, term);
        }
    }

    /// <summary>Returns the log's member; none if its metadata is lost.</summary>
    private static MemberId RequireOwner(WalContent log, StoreFolder? store, MemberFolders folders)
    {
        if (log.Metadata.IsEmpty)
            return MemberId.None;

        var owner = MemberMetadata.Decode(log.Metadata.Span);
        return store?.Owner is { } stored && stored != (owner.ClusterId, owner.Member)
            ? throw new IOException($"the log in {folders.Wal} belongs to a different member or cluster than {folders.Store}: check --wal-dir")
            : owner.Member;
    }

    private static StoreFolder? OpenStore(IFileSystem files, MemberFolders folders, Action<string> tell)
    {
        try
        {
            return StoreFolder.Open(files, folders.Store);
        }
        catch (StoreException e) when (e.Error == StoreError.Corrupt)
        {
            tell($"the store: {e.Message}");
            return null;
        }
    }

    /// <summary>Applies an entry as far as that is possible.</summary>
    /// <returns>False if the later entries belong to a state that is lost.</returns>
    private static bool TryApply(StateMachine state, in Entry entry, Action<string> tell)
    {
        try
        {
            state.Replay(entry);
        }
        catch (StoreException e) when (entry.IsSwitch())
        {
            tell($"the log from entry {entry.Index} on, which restored a snapshot: {e.Message}");
            return false;
        }
        catch (Exception e) when (e is not IOException)
        {
            tell($"entry {entry.Index} of the log: {e.Message}");
        }

        return true;
    }
}
