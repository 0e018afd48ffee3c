using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Wal;

internal sealed partial class WriteAheadLog
{
    /// <summary>
    /// Opens a log for appending: reads the entries after a snapshot, cuts off a torn last write, and syncs what it returns, because a
    /// killed process may have left it only in the page cache.
    /// <para>Throws <see cref="WalException"/>, with nothing written, if the log is corrupt, locked, or has no record of the snapshot.</para>
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments.</param>
    /// <param name="from">The newest usable snapshot of <see cref="ValidSnapshots"/>, or the beginning if there is none.</param>
    /// <param name="options">Options for writing.</param>
    /// <param name="check">Checks what was read, before anything is written. Throws if the log must not be continued.</param>
    /// <param name="keepsData">Selects the entries whose data to keep; null for all.</param>
    public static WalOpenResult OpenForAppend(
        IFileSystem files, string directory, WalSnapshotMark from, WalOptions options, Action<WalReplay>? check = null, Func<Entry, bool>? keepsData = null)
    {
        List<SegmentName> names = SegmentDirectory.NamesFrom(files, directory, from.Index.Value);
        List<Segment> segments = SegmentDirectory.Open(files, directory, names, forWriting: true);
        try
        {
            RecordReader reader = new(segments);
            WalReplay walReplay = new(from, keepsData: keepsData);
            ReadOutcome end = walReplay.ReadAll(reader);
            walReplay.Finish(reader);
            check?.Invoke(walReplay);

            DeleteLeftovers(files, directory);
            WalRepair? repair = end == ReadOutcome.Torn ? CutTornWrite(files, segments[^1], reader.Offset) : null;
            MakeTailReady(segments[^1].File, reader.Offset, options);
            MakeDurable(files, directory, segments[^1].File, options);
            WriteAheadLog wal = Continue(files, directory, options, segments, reader, walReplay);
            return new WalOpenResult(wal, walReplay.Metadata, walReplay.HardState, walReplay.Entries, repair);
        }
        catch
        {
            segments.ForEach(static segment => segment.Dispose());
            throw;
        }
    }

    /// <summary>Reads a log without locking or changing it, and ignores a torn last write. For tools, also while a member is running.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments.</param>
    /// <param name="from">The snapshot or entry to start after.</param>
    /// <param name="keepsData">Selects the entries whose data to keep; null for all. Saves memory with a large log.</param>
    /// <param name="observe">Receives every entry of the segments that are read, including replaced ones and those up to the start.</param>
    public static WalContent Read(
        IFileSystem files, string directory, WalSnapshotMark from, Func<Entry, bool>? keepsData = null, Action<Entry>? observe = null)
    {
        List<SegmentName> names = SegmentDirectory.NamesFrom(files, directory, from.Index.Value);
        List<Segment> segments = SegmentDirectory.Open(files, directory, names, forWriting: false);
        try
        {
            RecordReader reader = new(segments);
            WalReplay walReplay = new(from, keepsData: keepsData, observe: observe);
            walReplay.ReadAll(reader);
            walReplay.Finish(reader);
            return new WalContent(walReplay.Metadata, walReplay.HardState, walReplay.Entries) { LastSnapshot = walReplay.LastSnapshot };
        }
        finally
        {
            segments.ForEach(static segment => segment.Dispose());
        }
    }

    /// <summary>As <see cref="Read"/>, but only up to the first corruption. For a log that is otherwise refused.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments.</param>
    /// <param name="from">The entry to start after.</param>
    /// <param name="damage">The corruption that ended the read; null if the whole log was read.</param>
    /// <param name="origin">The newest state that the log continues from, according to its own records; zero if it starts empty.</param>
    /// <returns>The entries after the given one; none if the log does not connect to it.</returns>
    public static WalContent ReadIntact(
        IFileSystem files, string directory, WalSnapshotMark from, out WalException? damage, out LogIndex origin)
    {
        damage = null;
        WalReplay walReplay = new(from);
        List<Segment> segments = [];
        try
        {
            segments = SegmentDirectory.Open(files, directory, SegmentDirectory.NamesFrom(files, directory, from.Index.Value), forWriting: false);
            RecordReader reader = new(segments);
            walReplay.ReadAll(reader);
            walReplay.Finish(reader);
        }
        catch (WalException e)
        {
            damage = e;
        }
        finally
        {
            segments.ForEach(static segment => segment.Dispose());
        }

        origin = walReplay.LastSnapshot;
        return new WalContent(walReplay.Metadata, walReplay.HardState, walReplay.IsConnected ? walReplay.Entries : []);
    }

