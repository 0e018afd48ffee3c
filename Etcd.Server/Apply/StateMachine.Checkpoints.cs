using System.Collections.Concurrent;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Apply;

/// <content>
/// Checkpoints make the whole state at one index durable in the store's directory, atomically: the keys, all other state and
/// the index. A checkpoint starts here between two batches, which is quick. The thread that calls
/// <see cref="MvccStore.RunDiskOnce"/> writes it.
/// </content>
internal sealed partial class StateMachine
{
    // How often to check for finished disk work when no entries are applied.
    private static readonly TimeSpan DiskPoll = TimeSpan.FromMilliseconds(2);

    private const string CorruptText = "the store is corrupt";

    // After a full disk, retry once 1/RetryShare of the entries for a checkpoint have been applied.
    private const long RetryShare = 10;

    private readonly ConcurrentQueue<TaskCompletionSource> _defragmentsAsked = new();
    private readonly List<TaskCompletionSource> _defragments = [];
    private readonly ConcurrentQueue<(string File, TaskCompletionSource Done)> _toWriteAgain = new();
    private CheckpointMark _last;
    private LogIndex _checkpointed;
    private LogIndex _notBefore;
    private CheckpointMark _writing;
    private LogIndex _writingPrepared;

    // The size of the entries since the last checkpoint began. Refused entries leave no records, but a restart loads them too.
    private long _entryBytes;

    // The number of meta records in the last checkpoint, without leases: mostly users and roles, which this thread encodes.
    private int _metaRecords;

    public CheckpointOptions Checkpoints { get; init; } = new();

    /// <inheritdoc/>
    /// <remarks>
    /// False while no checkpoint can succeed, because the entries that free space or raise an alarm must still be applied.
    /// </remarks>
    public bool IsBacklogged => _store.UnwrittenBytes >= Checkpoints.UnwrittenBytesMax
        && _store is { HasDisk: true, IsAbandoned: false, IsCorrupt: false } && CanCheckpoint;

    /// <summary>
    /// Returns the space freed by compaction to the file system; completes when that is done. Readers and writers continue. Thread-safe;
    /// call <see cref="Maintain"/> soon after.
    /// </summary>
    /// <returns>Fails with <see cref="IOException"/> if the disk is full, or data that must be read is corrupt.</returns>
    public Task DefragmentAsync()
    {
        // An in-memory store frees space as soon as it is compacted.
        if (!_store.HasDisk)
            return Task.CompletedTask;

        TaskCompletionSource asked = TaskSource.New();
        _defragmentsAsked.Enqueue(asked);
        return asked.Task;
    }

    /// <summary>
    /// Rewrites a corrupt file from memory; completes when the new one is durable. Thread-safe; call <see cref="Maintain"/>
    /// soon after.
    /// </summary>
    /// <returns>Fails with <see cref="IOException"/> if the disk is full, or records are lost.</returns>
    public Task RewriteFileAsync(string file)
    {
        TaskCompletionSource done = TaskSource.New();
        _toWriteAgain.Enqueue((file, done));
        return done.Task;
    }

    /// <summary>Whether disk work is in progress or pending.</summary>
    private bool UsesDisk => _store.HasDisk && !_store.IsAbandoned
        && (_store.IsWriting || IsBacklogged || (_store.WantsCheckpoint && CanCheckpoint) || _store.IsDefragmenting
            || !_defragmentsAsked.IsEmpty || !_toWriteAgain.IsEmpty);

    private bool CanCheckpoint => _last.Index >= _notBefore && _last.Index != LogIndex.Zero;

    private void Remember(in Entry entry)
    {
        _last = new CheckpointMark(entry.Index, entry.Term);
        _entryBytes += entry.Data.Length;
    }

    private void CheckpointIfDue()
    {
        if (!_store.HasDisk)
            return;

        TakeDiskWork();
        ulong since = _last.Index.Value - _checkpointed.Value;
        // The disk does one job at a time. On a slow one, an early checkpoint would always be due, and no copy would free space.
        long bytesMax = _store.HasDiskWork ? Checkpoints.Bytes : Checkpoints.BytesFor(_store.SizeInUseBytes, _leaseRoom.MemoryBytes, _metaRecords);
        bool isDue = since >= (ulong)Checkpoints.Entries || Math.Max(_store.UnwrittenBytes, _entryBytes) >= bytesMax;
        if (isDue)
            BeginCheckpoint();

        NeedsMaintenance |= UsesDisk;
    }

