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
    private const int EINTR = 4, EACCES = 13, EINVAL = 22, ENOTTY = 25, ENotSupportedMac = 45, ENotSupportedLinux = 95;
    private const int FullSyncMac = 51;
    private const int ReadOnlyCloseOnExecLinux = 0x80000, ReadOnlyCloseOnExecMac = 0x1000000;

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
    /// Makes the name of a new or renamed file durable. Does nothing where directories cannot be synced: on Windows, on some network
    /// file systems, and without read permission.
    /// </summary>
    public static void SyncParentDirectory(string file)
    {
        if (OperatingSystem.IsWindows())
            return;

        using SafeFileHandle? directory = OpenDirectory(Path.GetDirectoryName(Path.GetFullPath(file))!, out int errno);
        if (directory is not null)
            errno = Sync(directory);

        if (errno is not (0 or EACCES or EINVAL) && errno != (OperatingSystem.IsLinux() ? ENotSupportedLinux : ENotSupportedMac))
            throw Failure(errno);
    }

    /// <summary>Opens a directory on Unix, which the runtime refuses to do. Returns null if that fails.</summary>
    public static SafeFileHandle? OpenDirectory(string path, out int errno)
    {
        byte[] name = Encoding.UTF8.GetBytes(path + '\0');
        int descriptor;
        do
        {
            descriptor = Open(name, OperatingSystem.IsLinux() ? ReadOnlyCloseOnExecLinux : ReadOnlyCloseOnExecMac);
            errno = ErrnoOf(descriptor);
        }
        while (errno == EINTR);

        return errno == 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : null;
    }

    private static int Sync(SafeFileHandle file)
    {
        int errno = SyncOnce(file);
        while (errno == EINTR)
            errno = SyncOnce(file);

        return errno;
    }

    private static int SyncOnce(SafeFileHandle file)
    {
        // On macOS, only F_FULLFSYNC flushes the drive's cache, but not every file system supports it.
        if (OperatingSystem.IsMacOS() && ErrnoOf(Fcntl(file, FullSyncMac)) is not (EINVAL or ENOTTY or ENotSupportedMac) and int errno)
            return errno;

        return ErrnoOf(Fsync(file));
    }

    private static int ErrnoOf(int result) => result < 0 ? Marshal.GetLastPInvokeError() : 0;

    private static IOException Failure(int errno) => new(Marshal.GetPInvokeErrorMessage(errno), errno);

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
