using Etcd.Server.Io;

namespace Etcd.Server.Wal;

internal sealed partial class WriteAheadLog
{
    /// <summary>Whether a directory holds a log.</summary>
    public static bool Exists(IFileSystem files, string directory) =>
        files.DirectoryExists(directory)
        && files.List(directory).Any(static name => name.EndsWith(WalFormat.SegmentExtension, StringComparison.Ordinal));

    /// <summary>
    /// Creates a log with one empty segment, atomically: the segment is written as <c>NAME.wal.tmp</c> and renamed when complete. Replaces a
    /// temporary file that a crash left behind. The directory may exist and contain other files: a volume mounted for the log has a
    /// <c>lost+found</c>, and the log must delete neither that nor the directory.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory for the segments. Created if needed, with its parents.</param>
    /// <param name="metadata">etcdserverpb.Metadata of this member; repeated in every segment.</param>
    /// <param name="options">Options for writing.</param>
    public static WriteAheadLog Create(IFileSystem files, string directory, ReadOnlyMemory<byte> metadata, WalOptions options)
    {
        RequireNone(files, directory);
        files.CreateDirectoryDurably(directory);
        SegmentName name = new(0, 0);
        string path = Path.Combine(directory, name.ToString());
        string temporary = path + WalFormat.TemporaryExtension;
        Segment first = MakeFirst(files, temporary, name, path, options);
        RecordWriter writer = new(first.File, 0, 0, options.BufferBytes);
        WriteAheadLog wal = new(files, directory, options, metadata, [first], writer);
        try
        {
            wal.WriteHead();
            writer.WriteBytes(RecordType.Snapshot, SnapshotMarkCodec.Write(WalSnapshotMark.Beginning));
            writer.Flush();
            first.File.FullSync();
            files.Rename(temporary, path);
            files.SyncDirectory(directory);
            return wal;
        }
        catch
        {
            wal.Dispose();
            throw;
        }
    }

    private static void RequireNone(IFileSystem files, string directory)
    {
        if (Exists(files, directory))
            throw new WalException(WalError.AlreadyExists, "wal: a log already exists in " + directory);
    }

    private static Segment MakeFirst(IFileSystem files, string temporary, SegmentName name, string path, WalOptions options)
    {
        IDataFile file = files.TryLockOrCreate(temporary)
            ?? throw new WalException(WalError.Locked, "fileutil: file already locked: " + temporary);
        try
        {
            // Another process may have created the log since the first check; the rename would replace its segment.
            RequireNone(files, Path.GetDirectoryName(path)!);
            if (file.Length > 0)
                file.SetLength(0);

            file.Preallocate(options.SegmentBytes);
            return new Segment(file, name, path);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }
}
