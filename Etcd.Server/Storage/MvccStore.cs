using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Compaction;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Hashes;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;
using Etcd.Server.Storage.Times;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage;

/// <summary>
/// The multi-version store: every change of every key since the last compaction, readable at every revision since then. It behaves like
/// etcd's: an empty store is at revision 1, each transaction that changes something takes one revision, and its changes are numbered from 0.
/// <para>To write, call <see cref="Begin"/>, make changes, call <see cref="WriteTxn.End"/>, repeat as needed, then call
/// <see cref="Publish"/>. Only that makes the batch visible to readers and watchers, in one atomic write. The result is the same on every
/// member that applies the same commands.</para>
/// <para>This class passes each call to the part that does the work. Any thread may use <see cref="KeyReader"/>, <see cref="EventReader"/> and
/// <see cref="HistoryHashes"/>. The writer thread, which is the apply thread, owns <see cref="BatchWriter"/>, <see cref="Compactor"/> and
/// <see cref="DiskJobs"/>. The store's own thread owns <see cref="StoreWorker"/> and <see cref="Scrubber"/>.</para>
/// After an <see cref="InvariantException"/> from a write the state can no longer be trusted: stop the member.
/// </summary>
internal sealed class MvccStore : IEventHistory, IStoreSize
{
    private readonly WorkingState _state;
    private readonly PublishedState _published;
    private readonly KeyReader _keys;
    private readonly EventReader _events;
    private readonly HistoryHashes _hashes;
    private readonly LongReads _longReads;
    private readonly BatchWriter _writer;
    private readonly Compactor _compactor;
    private readonly StoreDisk? _disk;

    /// <summary>Creates an empty store at revision 1.</summary>
    /// <param name="folder">
    /// The locked folder to keep it in; <see cref="LoadCheckpoint"/> loads its checkpoint, if any. Null for a store in memory only.
    /// </param>
    /// <param name="events">Receives the store's events; may be null.</param>
    /// <param name="budget">Sizes its buffers and limits its index; null for no limit.</param>
    public MvccStore(StoreFolder? folder = null, IStoreEvents? events = null, MemoryBudget? budget = null)
    {
        events ??= IStoreEvents.None;
        Budget = budget ?? MemoryBudget.Unlimited;
        _state = new WorkingState(Budget);
        _published = _state.Published;
        _longReads = new LongReads(events);
        _keys = new KeyReader(_published, _longReads);
        _events = new EventReader(_published);
        _compactor = new Compactor(_state);
        _hashes = new HistoryHashes(_published, _compactor.Hashes);
        _disk = folder is null ? null : new StoreDisk(folder, events, _state);
        _writer = new BatchWriter(_state, _disk?.Jobs);
    }

    public MemoryBudget Budget { get; }

    /// <summary>The newest revision visible to readers. Any thread.</summary>
    public long CurrentRevision => _published.Current.Revision;

    /// <summary>The last compaction's revision that is visible to readers; -1 if there was none, as in etcd. Any thread.</summary>
    public long CompactRevision => _published.Current.CompactRevision;

    /// <summary>
    /// Size of the history, in files and about to be written; never zero, because a database has at least a head. Excludes files that only
    /// wait for the next checkpoint to be deleted, and records that died before being written. Any thread; may include part of a batch that
    /// is being applied.
    /// </summary>
    public long SizeBytes => Math.Max(_disk?.Space.Bytes ?? 0, StoreFormat.FileHeadBytes) + _state.Log.UnwrittenLiveBytes;

    /// <summary>Size of the live records. Any thread; equally approximate.</summary>
    public long SizeInUseBytes => StoreFormat.FileHeadBytes + _state.Log.LiveBytes;

    /// <summary>Memory that cannot be evicted: the index, and records for which the disk has no room. Any thread; equally approximate.</summary>
    public long MemoryBytes => IndexMemory.Of(_state.Index, _state.Log) + (IsDiskFull ? UnwrittenBytes : 0);

    /// <summary>Whether the last checkpoint found no room. Any thread.</summary>
    public bool IsDiskFull => _disk is { Jobs.IsDiskFull: true };

    /// <summary>Number of versions and tombstones. Any thread; equally approximate.</summary>
    public long Records => _state.Log.Records;

