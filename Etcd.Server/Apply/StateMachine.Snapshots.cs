using Etcd.Server.Alarms;
using Etcd.Server.Auth;
using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Apply;

/// <content>Exports and installs the whole state as an etcd database, byte for byte as etcd writes it.</content>
internal sealed partial class StateMachine : IStateSnapshots
{
    private const long PagesInPlaceBytes = 32L << 20;

    // Records of an installed state that this version does not know, such as those of a later version.
    private BucketTable _kept = new();

    /// <inheritdoc/>
    public ConfState Configuration
    {
        get
        {
            IReadOnlyList<Member> members = _cluster.Current.Members;
            return new ConfState(
                [.. members.Where(m => !m.IsLearner).Select(m => m.Id)], [.. members.Where(m => m.IsLearner).Select(m => m.Id)]);
        }
    }

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> MembershipData => V2MembershipStore.Encode(_cluster.Current);

    /// <inheritdoc/>
    ISnapshotContent IStateSnapshots.Export(LogIndex applied, Term term) => Export(applied, term);

    /// <summary>Publishes and exports everything that is applied. On the apply thread, or after it has ended.</summary>
    public StateExport ExportApplied()
    {
        _store.Publish();
        return Export(_last.Index, _last.Term);
    }

    /// <summary>As <see cref="IStateSnapshots.Export"/>.</summary>
    /// <param name="applied">The index of the last applied entry.</param>
    /// <param name="term">That entry's term.</param>
    public StateExport Export(LogIndex applied, Term term)
    {
        HistoryPin history = _store.PinHistory();
        ClusterState.Snapshot cluster = _cluster.Current;
        LeaseRecord[] leases = [.. _leaseRoom.Records().OrderBy(l => (ulong)l.Id.Value)];
        BucketTable table = SmallBuckets(cluster, history.CompactRevision, history.FinishedCompactRevision, applied, term);
        IEnumerable<BoltBucket> buckets = table.ToBuckets()
            .Where(b => b.Name is not (StateBuckets.Key or StateBuckets.Lease))
            .Append(new BoltBucket(StateBuckets.Key, () => new HistoryCursor(history)))
            .Append(new BoltBucket(StateBuckets.Lease, () => new LeaseCursor(leases)));
        var state = new StateExport(buckets, EtcdVersion.StorageOf(cluster.Version), history) { Index = applied, Term = term };
        // etcd 3.5 loads a remaining TTL from its database but resets it only in memory (lessor.go, shouldPersistCheckpoints), so it would
        // shorten renewals after every restart. The receiver's attributes prove nothing: etcd may just have replaced that member.
        return cluster.AdmitsEtcd35 && !_leaseRoom.ForcesCheckpoints ? state.WithLeaseTtlsReset() : state;
    }

    /// <inheritdoc/>
    public void Install(Stream content, LogIndex index, Term term) => Install(content, new CheckpointMark(index, term), null);

    /// <inheritdoc/>
    public void TakeOver(Stream content, CheckpointMark mark, ClusterState.Snapshot members)
    {
        Install(content, mark, members);
        if (!_store.HasDisk)
            return;

        BeginCheckpoint();
        // No other thread does disk work yet.
        while (_store.IsWriting)
        {
            _store.RunDiskOnce();
            TakeDiskWork();
        }

        if (_checkpointed != mark.Index)
            throw new IOException("etcd's database cannot be taken over: no space left on device");
    }

    private void Install(Stream content, CheckpointMark mark, ClusterState.Snapshot? members)
    {
        StoreImport store = _store.NewImport();
        StateImport import;
        IEnumerable<LeasedKey> leased;
        try
        {
            import = StateImport.Read(content, store);
            if (members is not null)
                import.Correct(members);

            leased = store.LeasedKeys();
        }
        catch (Exception e)
        {
            store.Discard();
            if (e is FileSystemException { Error: FileSystemError.NoSpace })
                Events.OnStoreDiskFull();

            throw;
        }

        _last = mark;
        _checkpointed = default;
        _notBefore = default;
        Adopt(import, leased);
    }

    /// <inheritdoc/>
    public void Load(StoreFolder folder)
    {
        StoreImport store = _store.LoadCheckpoint() ?? throw new InvalidOperationException("there is no checkpoint to be loaded");
        var import = StateImport.Of(store, folder.Meta);
        _last = folder.Mark!.Value;
        _checkpointed = _last.Index;
        Adopt(import, store.LeasedKeys());
    }

