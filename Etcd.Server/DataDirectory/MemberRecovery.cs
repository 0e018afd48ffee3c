using Etcd.Server.Admission;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.DataDirectory;

/// <summary>The folders of a member's durable data.</summary>
/// <param name="Wal">The log's folder; in etcd, <c>DATA/member/wal</c>.</param>
/// <param name="Snapshots">The snapshots' folder; in etcd, <c>DATA/member/snap</c>.</param>
internal sealed record MemberFolders(string Wal, string Snapshots)
{
    /// <summary>The store's folder, next to that of the snapshots.</summary>
    public string Store { get; init; } = Path.Combine(Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Snapshots)) ?? "", "store");

    /// <summary>The folder of all of the member's data, unless the log is elsewhere; in etcd, <c>DATA/member</c>.</summary>
    public string Member => Path.GetDirectoryName(Store) ?? "";
}

/// <summary>The identity of a member that has no log yet. An existing log contains it.</summary>
/// <param name="Id">The member.</param>
/// <param name="ClusterId">The cluster.</param>
/// <param name="InitialMembers">
/// The initial members of a new cluster, including this one; empty if the cluster already exists and the leader will send everything.
/// </param>
internal sealed record MemberBootstrap(MemberId Id, ulong ClusterId, IReadOnlyList<Member> InitialMembers)
{
    /// <summary>The peer URLs that a forced start gives the member; null to keep those in its log.</summary>
    public IReadOnlyList<string>? ForcedUrls { get; init; }
}

/// <summary>A member recovered from its folders: its identity, and all that it has durably agreed to.</summary>
/// <param name="Id">This member.</param>
/// <param name="ClusterId">Its cluster.</param>
/// <param name="Wal">The log, open for appending.</param>
/// <param name="Snapshots">The snapshots' folder.</param>
/// <param name="Store">The store's folder, locked.</param>
/// <param name="Log">The state that raft starts from.</param>
/// <param name="IsNew">Whether the log was just created.</param>
/// <param name="Repair">The repair of a torn end, if there was one.</param>
internal sealed record RecoveredMember(
    MemberId Id, ulong ClusterId, WriteAheadLog Wal, SnapshotDirectory Snapshots, StoreFolder Store, RecoveredLog Log, bool IsNew, WalRepair? Repair)
    : IDisposable
{
    /// <summary>The changes that made the log that of a new cluster; usually null.</summary>
    public ForcedNewCluster? Forced { get; init; }

    /// <summary>Whether entries lack their data, so that <see cref="StreamingLogReplay"/> must replay them.</summary>
    public bool HasLongLog { get; init; }

    /// <summary>Records, outside the log, how far it has come.</summary>
    public required LogEndFile End { get; init; }

    /// <summary>The location of etcd's database.</summary>
    public required EtcdDatabaseFile EtcdFile { get; init; }

    /// <summary>The state left by etcd that this member starts from; usually null.</summary>
    public EtcdState? Etcd { get; init; }

    /// <summary>
    /// Loads the state of the store's checkpoint, of a newer snapshot, or of etcd's database into the state machine, which is then at
    /// <see cref="RecoveredLog.Applied"/>. After that, etcd can no longer be started on the folder.
    /// </summary>
    /// <param name="state">The state machine; must be empty.</param>
    /// <returns>
    /// Usually null. If the store's files are corrupt but other members can provide the state, the corruption; the state machine then knows only
    /// the members.
    /// </returns>
    /// <exception cref="InvalidDataException">The snapshot's state is corrupt.</exception>
    /// <exception cref="StoreException">The store's files are corrupt, and there are no other members.</exception>
    public StoreException? InstallInto(IStateSnapshots state)
    {
        StoreException? damage = Install(state);
        KeptEtcdFile = EtcdFile.ReplaceWithGuardFile();
        return damage;
    }

    /// <summary>The path of etcd's database after <see cref="InstallInto"/>; null if there was none.</summary>
    public string? KeptEtcdFile { get; private set; }

    /// <summary>Closes the log and releases the store's folder.</summary>
    public void Dispose()
    {
        Wal.Dispose();
        End.Dispose();
        Store.Dispose();
    }

    private StoreException? Install(IStateSnapshots state)
    {
        if (Etcd is { } etcd)
        {
            using Stream content = EtcdFile.Open();
            state.TakeOver(content, etcd.Mark, etcd.Membership);
        }
        else if (Store.Mark is { } mark && mark.Index == Log.Applied)
        {
            try
            {
                state.Load(Store);
            }
            catch (StoreException e) when (e.Error == StoreError.Corrupt && Log.Configuration.Voters.Any(v => v != Id))
            {
                state.LoadWithoutKeys(Store);
                return e;
            }
        }
        else if (Log.Snapshot is { } snapshot)
        {
            using Stream content = Snapshots.OpenDatabase(snapshot.Index);
            state.Install(content, snapshot.Index, snapshot.Term);
        }

        return null;
    }
}

