namespace Etcd.Server.Io.Os;

/// <summary>Maps errors of the runtime and of system calls to <see cref="FileSystemException"/>.</summary>
internal static class OsErrors
{
    // These errno values are the same on Linux and macOS; the two below differ.
    private const int EPERM = 1, ENOENT = 2, EACCES = 13, EEXIST = 17, ENOTDIR = 20, ENOSPC = 28, EROFS = 30;
    private const int ENotEmptyLinux = 39, EDQuotLinux = 122, ENotEmptyMac = 66, EDQuotMac = 69;

    // The Win32 codes in HRESULTs 0x8007xxxx.
    private const int SharingViolation = 32, LockViolation = 33, HandleDiskFull = 39, DiskFull = 112, DiskQuotaExceeded = 1295;

    /// <summary>EWOULDBLOCK, which is also EAGAIN.</summary>
    public static int WouldBlock => OperatingSystem.IsLinux() ? 11 : 35;

    public static void Run(string operation, string path, Action<string> action)
    {
        try
        {
            action(path);
        }
        catch (Exception e) when (Translate(e, operation, path) is { } translated)
        {
            throw translated;
        }
    }

    /// <summary>The exception to throw instead, or null to keep this one.</summary>
    public static FileSystemException? Translate(Exception e, string operation, string path)
    {
        FileSystemError? error = e switch
        {
            FileSystemException => null,
            FileNotFoundException or DirectoryNotFoundException => FileSystemError.NotFound,
            UnauthorizedAccessException => FileSystemError.AccessDenied,
            IOException io => OperatingSystem.IsWindows() ? OfWin32(io.HResult & 0xffff) : OfErrno(io.HResult),
            _ => null,
        };
        return error is { } kind ? new FileSystemException(kind, operation, path, e.Message, e) : null;
    }

    public static FileSystemException FromErrno(int errno, string operation, string path)
    {
        IOException failure = DiskSync.Failure(errno);
        return new FileSystemException(OfErrno(errno), operation, path, failure.Message, failure);
    }

    /// <summary>Runs a sync; see <see cref="OfSync"/>.</summary>
    public static void RunSync(string path, Action sync)
    {
        try
        {
            sync();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw OfSync("fsync", path, e.Message, e);
        }
    }

    /// <summary>
    /// Creates the exception for a failed sync. It is always a device failure, whatever the system calls it: the state of the disk is
    /// unknown, so the member cannot just wait for space.
    /// </summary>
    public static FileSystemException OfSync(string operation, string path, string detail, Exception? inner = null) =>
        new(FileSystemError.Device, operation, path, detail, inner);

    private static FileSystemError OfErrno(int errno) => errno switch
    {
        ENOENT or ENOTDIR => FileSystemError.NotFound,
        EPERM or EACCES or EROFS => FileSystemError.AccessDenied,
        EEXIST => FileSystemError.AlreadyExists,
        _ when errno == WouldBlock => FileSystemError.InUse,
        ENOSPC => FileSystemError.NoSpace,
        ENotEmptyLinux or EDQuotLinux when !OperatingSystem.IsMacOS() =>
            errno == ENotEmptyLinux ? FileSystemError.NotEmpty : FileSystemError.NoSpace,
        ENotEmptyMac or EDQuotMac when OperatingSystem.IsMacOS() =>
            errno == ENotEmptyMac ? FileSystemError.NotEmpty : FileSystemError.NoSpace,
        _ => FileSystemError.Device,
    };

    private static FileSystemError OfWin32(int code) => code switch
    {
        HandleDiskFull or DiskFull or DiskQuotaExceeded => FileSystemError.NoSpace,
        SharingViolation or LockViolation => FileSystemError.InUse,
        80 or 183 => FileSystemError.AlreadyExists,
        145 => FileSystemError.NotEmpty,
        _ => FileSystemError.Device,
    };
}