    private void BeginCheckpoint()
    {
        if (_store.IsWriting || !CanCheckpoint)
            return;

        ClusterState.Snapshot cluster = _cluster.Current;
        BucketTable table = SmallBuckets(cluster, _store.CompactRevision, _store.FinishedCompactRevision, _last.Index, _last.Term);
        IReadOnlyList<MetaRecord> records = table.ToRecords();
        IReadOnlyList<LeaseRecord> leases = _leaseRoom.Records();
        _writing = _last;
        _entryBytes = 0;
        _metaRecords = records.Count;
        _writingPrepared = PreparedState;
        _store.BeginCheckpoint(
            _last,
            records.Concat(leases.Select(l => new MetaRecord(StateBuckets.Lease, LeaseCursor.KeyOf(l), LeaseCursor.ValueOf(l)))));
    }

    private void TakeDiskWork()
    {
        switch (_store.TakeDiskWork())
        {
            case DiskOutcome.Checkpoint:
                _checkpointed = _writing.Index;
                Prepared.Forget(_writing.Index, _writingPrepared);
                if (!_store.IsDefragmenting && !_store.WantsCheckpoint)
                    EndDefragments(static d => d.TrySetResult());

                break;
            case DiskOutcome.Other:
                Throttle?.EndCopy(_last.Index);
                break;
            case DiskOutcome.OutOfSpace:
                _notBefore = new LogIndex(_last.Index.Value + (ulong)Math.Max(1, Checkpoints.Entries / RetryShare));
                EndDefragments(static d => d.TryFail(new IOException("no space left on device")));
                Events.OnStoreDiskFull();
                break;
            case DiskOutcome.Corrupt:
                // The repair will request new work when it is done.
                EndDefragments(static d => d.TryFail(new IOException(CorruptText)));
                break;
        }
    }

    private void EndDefragments(Action<TaskCompletionSource> end)
    {
        _defragments.ForEach(end);
        _defragments.Clear();
    }

    private void BeginDefragments()
    {
        if (_store.IsCorrupt)
        {
            EndDefragments(static d => d.TryFail(new IOException(CorruptText)));
            RefuseWorkOnFiles();
            return;
        }

        while (_toWriteAgain.TryDequeue(out (string File, TaskCompletionSource Done) again))
        {
            _notBefore = default;
            _store.RewriteFile(again.File);
            _defragments.Add(again.Done);
        }

        if (_store.IsDefragmenting || _defragments.Count > 0)
            return;

        // A client that compacts and then defragments expects the compacted space back, so finish the compaction first.
        if (_store.FinishedCompactRevision < _store.CompactRevision)
            return;

        while (_defragmentsAsked.TryDequeue(out TaskCompletionSource? asked))
            _defragments.Add(asked);

        if (_defragments.Count == 0)
            return;

        // The operator may have freed space; if not, report the full disk.
        _notBefore = default;
        _store.Defragment();
    }

    private void RefuseWorkOnFiles()
    {
        while (_toWriteAgain.TryDequeue(out (string File, TaskCompletionSource Done) again))
            again.Done.TryFail(new IOException(CorruptText));

        while (_defragmentsAsked.TryDequeue(out TaskCompletionSource? asked))
            asked.TryFail(new IOException(CorruptText));
    }

    private StoreWork MaintainStore()
    {
        if (!_store.HasDisk)
            return IsThrottled ? StoreWork.Waiting : RunStore();

        if (_store.IsAbandoned)
        {
            RefuseWorkOnFiles();
            return StoreWork.None;
        }

        TakeDiskWork();
        BeginDefragments();
        if (IsBacklogged)
            BeginCheckpoint();

        // Start file copies first, even while throttled, because one checkpoint covers many of them.
        if (IsThrottled)
            return StoreWork.Waiting;

        StoreWork work = RunStore();
        if (_store.WantsCheckpoint)
            BeginCheckpoint();

        return work;
    }

    // If the store falls behind, it must catch up: space then matters more than speed.
    private bool IsThrottled => Throttle?.Pause > TimeSpan.Zero && !_store.IsBehind;

    private StoreWork RunStore()
    {
        long finished = _store.FinishedCompactRevision;
        if (CompactionMetrics is not { } metrics || finished == _store.CompactRevision)
            return RunStoreInItsTime();

        long began = metrics.Now;
        StoreWork work = RunStoreInItsTime();
        if (work == StoreWork.Worked && metrics.Count(began, _store, hasEnded: finished != _store.FinishedCompactRevision) is { } end)
            Events.OnCompacted(end);

        return work;
    }

    private StoreWork RunStoreInItsTime()
    {
        if (Throttle is null)
            return _store.RunOnce();

        long began = Throttle.Now;
        bool wrote = _store.IsWriting;
        StoreWork work = _store.RunOnce();
        Throttle.RecordWork(began, _last.Index);
        if (!wrote && _store.IsWriting)
            Throttle.BeginCopy();

        return work;
    }
}