/// <summary>
/// Opens a member's folders, or creates them. Recovers from anything that a crash can leave. Refuses anything else, and then writes nothing.
/// </summary>
internal static class MemberRecovery
{
    private static readonly Term InitialTerm = new(1);

    /// <summary>Opens or creates a member's folders.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folders">The folders; created if missing.</param>
    /// <param name="bootstrap">The member's identity if it has no log yet.</param>
    /// <param name="options">Options for writing the log.</param>
    /// <param name="forceNewCluster">Whether to turn a member with data into a cluster of its own; see <see cref="ForcedNewCluster"/>.</param>
    /// <param name="budget">Limits the entries in memory; see <see cref="RecoveredMember.HasLongLog"/>. Null for no limit.</param>
    /// <exception cref="WalException">The log is corrupt or in use by another process, or the snapshot that it needs is missing.</exception>
    /// <exception cref="TakeOverException">etcd left a state that cannot be taken over.</exception>
    /// <exception cref="NotSupportedException">A new cluster was requested, but the member does not belong to one.</exception>
    public static RecoveredMember Open(
        IFileSystem files, MemberFolders folders, MemberBootstrap bootstrap, WalOptions options, bool forceNewCluster = false, MemoryBudget? budget = null)
    {
        // Only read the store until the log shows whose folder this is and that no other process is using it.
        var store = StoreFolder.Open(files, folders.Store, syncs: options.SyncMode == SyncMode.Full);
        var snapshots = new SnapshotDirectory(files, folders.Snapshots);
        var database = new EtcdDatabaseFile(files, folders.Snapshots, syncs: options.SyncMode == SyncMode.Full);
        LogIndex end = LogEndFile.Read(files, folders.Store);
        if (!WriteAheadLog.Exists(files, folders.Wal))
        {
            LogLossCheck.RefuseMissing(files, folders, snapshots, database, store, end);
            WriteAheadLog.Create(files, folders.Wal, new MemberMetadata(bootstrap.Id, bootstrap.ClusterId).Encode(), options).Dispose();
        }

        EtcdState? etcd = database.IsEtcdDatabase ? FindEtcdState(files, folders, database, store, snapshots) : null;
        Snapshot? snapshot = NewestSnapshot(files, folders.Wal, snapshots, etcd?.Mark.Index ?? store.Mark?.Index ?? default);
        if (snapshot?.Index > etcd?.Mark.Index)
        {
            // A newer snapshot arrived, but etcd ended before it could install it.
            etcd = null;
        }

        Snapshot? start = etcd is null
            ? Newer(CheckpointOf(store), snapshot)
            : new Snapshot(etcd.Mark.Index, etcd.Mark.Term, etcd.Configuration, default);
        bool isLong = false;
        WalOpenResult found = WriteAheadLog.OpenForAppend(
            files,
            folders.Wal,
            MarkOf(start),
            options,
            log => LogLossCheck.RefuseShort(folders, log, start is not null, end),
            budget is null ? null : StreamingLogReplay.Selector(budget, () => isLong = true));
        LogEndFile? note = null;
        try
        {
            var owner = MemberMetadata.Decode(found.Metadata.Span);
            store.Begin(owner.ClusterId, owner.Member);
            etcd?.RequireDiskSpace(files, folders.Store);
            snapshots.Create();
            if (etcd is null)
                snapshots.DeleteUnfinished(snapshot?.Index ?? default);

            // Keep etcd's files until its state is taken over.
            if (start is not null && etcd is null)
            {
                // The checkpoint includes the snapshot's contents.
                snapshots.PurgeBefore(start == snapshot ? start.Index : start.Index.Next);
            }

            note = LogEndFile.Open(files, folders.Store);
            RecoveredMember member = Read(found, start, snapshots, store, bootstrap, database, note) with { Etcd = etcd, HasLongLog = isLong };
            return forceNewCluster && !member.IsNew ? Force(member, bootstrap) : member;
        }
        catch
        {
            note?.Dispose();
            store.Dispose();
            found.Log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Finds the state that etcd left, if it should be used: the log must continue it without a gap, and the store must either not connect to
    /// the log or lack data from this state.
    /// </summary>
    private static EtcdState? FindEtcdState(
        IFileSystem files, MemberFolders folders, EtcdDatabaseFile database, StoreFolder store, SnapshotDirectory snapshots)
    {
        WriteAheadLog.RequireUnlocked(files, folders.Wal);
        CheckpointMark? own = store.Mark is { } mark && Continues(files, folders.Wal, mark) ? mark : null;
        try
        {
            var etcd = EtcdState.Read(files, folders, database, own?.Index ?? default);
            return own is not { } place || etcd?.IsMissingFrom(place, store.Revision) == true ? etcd : null;
        }
        catch (TakeOverException) when (own is not null || snapshots.HasDatabase())
        {
            return null;
        }
    }

    private static bool Continues(IFileSystem files, string wal, CheckpointMark mark)
    {
        try
        {
            WriteAheadLog.Read(files, wal, new WalSnapshotMark(mark.Index, mark.Term, null), static _ => false);
            return true;
        }
        catch (WalException)
        {
            return false;
        }
    }

    private static RecoveredMember Force(RecoveredMember member, MemberBootstrap bootstrap)
    {
        // The log may now end earlier than before.
        member.End.Clear();
        (RecoveredLog log, ForcedNewCluster what) = ForcedNewCluster.Rewrite(member.Wal, member.Id, member.Log, bootstrap.ForcedUrls);
        return member with { Log = log, Forced = what };
    }

    private static Snapshot? CheckpointOf(StoreFolder store) =>
        store.Mark is { } mark ? new Snapshot(mark.Index, mark.Term, StoredMembers.Configuration(store.Meta), default) : null;

    private static Snapshot? Newer(Snapshot? checkpoint, Snapshot? snapshot) =>
        checkpoint is null || snapshot?.Index > checkpoint.Index ? snapshot : checkpoint;

    /// <summary>
    /// The newest snapshot that has a record in the log and is committed. One without a record was still being received when the member
    /// ended: continue without it, and the leader will send it again.
    /// </summary>
    private static Snapshot? NewestSnapshot(IFileSystem files, string wal, SnapshotDirectory snapshots, LogIndex state)
    {
        // Do not read the whole log for its records if there are no snapshots.
        if (!snapshots.HasAny())
            return null;

        HashSet<(LogIndex, Term)> recorded = [.. WriteAheadLog.ValidSnapshots(files, wal).Select(m => (m.Index, m.Term))];
        LogLossCheck.RefuseCorrupt(snapshots, recorded, state);
        return snapshots.LoadNewest(s => recorded.Contains((s.Index, s.Term)));
    }

    private static WalSnapshotMark MarkOf(Snapshot? snapshot) => snapshot is null
        ? WalSnapshotMark.Beginning
        : new WalSnapshotMark(snapshot.Index, snapshot.Term, snapshot.Configuration);

    private static RecoveredMember Read(
        WalOpenResult found, Snapshot? snapshot, SnapshotDirectory snapshots, StoreFolder store, MemberBootstrap bootstrap, EtcdDatabaseFile database, LogEndFile end)
    {
        var metadata = MemberMetadata.Decode(found.Metadata.Span);
        // Without a hard state, the member has never promised anything: any entries are the start of a torn first write.
        bool isNew = found.HardState.IsEmpty && snapshot is null;
        HardState state = found.HardState;
        IReadOnlyList<Entry> entries = found.Entries;
        // If the log was created for another cluster (which its member was to join), do not use it to start this one.
        if (isNew && bootstrap.InitialMembers.Count > 0 && metadata == new MemberMetadata(bootstrap.Id, bootstrap.ClusterId))
        {
            entries = FirstEntries(bootstrap.InitialMembers);
            state = new HardState(InitialTerm, MemberId.None, entries[^1].Index);
            found.Log.Append(state, [.. entries]);
            found.Log.Sync();
        }

        LogIndex applied = snapshot?.Index ?? default;
        var log = new RecoveredLog(state, snapshot, entries, applied, snapshot?.Configuration ?? ConfState.Empty);
        return new RecoveredMember(metadata.Member, metadata.ClusterId, found.Log, snapshots, store, log, isNew, found.Repair)
        {
            End = end,
            EtcdFile = database,
        };
    }

    /// <summary>
    /// The first entries of a new cluster's log: the addition of each member. They are the same on all members, as if a leader of term 1 had
    /// proposed and committed them.
    /// </summary>
    private static Entry[] FirstEntries(IEnumerable<Member> members) =>
        [.. members.OrderBy(m => m.Id.Value).Select((member, i) =>
            new Entry(InitialTerm, new LogIndex((ulong)i + 1), EntryType.ConfChange, ConfChangeCommand.Add(member).Encode()))];
}