    /// <summary>Free blocks of the index, which only it can reuse. Any thread; equally approximate.</summary>
    public long FreeIndexBytes => _state.Index.Slabs.ReservedBytes - _state.Index.Slabs.UsedBytes;

    /// <summary>The part of the free index memory that tombstones cannot reuse. Any thread; equally approximate.</summary>
    public long SmallFreeIndexBytes => _state.Index.Slabs.SmallFreeBytes;

    /// <summary>
    /// Number of reads in progress: reads of the index, which take microseconds, and responses and exports, which hold the log until they are
    /// done. Any thread.
    /// </summary>
    public long OpenReads => _published.Current.Index.Epochs.Readers + _longReads.Count;

    /// <summary>Hashes stored by the last compactions, oldest first; at most ten, as in etcd. Any thread.</summary>
    public IReadOnlyList<HistoryHash> CompactionHashes => _compactor.Hashes.All;

    /// <summary>Number of versions dropped by compactions since the start. Any thread.</summary>
    public long DroppedVersions => _compactor.DroppedVersions;

    /// <summary>When revisions were written. The writer notes them; any thread may ask <see cref="RevisionAt"/>.</summary>
    public RevisionTimes Times { get; } = new();

    /// <summary>Whether records are known to be lost. Any thread.</summary>
    public bool IsCorrupt => _disk is not null && _disk.Corruptions.HasLost;

    /// <summary>Number of bytes that <see cref="ScrubOnce"/> has read. Any thread.</summary>
    public long ScrubbedBytes => _disk?.Scrubber.Bytes ?? 0;

    /// <summary>Number of complete passes of <see cref="ScrubOnce"/>. Any thread.</summary>
    public long Scrubs => _disk?.Scrubber.Passes ?? 0;

    /// <summary>Whether the store is kept in a folder. Checkpoints, defragmentation and scrubbing need one.</summary>
    public bool HasDisk => _disk is not null;

    /// <summary>The revision of the last transaction, published or not. Writer thread only.</summary>
    public long WorkingRevision => _state.Revision;

    /// <summary>The last finished compaction; -1 if there is none. Writer thread only.</summary>
    public long FinishedCompactRevision => _compactor.FinishedRevision;

    /// <summary>
    /// Whether a compaction had to wait for the previous one, and <see cref="RunOnce"/> has had work ever since. Writer thread only.
    /// </summary>
    public bool IsBehind => _compactor.IsBehind;

    /// <summary>Whether <see cref="Abandon"/> was called and the state was not replaced since. Writer thread only.</summary>
    public bool IsAbandoned => _writer.IsAbandoned;

    /// <summary>Bytes of records that no checkpoint has written yet. Writer thread only.</summary>
    public long UnwrittenBytes => _state.Log.UnwrittenBytes;

    /// <summary>Whether a disk job is running or its result has not been taken. Writer thread only.</summary>
    public bool IsWriting => _disk is not null && _disk.Jobs.IsRunning;

    /// <summary>Whether a disk job is running, or a file may need to be copied. Writer thread only.</summary>
    public bool HasDiskWork => _disk is { Jobs.HasWork: true };

    /// <summary>Whether files are waiting for another checkpoint before they can be deleted. Writer thread only.</summary>
    public bool WantsCheckpoint => _disk is not null && _disk.Jobs.WantsCheckpoint;

    /// <summary>Whether deleted files are only waiting for <see cref="RunOnce"/> to close them. Writer thread only.</summary>
    public bool HasFilesToClose => !IsAbandoned && _disk is not null && _disk.Jobs.HasFilesToClose;

    /// <summary>Whether a <see cref="Defragment"/> is in progress. Writer thread only.</summary>
    public bool IsDefragmenting => _disk is not null && _disk.Jobs.IsDefragmenting;

    /// <summary>Memory used by the key index, apart from its tree nodes. Writer thread only.</summary>
    internal long IndexBytes => _state.Index.Slabs.UsedBytes;

    internal KeyIndex Index => _state.Index;

    internal RevisionLog Log => _state.Log;

    private StoreDisk Disk => _disk ?? throw new InvalidOperationException("this store has no folder");

