using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Io.Os;

/// <summary>A file's device and inode. No other file can get them while it is open. Null stands for unknown, as on all systems but Linux.</summary>
internal readonly partial record struct FileId(ulong Device, ulong Inode)
{
    private const int WorkingDirectory = -100, EmptyPath = 0x1000, DoNotSync = 0x4000;

    // Asking for a timestamp would make the kernel update the inode at the next write, and a network file system contact its server.
    private const uint OnlyInode = 0x100;

    // Older C libraries lack the call.
    private static bool s_hasStatx = OperatingSystem.IsLinux();

    public static FileId? Of(string path) => Of(WorkingDirectory, path, DoNotSync);

    public static FileId? Of(SafeFileHandle file) => file.IsClosed ? null : Of((int)file.DangerousGetHandle(), "", DoNotSync | EmptyPath);

    private static FileId? Of(int start, string path, int flags)
    {
        try
        {
            return s_hasStatx && statx(start, path, flags, OnlyInode, out Status status) == 0 && (status.Mask & OnlyInode) != 0
                ? new FileId(status.Device, status.Inode)
                : null;
        }
        catch (EntryPointNotFoundException)
        {
            s_hasStatx = false;
            return null;
        }
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int start, string path, int flags, uint mask, out Status status);

    /// <summary>struct statx, which is the same on all architectures.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct Status
    {
        [FieldOffset(0)]
        public uint Mask;

        [FieldOffset(32)]
        public ulong Inode;

        // The major and the minor number.
        [FieldOffset(136)]
        public ulong Device;
    }
}
