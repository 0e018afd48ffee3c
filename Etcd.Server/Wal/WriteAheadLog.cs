using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Wal;

/// <summary>
/// The write-ahead log, in etcd's on-disk format (docs/internals/wal-format.md).
/// <para>Call <see cref="Append"/> any number of times, then <see cref="Sync"/> once. When that returns, everything appended before it is
/// durable. Only then may the member send anything that depends on it (raft thesis 10.2.1). Append encodes into a buffer; Sync writes the
/// buffer in one call and waits for the disk. Direct I/O would save under 10% of a sync, and not every file system supports it.</para>
/// <para>The log starts no threads, and one thread at a time may call it. That thread decides when to sync, and calls <see cref="RunOnce"/>
/// when it is idle.</para>
/// <para>Any disk error (no space, a failed write or sync) is final. The state of the disk is then unknown, so every later call throws too,
/// and the member must stop and recover from the files. Nothing that was still unacknowledged may be acknowledged.</para>
/// </summary>
internal sealed partial class WriteAheadLog : IDisposable
{
    private readonly IFileSystem _files;
    private readonly WalOptions _options;
    private readonly ReadOnlyMemory<byte> _metadata;
    private readonly List<Segment> _segments;
    private readonly RecordWriter _writer;

    // The newest segment that has its final name: the tail, except during a cut.
    private volatile Segment _named;
    private HardState _state;
    private LogIndex _lastIndex;
    private Term _lastTerm;
    private long _zeroedTo;
    private bool _couldNotPrepare;
    private bool _failed;
    private bool _disposed;
    private long _releaseTo;

    private WriteAheadLog(IFileSystem files, string directory, WalOptions options, ReadOnlyMemory<byte> metadata, List<Segment> segments, RecordWriter writer)
    {
        _files = files;
        Directory = directory;
        _options = options;
        _metadata = metadata;
        _segments = segments;
        _named = segments[^1];
        _writer = writer;
        Pipeline = new SegmentPipeline(files, directory, options);
    }

    public string Directory { get; }

    /// <summary>Prepares the next segment. Driven by <see cref="RunOnce"/> or by another thread.</summary>
    public SegmentPipeline Pipeline { get; }

    /// <summary>The index of the last appended entry or snapshot, durable or not.</summary>
    public LogIndex LastIndex => _lastIndex;

    /// <summary>Number of bytes written to files since the log was opened.</summary>
    public long BytesWritten => _writer.BytesWritten;

    /// <summary>The path of the last segment if a restart would not find that file there; usually null. Any thread.</summary>
    public string? MissingFile => _named is var tail && tail.File.IsAt(tail.Path) ? null : tail.Path;

    private Segment Tail => _segments[^1];

    private bool ReallySyncs => _options.SyncMode == SyncMode.Full;

    /// <summary>
    /// Appends entries, then the hard state. An entry with an existing index replaces that entry and all after it. Returns whether the
    /// caller must <see cref="Sync"/> before it acts on any of this: true with entries, or with a new term or vote. A commit index alone can
    /// wait, because the member learns it again.
    /// </summary>
    /// <param name="state">The new hard state; null if unchanged.</param>
    /// <param name="entries">Consecutive entries. The first must not leave a gap after the log's last entry.</param>
    public bool Append(HardState? state, ReadOnlySpan<Entry> entries)
    {
        ThrowIfUnusable();
        CheckFollows(entries);
        bool mustSync = !entries.IsEmpty || (state is { } next && (next.Term != _state.Term || next.Vote != _state.Vote));
        try
        {
            foreach (ref readonly Entry entry in entries)
                _writer.WriteEntry(entry);

            if (state is { IsEmpty: false } changed)
            {
                _writer.WriteState(changed);
                _state = changed;
            }
        }
        catch
        {
            _failed = true;
            throw;
        }

        if (!entries.IsEmpty)
        {
            _lastIndex = entries[^1].Index;
            _lastTerm = entries[^1].Term;
        }

        return mustSync;
    }