    /// <summary>Executes a query from the published state. Any thread; <paramref name="result"/> belongs to the caller.</summary>
    /// <param name="query">The query.</param>
    /// <param name="result">Receives the result. Its revision is always set.</param>
    /// <returns>Ok, or why there is no result.</returns>
    public ReadStatus Range(in RangeQuery query, RangeResult result) => _keys.Range(query, result);

    /// <summary>As <see cref="Range"/>, but <see cref="RangeResult.Count"/> is the number of keys that the read has examined.</summary>
    internal ReadStatus RangeWithoutCount(in RangeQuery query, RangeResult result) => _keys.RangeWithoutCount(query, result);

    /// <summary>Measures the result of a query without reading any record. Any thread; visits the same keys as the query.</summary>
    public RangeSize Measure(in RangeQuery query) => _keys.Measure(query);

    /// <inheritdoc cref="RangeMeasure.VisitsAtLeast"/>
    public long VisitsAtLeast(in RangeQuery query) => _keys.VisitsAtLeast(query);

    /// <summary>Number of keys at the current revision. Any thread.</summary>
    public long CountKeys() => _keys.CountKeys();

    /// <summary>Reads one key at the current revision. Any thread; allocates nothing.</summary>
    /// <param name="key">The key.</param>
    /// <param name="record">The encoded mvccpb.KeyValue; valid for as long as the caller holds it.</param>
    /// <param name="revision">The revision that was read.</param>
    /// <returns>Whether the key exists.</returns>
    public bool TryGet(ReadOnlySpan<byte> key, out ReadOnlyMemory<byte> record, out long revision) => _keys.TryGet(key, out record, out revision);

    /// <summary>The size of a key's current record, without reading it; zero if there is none.</summary>
    public int SizeOf(ReadOnlySpan<byte> key) => _keys.SizeOf(key);

    /// <inheritdoc cref="RangeExecutor.TryExecuteWithoutWaiting"/>
    public bool TryRangeWithoutWaiting(in RangeQuery query, int bytesMax, RangeResult result) => _keys.TryRangeWithoutWaiting(query, bytesMax, result);

    /// <summary>Runs several reads on the same published state, so that their results are consistent. Any thread. The body must not block.</summary>
    /// <typeparam name="TArg">Type of the body's argument.</typeparam>
    /// <typeparam name="TResult">Type of the body's result.</typeparam>
    /// <param name="argument">Passed to the body.</param>
    /// <param name="body">Reads from the snapshot that it receives.</param>
    /// <returns>What the body returns.</returns>
    public TResult Read<TArg, TResult>(TArg argument, SnapshotReader<TArg, TResult> body) => _keys.Read(argument, body);

    /// <inheritdoc/>
    public EventReadStatus ReadEvents(
        long fromRevision, int eventsMax, List<StoreEvent> into, out long nextRevision, long bytesMax = long.MaxValue, long revisionBytesMax = long.MaxValue) =>
        _events.ReadEvents(fromRevision, eventsMax, into, out nextRevision, bytesMax, revisionBytesMax);

    /// <inheritdoc/>
    public bool VisitEvents(long revision, Action<StoreEvent> visit) => _events.VisitEvents(revision, visit);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> PreviousKeyValue(ReadOnlySpan<byte> key, long revision) => _events.PreviousKeyValue(key, revision);

    /// <summary>
    /// The hash of the history up to a revision; equal to etcd's for the same history. Any thread. Takes time in proportion to the number of
    /// records, and a new compaction waits meanwhile. For a revision that was compacted to, returns the hash stored by that compaction, with the
    /// previous compaction's revision.
    /// </summary>
    /// <param name="revision">The revision; 0 for the current one. Below 0, the hash is that of an empty history, as in etcd.</param>
    /// <param name="hash">The hash.</param>
    /// <param name="currentRevision">The store's revision.</param>
    /// <returns>Ok, or why there is no hash.</returns>
    public ReadStatus HashKv(long revision, out HistoryHash hash, out long currentRevision) =>
        HashKv(revision, readsValues: true, CancellationToken.None, out hash, out currentRevision);

    /// <summary>As the other overload, but can be cancelled, because compaction waits for it.</summary>
    /// <param name="revision">The revision, as for the other overload.</param>
    /// <param name="readsValues">See <see cref="HistoryHasher.ReadsValues"/>.</param>
    /// <param name="cancellation">Takes effect within some hundred records.</param>
    /// <param name="hash">The hash.</param>
    /// <param name="currentRevision">The store's revision.</param>
    /// <returns>Ok, or why there is no hash.</returns>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public ReadStatus HashKv(long revision, bool readsValues, CancellationToken cancellation, out HistoryHash hash, out long currentRevision) =>
        _hashes.HashKv(revision, readsValues, cancellation, out hash, out currentRevision);

