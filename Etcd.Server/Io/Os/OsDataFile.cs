using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Io.Os;

/// <summary>A file of the operating system, read and written at given positions (pread, pwrite).</summary>
internal sealed class OsDataFile : IDataFile
{
    // The stream exists only because the runtime needs it to create a file with a mode. All I/O uses its handle.
    private readonly FileStream _stream;
    private readonly SafeFileHandle _handle;
    private SyncGuard _guard;
    private bool _locked;

    private OsDataFile(FileStream stream, string path)
    {
        _stream = stream;
        _handle = stream.SafeFileHandle;
        Path = path;
    }

    public string Path { get; }

    public long Length => RandomAccess.GetLength(_handle);

    public bool IsPoisoned => _guard.IsPoisoned;

    public static OsDataFile Open(string path, FileOpenMode mode)
    {
        try
        {
            return new OsDataFile(new FileStream(path, OptionsFor(mode)), path);
        }
        catch (Exception e) when (OsErrors.Translate(e, "open", path) is { } translated)
        {
            throw translated;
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

    public void DataSync()
    {
        _guard.Check("fdatasync", Path);
        try
        {
            if (OperatingSystem.IsLinux())
                Unix.DataSync(_handle, Path);
            else
                OsErrors.RunSync(Path, () => DiskSync.SyncFile(_handle));
        }
        catch (FileSystemException)
        {
            _guard.Poison();
            throw;
        }
    }

    public void FullSync()
    {
        _guard.Check("fsync", Path);
        try
        {
            OsErrors.RunSync(Path, () => DiskSync.SyncFile(_handle));
        }
        catch (FileSystemException)
        {
            _guard.Poison();
            throw;
        }
    }

    public bool TryLock() =>
        _locked |= OperatingSystem.IsWindows() ? Windows.TryLock(_handle, Path) : Unix.TryLock(_handle, Path);

    /// <summary>
    /// Unlocks before it closes. A process that this one is just starting holds copies of all open files until it runs its program, and closing
    /// the file here would leave it locked until then. Windows, too, may release the lock of a closed file late.
    /// </summary>
    public void Dispose()
    {
        if (_locked)
        {
            _locked = false;
            if (OperatingSystem.IsWindows())
                Windows.Unlock(_handle);
            else
                Unix.Unlock(_handle);
        }

        _stream.Dispose();
    }

    private static FileStreamOptions OptionsFor(FileOpenMode mode)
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
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows() && options.Mode != FileMode.Open)
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;

        return options;
    }
}
