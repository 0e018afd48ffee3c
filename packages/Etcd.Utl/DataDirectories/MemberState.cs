using Etcd.CommandLine.Output;
using Etcd.Server.Apply;
using Etcd.Server.Bolt;
using Etcd.Server.DataDirectory;
using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Etcd.Utl.Databases;

namespace Etcd.Utl.DataDirectories;

/// <summary>
/// The state of a stopped member, with everything that its log has committed, as the member itself would have it after a start. Writes nothing.
/// Records stay in the folder's files, so a state may be larger than the memory.
/// </summary>
internal sealed class MemberState : IDatabase
{
    private const int EntriesAtOnce = 1000;

    private readonly MvccStore _store = new();
    private readonly ClusterState _cluster = new(clusterId: 0);
    private readonly StateMachine _state;
    private IReadOnlyList<StoreFile> _open = [];
    private StateExport? _export;
    private StoppedDataDirectory? _owned;
    private (ulong ClusterId, MemberId Member)? _storeOwner;

    private MemberState() => _state = new StateMachine(_store, new LeaseManager(TimeProvider.System), _cluster, learnersMax: int.MaxValue);

    /// <summary>The last entry in the state.</summary>
    public CheckpointMark Mark { get; private set; }

    /// <summary>The member and its cluster.</summary>
    public MemberMetadata Owner { get; private set; }

    /// <summary>The term, the vote, and the last entry known to be committed.</summary>
    public HardState HardState { get; private set; }

    /// <summary>The log entries after the state. Only the other members can tell whether they are committed.</summary>
    public IReadOnlyList<Entry> Pending { get; private set; } = [];

    /// <summary>Describes the writes after the commit index, whether or not the state includes them; null if there are none.</summary>
    public string? Uncommitted { get; private set; }

    public ClusterState.Snapshot Members => _cluster.Current;

    /// <summary>The voters and learners.</summary>
    public ConfState Configuration => _state.Configuration;

    public long Revision => _store.CurrentRevision;

    /// <inheritdoc/>
    public IReadOnlyList<BoltBucket> Buckets => field ??= [.. Export.Buckets.OrderBy(b => b.Name, StringComparer.Ordinal)];

    /// <inheritdoc/>
    public long Bytes => Export.Length;

    /// <summary>The state as a database.</summary>
    public StateExport Export => _export ??= _state.Export(Mark.Index, Mark.Term).WithLeaseTtlsReset();

    /// <summary>Reads a member's state.</summary>
    /// <param name="folder">Its data directory.</param>
    /// <param name="progress">Receives the number of log entries applied.</param>
    /// <param name="ownsFolder">Whether to close the directory together with the state.</param>
    /// <param name="includesUncommitted">Whether to apply the entries after the commit index too.</param>
    /// <exception cref="IOException">The directory is corrupt or incomplete. The message says where.</exception>
    /// <exception cref="InvalidDataException">The directory is corrupt.</exception>
    public static MemberState Load(StoppedDataDirectory folder, Progress progress, bool ownsFolder = false, bool includesUncommitted = false)
    {
        var state = new MemberState { _owned = ownsFolder ? folder : null };
        try
        {
            if (folder.IsEtcds)
                state.LoadEtcds(folder);
            else
                state.LoadOwn(folder);

            // The log may have a restore into the running cluster.
            state._state.Prepared = new OfflinePreparedStates(new PreparedFiles(folder.Files, folder.Folders.Snapshots), state._store.NewImport);
            state.Replay(folder, progress);
            if (includesUncommitted)
                state.ApplyPending();

            return state;
        }
        catch
        {
            state.Dispose();
            throw;
        }
    }

    /// <summary>Changes the state's cluster version. Call it before anything is exported.</summary>
    /// <param name="version">The version that the members agree on, such as "3.5.0".</param>
    public void SetVersion(string version) => _cluster.Replace(Members.Members, Members.Removed, version, downgrade: null);

    /// <inheritdoc/>
    public void Dispose()
    {
        _export?.Dispose();
        foreach (StoreFile file in _open)
            file.Close();

        _owned?.Dispose();
    }

    private void LoadEtcds(StoppedDataDirectory folder)
    {
        var snapshots = new SnapshotDirectory(folder.Files, folder.Folders.Snapshots);
        Snapshot? received = FindReceived(folder, snapshots, state: default);
        EtcdState? found = null;
        try
        {
            found = EtcdState.Read(folder.Files, folder.Folders, folder.Database, own: default);
        }
        catch (TakeOverException) when (received is not null)
        {
            // The log continues after the snapshot that was about to replace the database.
        }

        if (received is not null && !(found?.Mark.Index >= received.Index))
        {
            Install(snapshots, received);
        }
        else if (found is not null)
        {
            using Stream content = folder.Database.Open();
            ((IStateSnapshots)_state).TakeOver(content, found.Mark, found.Membership);
            Mark = found.Mark;
        }
    }