    /// <summary>Finds the newest revision at the beginning of a second. Any thread.</summary>
    /// <param name="second">The second, in Unix time.</param>
    public TimeLookup RevisionAt(long second)
    {
        StoreState now = _published.Current;
        return Times.Find(second, now.Revision, now.CompactRevision);
    }

    /// <summary>Reports corruption that was found before this store was created.</summary>
    /// <param name="damage">The corruption.</param>
    public void ReportCorruption(StoreException damage) => Disk.Corruptions.Report(damage, isLost: true);

    /// <summary>Makes the next <see cref="ScrubOnce"/> check a place that an earlier run of the member found corrupt. Any thread.</summary>
    /// <param name="known">The place.</param>
    public void CheckFirst(StoreCorruption known) => Disk.Scrubber.CheckFirst(known);

    /// <summary>Sets the receiver of each batch's events. Call once, before the first batch.</summary>
    /// <param name="sink">The receiver.</param>
    public void ConnectSink(IEventSink sink) => _writer.ConnectSink(sink);

    /// <summary>Begins a transaction. Always returns the same object. Writer thread only.</summary>
    /// <returns>The transaction. End it before the next one begins.</returns>
    public WriteTxn Begin() => _writer.Begin();

    /// <summary>
    /// Ends a batch: makes it visible to readers, then passes its events to the sink. Cheap if nothing has changed. Writer thread only.
    /// </summary>
    public void Publish() => _writer.Publish();

    /// <summary>
    /// Gives up all changes since the last <see cref="Publish"/>, because they cannot be finished. Readers keep the published state, and
    /// nothing may be written until another state replaces it. Writer thread only.
    /// </summary>
    public void Abandon() => _writer.Abandon();

    /// <summary>
    /// Compacts the history up to a revision: versions that no read at or after it needs may be dropped from now on; <see cref="RunOnce"/>
    /// does that. Not inside a transaction. Writer thread only.
    /// </summary>
    /// <param name="revision">The revision, which stays readable.</param>
    /// <returns>Ok; Compacted if it is at or below the last compaction; FutureRevision if it is above the current revision.</returns>
    public ReadStatus Compact(long revision)
    {
        Invariant.Check(!_writer.IsInTransaction, "no compaction inside a transaction");
        ReadStatus status = _compactor.Compact(revision);
        if (status == ReadStatus.Ok)
            Times.Cut(revision);

        return status;
    }

    /// <summary>
    /// Does the next step of background work: some tens of microseconds, bounded by a few hundred records or one segment. Only between
    /// batches. Writer thread only.
    /// </summary>
    /// <returns>The result.</returns>
    public StoreWork RunOnce()
    {
        if (IsAbandoned)
            return StoreWork.None;

        Invariant.Check(_writer.IsBetweenBatches, "background work is done between batches");
        // With lost records, compaction would have to read what is lost.
        if (_compactor.HasWork && !IsCorrupt)
        {
            StoreWork work = _compactor.RunOnce(out bool hasFinished);
            if (hasFinished)
                _disk?.Jobs.OnRecordsDied();

            return work;
        }

        _disk?.Jobs.BeginRewrite();
        if (_disk is null || !_disk.Jobs.HasWork)
            _compactor.HasCaughtUp();

        bool waits = _disk is not null && _disk.Jobs.CloseFiles();
        if (!_state.Index.Slabs.HasRetired)
            return waits ? StoreWork.Waiting : StoreWork.None;

        return _state.Index.Collect() ? StoreWork.Worked : StoreWork.Waiting;
    }

    /// <summary>Pins the current history for export. Writer thread only, with nothing unpublished. Takes one bit per record.</summary>
    public HistoryPin PinHistory()
    {
        Invariant.Check(_writer.IsBetweenBatches, "a state is pinned between batches");
        return new HistoryPin(_state.ToState(), FinishedCompactRevision, _longReads.Begin());
    }