    /// <summary>
    /// Writes everything appended so far and makes it durable. Begins the next segment if this one is full. With <see cref="SyncMode.None"/>
    /// it only writes.
    /// </summary>
    public WalSyncResult Sync()
    {
        ThrowIfUnusable();
        try
        {
            Flush();
            // A cut would fail in a deleted directory, and corrupt a copy that has taken its place.
            bool full = _writer.Offset >= _options.SegmentBytes && MissingFile is null;
            if (full)
                Cut();

            return new WalSyncResult(_lastIndex, _lastTerm, _state, full);
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>
    /// Records durably that a snapshot exists. The snapshot itself must already be durable, because from then on the log may begin after it.
    /// </summary>
    public WalSyncResult SaveSnapshotMarker(WalSnapshotMark mark)
    {
        ThrowIfUnusable();
        Invariant.Check(mark.ConfState is not null || mark.Index == LogIndex.Zero, "a snapshot record says who the members were");
        try
        {
            _writer.WriteBytes(RecordType.Snapshot, SnapshotMarkCodec.Write(mark));
        }
        catch
        {
            _failed = true;
            throw;
        }

        if (_lastIndex < mark.Index)
        {
            _lastIndex = mark.Index;
            _lastTerm = mark.Term;
        }

        return Sync();
    }

    /// <summary>
    /// Does one small step of preparation: fills the rest of this segment, then the next one, with zeros
    /// (<see cref="SegmentPipeline"/> explains why). Returns whether there is more to do. It zeroes only as far ahead as the log
    /// has written since it was opened, so a mostly idle member does not fill two segments at each start.
    /// </summary>
    public bool RunOnce()
    {
        ThrowIfUnusable();
        _zeroedTo = Math.Max(_zeroedTo, _writer.Offset);
        long wanted = _writer.Offset + BytesWritten + (SegmentPipeline.StepBytes / 2);
        if (_zeroedTo >= Math.Min(wanted, _options.SegmentBytes))
            return PrepareNextSegment(wanted - _options.SegmentBytes);

        try
        {
            _zeroedTo = SegmentPipeline.ZeroStep(Tail.File, _zeroedTo, _options);
            return true;
        }
        catch
        {
            _failed = true;
            throw;
        }
    }

    /// <summary>
    /// Unlocks the segments that hold only entries before <paramref name="index"/>, so that <see cref="WalPurge"/> can delete them. The
    /// segment with that index and all later ones stay locked.
    /// </summary>
    public void ReleaseLockTo(LogIndex index)
    {
        ThrowIfUnusable();
        int atOrBehind = _segments.FindIndex(segment => segment.Name.Index >= index.Value);
        int keepFrom = atOrBehind < 0 ? _segments.Count - 1 : atOrBehind - 1;
        for (int i = 0; i < keepFrom; i++)
            _segments[i].Dispose();

        _segments.RemoveRange(0, Math.Max(keepFrom, 0));
    }

    /// <summary>Does the same as <see cref="ReleaseLockTo"/> when the next segment begins. Any thread.</summary>
    /// <param name="index">The first index still needed; never below an earlier call's.</param>
    public void ReleaseAtCut(LogIndex index) => Volatile.Write(ref _releaseTo, (long)index.Value);

    /// <summary>Makes a commit index durable, unless the log already has it.</summary>
    /// <param name="commit">An entry that is committed, and durable in this log.</param>
    public void SaveCommit(LogIndex commit)
    {
        if (commit <= _state.Commit)
            return;

        Append(_state with { Commit = commit }, []);
        Sync();
    }

    /// <summary>Writes and syncs everything appended, then closes the log.</summary>
    public void Close()
    {
        try
        {
            Sync();
        }
        finally
        {
            Dispose();
        }
    }

    /// <summary>Closes and unlocks the files. Entries that were not synced are lost.</summary>
    public void Dispose()
    {
        if (_disposed)
            return;

        _disposed = true;
        Pipeline.Dispose();
        _segments.ForEach(static segment => segment.Dispose());
    }

    private void Flush()
    {
        if (_options.Metrics is not { } metrics)
        {
            _writer.Flush();
            DataSync();
            return;
        }

        long began = metrics.Now;
        _writer.Flush();
        long written = metrics.Wrote(began, _writer.BytesWritten);
        DataSync();
        if (ReallySyncs)
            metrics.Synced(written);
    }

    private void DataSync()
    {
        if (ReallySyncs)
            Tail.File.DataSync();
    }

    /// <summary>
    /// Completes the next segment on disk, including its head, before renaming it, and makes the new name durable before appending to it.
    /// After a crash, the last named segment therefore always has a complete head.
    /// </summary>
    private void Cut()
    {
        SegmentPipeline.Prepared next = Pipeline.Take();
        SegmentName name = new(Tail.Name.Sequence + 1, _lastIndex.Value + 1);
        string path = Path.Combine(Directory, name.ToString());
        _segments.Add(new Segment(next.File, name, path));
        _writer.Continue(next.File);
        WriteHead();
        if (ReallySyncs)
            next.File.FullSync();

        _files.Rename(next.Path, path);
        _named = Tail;
        if (ReallySyncs)
            _files.SyncDirectory(Directory);

        _zeroedTo = next.ZeroedTo;
        _couldNotPrepare = false;
        if (Volatile.Read(ref _releaseTo) is > 0 and var index)
            ReleaseLockTo(new LogIndex((ulong)index));
    }

    /// <summary>An error here, usually a full disk, affects only the next segment: the log continues in this one, and the cut tries again.</summary>
    private bool PrepareNextSegment(long zeroedBytes)
    {
        if (_couldNotPrepare)
            return false;

        try
        {
            return Pipeline.RunOnce(zeroedBytes);
        }
        catch (FileSystemException)
        {
            _couldNotPrepare = true;
            return false;
        }
    }

    private void WriteHead()
    {
        _writer.WriteCrc();
        _writer.WriteBytes(RecordType.Metadata, _metadata.Span);
        if (!_state.IsEmpty)
            _writer.WriteState(_state);

        _writer.Flush();
    }

    private void CheckFollows(ReadOnlySpan<Entry> entries)
    {
        if (entries.IsEmpty)
            return;

        Invariant.Check(entries[0].Index <= _lastIndex.Next, "appended entries leave no gap");
        Invariant.Check(entries[0].Index > _state.Commit || entries[0].Index > _lastIndex, "what is committed is not replaced");
        Invariant.Check(entries[^1].Index.Value - entries[0].Index.Value == (ulong)entries.Length - 1, "appended entries are consecutive");
    }

    private void ThrowIfUnusable()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (_failed)
            throw new InvalidOperationException("the write-ahead log failed before; the member must restart and recover from it");
    }
}