    private void LoadOwn(StoppedDataDirectory folder)
    {
        var store = StoreFolder.Open(folder.Files, folder.Folders.Store);
        _storeOwner = store.Owner;
        var snapshots = new SnapshotDirectory(folder.Files, folder.Folders.Snapshots);
        if (FindReceived(folder, snapshots, store.Mark?.Index ?? default) is { } snapshot && !(store.Mark?.Index >= snapshot.Index))
        {
            Install(snapshots, snapshot);
        }
        else if (store.Mark is { } mark)
        {
            _open = _state.LoadInPlace(store);
            Mark = mark;
        }
    }

    private void Install(SnapshotDirectory snapshots, Snapshot snapshot)
    {
        using Stream content = snapshots.OpenDatabase(snapshot.Index);
        _state.Install(content, snapshot.Index, snapshot.Term);
        Mark = new CheckpointMark(snapshot.Index, snapshot.Term);
    }

    /// <summary>A received snapshot counts once the log has a record of it.</summary>
    private static Snapshot? FindReceived(StoppedDataDirectory folder, SnapshotDirectory snapshots, LogIndex state)
    {
        if (!snapshots.HasAny() || !WriteAheadLog.Exists(folder.Files, folder.Folders.Wal))
            return null;

        HashSet<(LogIndex, Term)> recorded = [.. WriteAheadLog.ValidSnapshots(folder.Files, folder.Folders.Wal).Select(m => (m.Index, m.Term))];
        LogLossCheck.RefuseCorrupt(snapshots, recorded, state);
        return snapshots.FindNewest(s => recorded.Contains((s.Index, s.Term)));
    }

    private void Replay(StoppedDataDirectory folder, Progress progress)
    {
        if (!WriteAheadLog.Exists(folder.Files, folder.Folders.Wal))
            throw new IOException($"there is no log in {folder.Folders.Wal}: it is lost, or it is elsewhere (--wal-dir)");

        WalContent log = WriteAheadLog.Read(folder.Files, folder.Folders.Wal, new WalSnapshotMark(Mark.Index, Mark.Term, null));
        Owner = MemberMetadata.Decode(log.Metadata.Span);
        RequireMatchingLog(folder);
        HardState = log.HardState;
        LogIndex last = new(Mark.Index.Value + (ulong)log.Entries.Count);
        LogIndex reached = folder.IsEtcds ? default : LogEndFile.Read(folder.Files, folder.Folders.Store);
        if (last < reached)
            throw new IOException($"the log in {folder.Folders.Wal} ends at index {last}, but it had reached {reached}: it was truncated");

        // LOG-END names a committed entry, and after a crash it is usually ahead of the log's own commit index.
        LogIndex commit = reached > HardState.Commit ? reached : HardState.Commit;
        int at = 0;
        while (at < log.Entries.Count && UncommittedWrites.IsCommitted(log.Entries[at], commit, Configuration, Owner.Member))
        {
            Apply(log.Entries[at++]);
            if (at % EntriesAtOnce == 0)
            {
                _state.Publish(Mark.Index);
                progress.Report(at, log.Entries.Count, "entries of the log");
            }
        }

        _state.Publish(Mark.Index);
        Pending = log.Entries[at..];
        Uncommitted = UncommittedWrites.Describe(Pending);
    }

    /// <summary>A start refuses these directories too. Replaying the log would give a state that the member never had.</summary>
    private void RequireMatchingLog(StoppedDataDirectory folder)
    {
        string wal = folder.Folders.Wal;
        if (_storeOwner is { } store && store != (Owner.ClusterId, Owner.Member))
            throw new IOException($"the log in {wal} belongs to a different member or cluster than {folder.FolderPath}: check --wal-dir");

        if (Mark.Index == default && WriteAheadLog.ValidSnapshots(folder.Files, wal) is [.., { Index.Value: > 0 } origin])
        {
            throw new IOException(
                $"the log in {wal} continues from a state at index {origin.Index}, which is missing in {folder.FolderPath}. "
                + "Use another member or a backup; snapshot save --skip-damaged saves what is left");
        }
    }

    private void ApplyPending()
    {
        foreach (Entry entry in Pending)
            Apply(entry);

        _state.Publish(Mark.Index);
        Pending = [];
    }

    private void Apply(in Entry entry)
    {
        _state.Replay(entry);
        Mark = new CheckpointMark(entry.Index, entry.Term);
    }
}