    /// <summary>Reads the folder's checkpoint, to be passed to <see cref="Replace"/>. Null if there is none.</summary>
    /// <exception cref="StoreException">Its files are corrupt or missing.</exception>
    public StoreImport? LoadCheckpoint() => _disk?.LoadCheckpoint();

    /// <summary>Begins a state that will replace this one. A large one is written to the folder while it is built.</summary>
    /// <param name="staysInMemory">Whether it must not need space on the disk.</param>
    public StoreImport NewImport(bool staysInMemory)
    {
        StoreImport import = _disk?.NewImport(staysInMemory) ?? new StoreImport(Budget);
        import.IndexBytesMax = Budget.UsableBytes - MemoryBytes;
        return import;
    }

    /// <summary>Sets the size of the page cache. Any thread.</summary>
    public void ResizeCache(long bytes) => _disk?.ResizeCache(bytes);

    /// <inheritdoc cref="NewImport(bool)"/>
    public StoreImport NewImport() => NewImport(staysInMemory: false);

    /// <summary>
    /// Replaces this state with another one, visible immediately. Reads in progress finish on the old state. <see cref="RunOnce"/> finishes any
    /// incomplete compaction of the new state. Writer thread only, with nothing unpublished.
    /// </summary>
    /// <param name="import">The new state. The caller must not use it again.</param>
    /// <param name="finishedCompact">The last finished compaction; -1 if there is none.</param>
    /// <param name="scheduledCompact">The last requested compaction; -1 if there is none.</param>
    public void Replace(StoreImport import, long finishedCompact, long scheduledCompact)
    {
        _writer.BeginReplacement();
        KeyIndex replaced = _state.Index;
        // If the last revisions were deletes that a compaction has dropped, history continues after the compaction.
        _state.Replace(import.Index, import.Log, Math.Max(import.Revision, Math.Max(finishedCompact, scheduledCompact)));
        _compactor.Replace(finishedCompact, scheduledCompact);
        _disk?.Jobs.BeginReplacement(import);
        _state.Publish();
        _disk?.Jobs.EndReplacement(replaced);
        _writer.EndReplacement();
    }

    /// <summary>Begins to make the published state durable. Writer thread only, with nothing unpublished and no job in progress.</summary>
    /// <param name="mark">The state's position in the raft log.</param>
    /// <param name="meta">The current state other than keys. Another thread enumerates it later.</param>
    public void BeginCheckpoint(CheckpointMark mark, IEnumerable<MetaRecord> meta)
    {
        Invariant.Check(_writer.IsBetweenBatches, "a checkpoint begins between batches");
        Disk.Jobs.BeginCheckpoint(mark, meta);
    }

    /// <summary>Takes the result of a finished disk job. Writer thread only, between batches; cheap if there is none.</summary>
    /// <returns>The result; null if no job has finished.</returns>
    public DiskOutcome? TakeDiskWork()
    {
        // Taking the result of an abandoned state would publish changes that were given up.
        return IsAbandoned ? null : _disk?.Jobs.Take();
    }

    /// <summary>
    /// Copies every file with a notable share of dead data, to free its space. <see cref="IsDefragmenting"/> is false when that is done.
    /// Writer thread only.
    /// </summary>
    public void Defragment() => Disk.Jobs.Defragment();

    /// <summary>
    /// Rewrites everything in a corrupt file, from memory and from its readable parts, as a defragmentation does; done when
    /// <see cref="IsDefragmenting"/> is false. For a file that holds no records, only requests a checkpoint. Writer thread only.
    /// </summary>
    /// <param name="file">The path.</param>
    public void RewriteFile(string file) => Disk.Jobs.RewriteFile(file);

    /// <summary>
    /// Runs the pending disk job. One thread, not the writer's; blocks on the disk. Any exception is final: the member must stop.
    /// </summary>
    /// <returns>False if there was none.</returns>
    public bool RunDiskOnce() => Disk.Worker.RunOnce();

    /// <summary>
    /// Reads and checks the next chunk on disk, and reports corruption. Runs on the thread of <see cref="RunDiskOnce"/> and blocks on the disk.
    /// </summary>
    /// <returns>Number of bytes read, at most 256 KiB or one index; zero after a complete pass, when the next one begins.</returns>
    public int ScrubOnce() => Disk.Scrubber.RunOnce();
}
