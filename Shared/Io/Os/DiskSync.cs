using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Io.Os;

/// <summary>
/// Makes files and directories durable, and throws an <see cref="IOException"/> if that fails. On Unix, the runtime's
/// <c>FileStream.Flush(true)</c> and <c>RandomAccess.FlushToDisk</c> return normally even if fsync reports EIO.
/// etcdctl and Etcd.Configuration compile this file too, so it uses nothing else of the server, and no unsafe code.
/// </summary>
internal static class DiskSync
{
    private const int EINTR = 4, EACCES = 13, EINVAL = 22, ENOTTY = 25, ENotSupportedMac = 45, ENotSupportedLinux = 95, EOpNotSupportedMac = 102;
    private const int FullSyncMac = 51;
    private const int ReadWrite = 2, CloseOnExecLinux = 0x80000, CloseOnExecMac = 0x1000000;
    private const int InvalidFunction = 1, AccessDenied = 5, SharingViolation = 32, NotSupported = 50, InvalidParameter = 87;

    // FILE_FLAG_BACKUP_SEMANTICS, without which Windows opens no directory.
    private const FileOptions BackupSemantics = (FileOptions)0x02000000;

    /// <summary>Writes a stream's buffer and syncs its file.</summary>
    public static void SyncFile(FileStream file)
    {
        file.Flush();
        SyncFile(file.SafeFileHandle);
    }

    public static void SyncFile(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
        {
#pragma warning disable RS0030 // On Windows, the runtime does report errors.
            RandomAccess.FlushToDisk(file);
#pragma warning restore RS0030
        }
        else if (Sync(file) is not 0 and int errno)
        {
            throw Failure(errno);
        }
    }

    /// <summary>
    /// Makes the name of a new or renamed file durable. Does nothing where directories cannot be synced: on some network
    /// file systems, and without permission.
    /// </summary>
    public static void SyncParentDirectory(string file)
    {
        string path = Path.GetDirectoryName(Path.GetFullPath(file))!;
        if (OperatingSystem.IsWindows())
        {
            SyncWindowsDirectory(path);
            return;
        }

        using SafeFileHandle? directory = OpenExisting(path, writable: false, out int errno);
        if (directory is not null)
            errno = Sync(directory);

        if (errno is not (0 or EACCES or EINVAL) && errno != (OperatingSystem.IsLinux() ? ENotSupportedLinux : ENotSupportedMac))
            throw Failure(errno);
    }

    /// <summary>NTFS journals a change of names, but writes the journal lazily unless it is flushed.</summary>
    public static void SyncWindowsDirectory(string path)
    {
        try
        {
            using SafeFileHandle directory = File.OpenHandle(
                path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, BackupSemantics);
            SyncFile(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException
            && (e.HResult & 0xffff) is InvalidFunction or AccessDenied or SharingViolation or NotSupported or InvalidParameter)
        {
            // Network shares may not support it, and users may create directories in C:\ but not open it for writing.
        }
    }

    /// <summary>
    /// Calls open(2), which unlike the runtime accepts directories and takes no lock. Returns null if that fails. It cannot create files:
    /// the mode is a variadic argument, which P/Invoke passes incorrectly on Apple silicon.
    /// </summary>
    public static SafeFileHandle? OpenExisting(string path, bool writable, out int errno)
    {
        byte[] name = Encoding.UTF8.GetBytes(path + '\0');
        int descriptor;
        do
        {
            descriptor = Open(name, (writable ? ReadWrite : 0) | (OperatingSystem.IsLinux() ? CloseOnExecLinux : CloseOnExecMac));
            errno = ErrnoOf(descriptor);
        }
        while (errno == EINTR);

        return errno == 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : null;
    }

    /// <summary>Syncs a file or directory on Unix. Returns the errno, or zero.</summary>
    public static int Sync(SafeFileHandle file)
    {
        int errno = SyncOnce(file);
        while (errno == EINTR)
            errno = SyncOnce(file);

        return errno;
    }

    private static int SyncOnce(SafeFileHandle file)
    {
        // On macOS, only F_FULLFSYNC flushes the drive's cache, but not every file system supports it.
        if (OperatingSystem.IsMacOS()
            && ErrnoOf(Fcntl(file, FullSyncMac)) is not (EINVAL or ENOTTY or ENotSupportedMac or EOpNotSupportedMac) and int errno)
        {
            return errno;
        }

        return ErrnoOf(Fsync(file));
    }

    private static int ErrnoOf(int result) => result < 0 ? Marshal.GetLastPInvokeError() : 0;

    public static IOException Failure(int errno) => new(Marshal.GetPInvokeErrorMessage(errno), errno);

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "fsync", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Fsync(SafeFileHandle file);

    [DllImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Fcntl(SafeFileHandle file, int command);
}
