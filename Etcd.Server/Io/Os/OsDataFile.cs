using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Io.Os;

/// <summary>A file of the operating system, read and written at given positions (pread, pwrite).</summary>
internal sealed class OsDataFile : IDataFile
{
    // The stream exists only because the runtime needs it to create a file with a mode. All I/O uses its handle.
    private readonly FileStream? _stream;
    private readonly SafeFileHandle _handle;
    private SyncGuard _guard;
    private LockKind? _unixLock;

    // Null unless the file's handle and its path gave the same ID when it was locked. Some file systems report synthetic IDs.
    private FileId? _id;

    private OsDataFile(SafeFileHandle handle, string path, FileStream? stream = null)
    {
        _stream = stream;
        _handle = handle;
        Path = path;
    }

    public string Path { get; }

    public long Length => RandomAccess.GetLength(_handle);

    public bool IsPoisoned => _guard.IsPoisoned;

    public static OsDataFile Open(string path, FileOpenMode mode, LockKind locks) =>
        locks == LockKind.Flock && mode is (FileOpenMode.Read or FileOpenMode.ReadWrite)
            ? new OsDataFile(Unix.OpenWithoutFlock(path, writable: mode == FileOpenMode.ReadWrite), path)
            : OpenShared(path, mode, FileShare.ReadWrite);

    /// <inheritdoc cref="IFileSystem.TryOpenLocked"/>
    public static OsDataFile? TryOpenLocked(string path, FileOpenMode mode, LockKind locks)
    {
        OsDataFile? file = null;
        try
        {
            if (locks == LockKind.ShareMode)
                return OpenShared(path, mode, FileShare.Read);

            file = Open(path, mode, locks);
            Unix.Lock(file._handle, path, locks);
            file._unixLock = locks;
            file._id = FileId.Of(file._handle) is { } id && id == FileId.Of(System.IO.Path.GetFullPath(path)) ? id : null;
            return file;
        }
        catch (FileSystemException e)
        {
            file?.Dispose();
            if (e.Error != FileSystemError.InUse)
                throw;

            return null;
        }
    }

    public bool IsAt(string path)
    {
        if (_id is not null && _id == FileId.Of(path))
            return true;

        try
        {
            // Resolve the path as the runtime does. The attributes are -1 for a missing file, and throw for any other error.
            var there = new FileInfo(path);
            if ((int)there.Attributes == -1)
                return false;

            return _id is null || FileId.Of(there.FullName) is not { } found || FileId.Of(_handle) is not { } own || found == own;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A relative path is not found once the working directory is deleted.
            return e is not FileNotFoundException;
        }
    }

    public int ReadAt(Span<byte> buffer, long offset)
    {
        int got = 0;
        try
        {
            while (got < buffer.Length)
            {
                int read = RandomAccess.Read(_handle, buffer[got..], offset + got);
                if (read == 0)
                    break;

                got += read;
            }
        }
        catch (Exception e) when (OsErrors.Translate(e, "read", Path) is { } translated)
        {
            throw translated;
        }

        return got;
    }

    public bool TryReadCached(Span<byte> buffer, long offset) => Unix.TryReadCached(_handle, buffer, offset);

    public void WriteAt(ReadOnlySpan<byte> data, long offset)
    {
        _guard.Check("write", Path);
        try
        {
            RandomAccess.Write(_handle, data, offset);
        }
        catch (Exception e) when (OsErrors.Translate(e, "write", Path) is { } translated)
        {
            throw translated;
        }
    }

    public void WriteAt(IReadOnlyList<ReadOnlyMemory<byte>> data, long offset)
    {
        _guard.Check("write", Path);
        try
        {
            RandomAccess.Write(_handle, data, offset);
        }
        catch (Exception e) when (OsErrors.Translate(e, "write", Path) is { } translated)
        {
            throw translated;
        }
    }

    public void SetLength(long length)
    {
        _guard.Check("truncate", Path);
        try
        {
            RandomAccess.SetLength(_handle, length);
        }
        catch (Exception e) when (OsErrors.Translate(e, "truncate", Path) is { } translated)
        {
            throw translated;
        }
    }

    public void Preallocate(long length)
    {
        _guard.Check("preallocate", Path);
        if (length == 0 || (!OperatingSystem.IsWindows() && Unix.TryAllocate(_handle, Path, length)))
            return;

        if (Length < length)
            SetLength(length);
    }

    public void Prefetch(long offset, int length) => Unix.Prefetch(_handle, offset, length);

    public void StartWriteback() => Unix.StartWriteback(_handle);

    public void DataSync() => Sync(isDataOnly: true);

    public void FullSync() => Sync(isDataOnly: false);

    /// <summary>
    /// Unlocks before it closes. A process that this one is just starting holds copies of all open files until it runs its program, and closing
    /// the file here would leave it locked until then.
    /// </summary>
    public void Dispose()
    {
        if (_unixLock is { } kind)
        {
            _unixLock = null;
            Unix.Unlock(_handle, kind);
        }

        _stream?.Dispose();
        _handle.Dispose();
    }

    private void Sync(bool isDataOnly)
    {
        _guard.Check(isDataOnly ? "fdatasync" : "fsync", Path);
        try
        {
            if (isDataOnly && OperatingSystem.IsLinux())
                Unix.DataSync(_handle, Path);
            else
                OsErrors.RunSync(Path, () => DiskSync.SyncFile(_handle));
        }
        catch (FileSystemException)
        {
            _guard.Poison();
            // Linux keeps the pages that it could not write, marked clean. A restart would read them, and append to the WAL after a hole.
            // The store's files are not locked, and keep those pages for their readers: no checkpoint refers to them.
            if (_unixLock is not null)
                Unix.DropCache(_handle);
            throw;
        }
    }

    private static OsDataFile OpenShared(string path, FileOpenMode mode, FileShare share)
    {
        try
        {
            var stream = new FileStream(path, OptionsFor(mode, share));
            return new OsDataFile(stream.SafeFileHandle, path, stream);
        }
        catch (Exception e) when (OsErrors.Translate(e, "open", path) is { } translated)
        {
            throw translated;
        }
    }

    private static FileStreamOptions OptionsFor(FileOpenMode mode, FileShare share)
    {
        FileStreamOptions options = new()
        {
            Mode = mode switch
            {
                FileOpenMode.CreateNew => FileMode.CreateNew,
                FileOpenMode.CreateOrTruncate => FileMode.Create,
                _ => FileMode.Open,
            },
            Access = mode == FileOpenMode.Read ? FileAccess.Read : FileAccess.ReadWrite,
            Share = share | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows() && options.Mode != FileMode.Open)
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

        return options;
    }
}