    /// <summary>Checks that no other process is using the log at this moment.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments.</param>
    /// <exception cref="WalException">Another process is using it.</exception>
    public static void RequireUnlocked(IFileSystem files, string directory) =>
        SegmentDirectory.Open(files, directory, SegmentDirectory.Names(files, directory)[^1..], forWriting: true).ForEach(static s => s.Dispose());

    /// <summary>Keeps members from starting on the log until the returned file is disposed. Reading stays possible.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments; there must be some.</param>
    /// <returns>Null if another process is using the log.</returns>
    public static IDataFile? TryLock(IFileSystem files, string directory)
    {
        string last = SegmentDirectory.Names(files, directory)[^1].ToString();
        return files.TryOpenLocked(Path.Combine(directory, last), FileOpenMode.ReadWrite);
    }

    /// <summary>
    /// The snapshots that have a record in the log and are committed according to its last hard state, oldest first. If a snapshot's file is
    /// missing or broken, the caller should use the one before.
    /// </summary>
    public static IReadOnlyList<WalSnapshotMark> ValidSnapshots(IFileSystem files, string directory)
    {
        List<SegmentName> names = SegmentDirectory.Names(files, directory);
        if (names.Count == 0)
            throw new WalException(WalError.FileNotFound, "wal: file not found: no segment in " + directory);

        List<Segment> segments = SegmentDirectory.Open(files, directory, names, forWriting: false);
        try
        {
            WalReplay walReplay = new(WalSnapshotMark.Beginning, keepEntries: false);
            walReplay.ReadAll(new RecordReader(segments));
            return walReplay.Snapshots.FindAll(mark => mark.Index <= walReplay.HardState.Commit);
        }
        finally
        {
            segments.ForEach(static segment => segment.Dispose());
        }
    }

    /// <summary>Deletes temporary files. They belong to the process that has locked the segments, which is now this one.</summary>
    private static void DeleteLeftovers(IFileSystem files, string directory)
    {
        foreach (string name in files.List(directory))
        {
            if (name.EndsWith(WalFormat.TemporaryExtension, StringComparison.Ordinal))
                files.DeleteFile(Path.Combine(directory, name));
        }
    }

    private static WalRepair CutTornWrite(IFileSystem files, Segment segment, long offset)
    {
        string backup = segment.Path + WalFormat.BrokenExtension;
        using (IDataFile copy = files.Open(backup, FileOpenMode.CreateOrTruncate))
        {
            Copy(segment.File, copy);
            copy.FullSync();
        }

        segment.File.SetLength(offset);
        segment.File.FullSync();
        return new WalRepair(segment.Path, offset, backup);
    }

    private static void Copy(IDataFile from, IDataFile to)
    {
        byte[] buffer = new byte[SegmentPipeline.StepBytes];
        long position = 0;
        for (int read = from.ReadAt(buffer, 0); read > 0; read = from.ReadAt(buffer, position))
        {
            to.WriteAt(buffer.AsSpan(0, read), position);
            position += read;
        }
    }

    /// <summary>
    /// Clears the space after the last record, which may hold sectors of a write that was never acknowledged: half overwritten, they would
    /// look like corruption. Truncating and preallocating again is as fast for a large segment as for a small one.
    /// </summary>
    private static void MakeTailReady(IDataFile tail, long offset, WalOptions options)
    {
        if (tail.Length > offset)
            tail.SetLength(offset);

        if (offset < options.SegmentBytes)
            tail.Preallocate(options.SegmentBytes);
    }

    private static void MakeDurable(IFileSystem files, string directory, IDataFile tail, WalOptions options)
    {
        if (options.SyncMode == SyncMode.Full)
        {
            tail.FullSync();
            files.SyncDirectory(directory);
            files.SyncDirectory(ParentOf(directory));
        }
    }

    private static string ParentOf(string directory) => Path.GetDirectoryName(directory) is { Length: > 0 } parent ? parent : ".";

    private static WriteAheadLog Continue(
        IFileSystem files, string directory, WalOptions options, List<Segment> segments, RecordReader reader, WalReplay walReplay)
    {
        RecordWriter writer = new(segments[^1].File, reader.Offset, reader.Crc, options.BufferBytes);
        return new WriteAheadLog(files, directory, options, walReplay.Metadata, segments, writer)
        {
            _state = walReplay.HardState,
            _lastIndex = walReplay.LastIndex,
            _lastTerm = walReplay.LastTerm,
        };
    }
}
