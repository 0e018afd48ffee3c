using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Io.Os;

/// <summary>POSIX calls that the runtime does not offer. Each is retried on EINTR, except for fdatasync and reads from the cache: these count as failed.</summary>
internal static partial class Unix
{
    private const int EINTR = 4, EACCES = 13, EINVAL = 22, EOPNOTSUPP = 95;
    private const int OfdSetLock = 37;
    private const int SetStatusFlags = 4, Append = 0x400;
    private const int FlockExclusiveNonBlocking = 2 | 4, FlockUnlock = 8;
    private const int PriorityOfProcess = 0, LowPriority = 10;
    private const int ReadWithoutWaiting = 8, DontNeed = 4;
    private const uint StartWrites = 2;
    private const short WriteLock = 1, NoLock = 2;

    // Older C libraries lack the call. In a 32-bit process, its offset has only 32 bits.
    private static bool s_readsWithoutWaiting = OperatingSystem.IsLinux() && Environment.Is64BitProcess;

    /// <summary>Fills the buffer if the system's cache has all of it (RWF_NOWAIT). Some file systems always refuse.</summary>
    public static unsafe bool TryReadCached(SafeFileHandle file, Span<byte> buffer, long offset)
    {
        if (!s_readsWithoutWaiting)
            return false;

        try
        {
            fixed (byte* start = buffer)
                return preadv2(file, new IoVector { Start = (nint)start, Length = buffer.Length }, 1, offset, ReadWithoutWaiting) == buffer.Length;
        }
        catch (EntryPointNotFoundException)
        {
            s_readsWithoutWaiting = false;
            return false;
        }
    }

    /// <summary>Linux only.</summary>
    public static void DataSync(SafeFileHandle file, string path)
    {
        if (fdatasync(file) != 0)
            throw OsErrors.OfSync("fdatasync", path, Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError()));
    }

    public static void Prefetch(SafeFileHandle file, long offset, int length)
    {
        if (OperatingSystem.IsLinux())
            _ = readahead(file, offset, length);
    }

    /// <summary>Evicts the file's clean pages, so that reads return what the disk has.</summary>
    public static void DropCache(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
            _ = posix_fadvise(file, 0, 0, DontNeed);
    }

    /// <summary>SYNC_FILE_RANGE_WRITE alone does not consume write errors, so the next sync still reports them.</summary>
    public static void StartWriteback(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
            _ = sync_file_range(file, 0, 0, StartWrites);
    }

    public static void SyncDirectory(string path)
    {
        using SafeFileHandle directory = DiskSync.OpenExisting(path, writable: false, out int errno)
            ?? throw OsErrors.FromErrno(errno, "open directory", path);
        if (DiskSync.Sync(directory) is not 0 and int failure)
            throw OsErrors.OfSync("fsync directory", path, Marshal.GetPInvokeErrorMessage(failure));
    }

    /// <summary>Opens an existing file without the runtime's shared flock (see <see cref="LockKind.Flock"/>).</summary>
    public static SafeFileHandle OpenWithoutFlock(string path, bool writable)
    {
        if (Directory.Exists(path))
            throw new FileSystemException(FileSystemError.AccessDenied, "open", path, "is a directory");

        // The runtime resolves ".." before symbolic links, and all calls must agree on which file a path names.
        return DiskSync.OpenExisting(Path.GetFullPath(path), writable, out int errno) ?? throw OsErrors.FromErrno(errno, "open", path);
    }

    /// <summary>Reserves disk space. False if the file system cannot, which is not an error (etcd ignores it too).</summary>
    public static bool TryAllocate(SafeFileHandle file, string path, long length)
    {
        if (!OperatingSystem.IsLinux())
            return false;

        while (fallocate(file, 0, 0, length) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            if (errno is EOPNOTSUPP or EINVAL)
                return false;

            if (errno != EINTR)
                throw OsErrors.FromErrno(errno, "fallocate", path);
        }

        return true;
    }

    /// <summary>Locks the whole file without waiting, or throws <see cref="FileSystemError.InUse"/>.</summary>
    public static void Lock(SafeFileHandle file, string path, LockKind kind)
    {
        while (LockCall(file, kind, WriteLock, FlockExclusiveNonBlocking) != 0)
        {
            // POSIX allows either EACCES or EAGAIN for a conflict.
            int errno = Marshal.GetLastPInvokeError();
            if (errno != EINTR)
                throw OsErrors.FromErrno(errno == EACCES ? OsErrors.WouldBlock : errno, "lock", path);
        }
    }

    /// <summary>Releases the lock for all copies of this open file. Closing the file releases it in any case, so errors are ignored.</summary>
    public static void Unlock(SafeFileHandle file, LockKind kind) => _ = LockCall(file, kind, NoLock, FlockUnlock);

    /// <summary>
    /// Gives the calling thread a tenth of the CPU time of other threads when the CPU is contended. The runtime's own priorities
    /// have no effect on Linux, where this call affects one thread. On other systems it would affect the whole process.
    /// </summary>
    public static void LowerThreadPriority()
    {
        if (OperatingSystem.IsLinux())
            _ = setpriority(PriorityOfProcess, 0, LowPriority);
    }

    /// <summary>Makes each write go to the file's end, whatever offset it names (O_APPEND). Only Linux does that; a file that refuses stays as it is.</summary>
    public static void AlwaysAppend(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
            _ = fcntl(file, SetStatusFlags, Append);
    }

    private static int LockCall(SafeFileHandle file, LockKind kind, short type, int flockOperation)
    {
        if (kind == LockKind.Flock)
            return flock(file, flockOperation);

        FileLock wholeFile = new() { Type = type };
        return fcntl(file, OfdSetLock, ref wholeFile);
    }

    [LibraryImport("libc")]
    private static partial nint preadv2(SafeFileHandle fd, in IoVector vectors, int count, long offset, int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fdatasync(SafeFileHandle fd);

    [LibraryImport("libc")]
    private static partial int sync_file_range(SafeFileHandle fd, long offset, long length, uint flags);

    [LibraryImport("libc")]
    private static partial int posix_fadvise(SafeFileHandle fd, long offset, long length, int advice);

    [LibraryImport("libc")]
    private static partial nint readahead(SafeFileHandle fd, long offset, nint count);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fallocate(SafeFileHandle fd, int mode, long offset, long length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fcntl(SafeFileHandle fd, int command, ref FileLock argument);

    [LibraryImport("libc")]
    private static partial int fcntl(SafeFileHandle fd, int command, nint argument);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int flock(SafeFileHandle fd, int operation);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int setpriority(int which, uint who, int priority);

    /// <summary>struct iovec.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct IoVector
    {
        public nint Start;
        public nint Length;
    }

    /// <summary>struct flock of 64-bit Linux. Zero start and length mean the whole file; the pid must be 0.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct FileLock
    {
        public short Type;
        public short Whence;
        public long Start;
        public long Length;
        public int Pid;
    }
}