    /// <summary>
    /// As <see cref="Load"/>, but from another store's folder, which is only read. This state machine's own store must be in memory. Its records
    /// stay in the folder's files.
    /// </summary>
    /// <param name="folder">The folder, opened but not locked. Nobody else may write to it.</param>
    /// <returns>The open files. The caller closes them when the state is not needed any more.</returns>
    /// <exception cref="StoreException">Its files are corrupt or missing.</exception>
    /// <exception cref="InvalidDataException">The state other than keys is corrupt.</exception>
    public IReadOnlyList<StoreFile> LoadInPlace(StoreFolder folder)
    {
        StoreImport store = StoreLoader.Load(folder, new PageCache(PagesInPlaceBytes), _store.Budget);
        var import = StateImport.Of(store, folder.Meta);
        _last = folder.Mark!.Value;
        Adopt(import, store.LeasedKeys());
        return import.Store.Files;
    }

    /// <summary>As <see cref="Load"/>, but loads all intact data from another store's folder that may be corrupt.</summary>
    /// <param name="folder">The folder, which is only read.</param>
    /// <param name="tell">Receives a message for each corrupt part.</param>
    public void LoadIntact(StoreFolder folder, Action<string> tell)
    {
        StoreImport store = _store.NewImport();
        StoreSalvage.Read(folder, store, tell);
        var import = StateImport.Of(store, folder.Meta);
        _last = folder.Mark!.Value;
        Adopt(import, store.LeasedKeys());
    }

    /// <inheritdoc/>
    public void LoadWithoutKeys(StoreFolder folder)
    {
        var import = StateImport.Of(new StoreImport(), folder.Meta);
        _last = folder.Mark!.Value;
        _checkpointed = _last.Index;
        _leaseRoom.Restore(import.Leases, []);
        AdoptBesideStore(import);
        _store.Abandon();
    }

    private void Adopt(StateImport import, IEnumerable<LeasedKey> leased)
    {
        // Everything is read; nothing fails from here on. Leases before keys: a reader that sees a key must find its lease.
        _leaseRoom.Restore(import.Leases, leased);
        AdoptBesideStore(import);
        _store.Replace(import.Store, import.FinishedCompact, import.ScheduledCompact);
        _store.Times.Replace(import.Times, _store.WorkingRevision);
        NeedsMaintenance = true;
        CompactionProgress.Advance(_store.FinishedCompactRevision);
        _quota.Measure();
    }

    private void AdoptBesideStore(StateImport import)
    {
        _cluster.Replace(import.Members, import.Removed, import.ClusterVersion, import.Downgrade);
        Alarms.Replace(import.Alarms);
        Auth.Replace(import.Auth.ToState());
        _kept = import.Kept;
        Volatile.Write(ref _prepared, import.Prepared.Value);
    }

    private BucketTable SmallBuckets(
        ClusterState.Snapshot cluster, long compactRevision, long finishedCompactRevision, LogIndex applied, Term term)
    {
        var table = new BucketTable();
        foreach (string bucket in StateBuckets.All)
            table.Add(bucket);

        table.SetAll(_kept);
        table.Set(StateBuckets.Meta, StateBuckets.ConsistentIndex, StateBuckets.Number(applied.Value));
        table.Set(StateBuckets.Meta, StateBuckets.Term, StateBuckets.Number(term.Value));
        table.Set(StateBuckets.Meta, StateBuckets.ConfState, StateBuckets.ConfStateJson(Configuration, cluster.Version));
        if (compactRevision >= 0)
            table.Set(StateBuckets.Meta, StateBuckets.ScheduledCompact, StateBuckets.RevisionMark(compactRevision));

        if (finishedCompactRevision >= 0)
            table.Set(StateBuckets.Meta, StateBuckets.FinishedCompact, StateBuckets.RevisionMark(finishedCompactRevision));

        if (PreparedState != LogIndex.Zero)
            table.Set(StateBuckets.Meta, StateBuckets.PreparedState, StateBuckets.Number(PreparedState.Value));

        if (EtcdVersion.StorageOf(cluster.Version) is { } storageVersion)
            table.Set(StateBuckets.Meta, StateBuckets.StorageVersion, System.Text.Encoding.ASCII.GetBytes(storageVersion));

        if (cluster.Version is { } version)
            table.Set(StateBuckets.Cluster, StateBuckets.ClusterVersion, System.Text.Encoding.ASCII.GetBytes(version));

        if (cluster.Downgrade is { } downgrade)
            table.Set(StateBuckets.Cluster, StateBuckets.Downgrade, downgrade.ToJson());

        foreach (RaisedAlarm alarm in Alarms.Raised)
            table.Set(StateBuckets.Alarm, AlarmMessages.Encode(alarm), []);

        AuthRecords.Write(Auth.Current, table.Set);
        foreach (Member member in cluster.Members)
            table.Set(StateBuckets.Members, StateBuckets.MemberKey(member.Id), MemberJson.Encode(member));

        foreach (MemberId removed in cluster.Removed)
            table.Set(StateBuckets.MembersRemoved, StateBuckets.MemberKey(removed), "removed"u8.ToArray());

        _store.Times.ToRecords(_store.WorkingRevision).Write(table.Set);
        return table;
    }
}
