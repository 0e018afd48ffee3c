using System.Runtime.InteropServices;
using System.Text;

namespace Etcd.Ctl;

/// <summary>
/// Distinguishes regular files from special ones, which .NET cannot. Opening them is no test: a pipe blocks, and some devices have
/// side effects.
/// </summary>
internal static class FileKind
{
    private const int CurrentFolder = -100;
    private const uint WantsType = 1;
    private const int TypeMask = 0xF000, Plain = 0x8000;

    /// <summary>
    /// Whether the path is a device, a pipe, a socket or a directory, or a link to one. On Windows, it uses only what .NET reports.
    /// </summary>
    public static bool IsSpecial(string path)
    {
        byte[] name = Encoding.UTF8.GetBytes(path + '\0');
        FileStatus found;
        if (OperatingSystem.IsLinux())
            return StatX(CurrentFolder, name, 0, WantsType, out found) == 0 && (found.Mode & TypeMask) != Plain;

        if (!OperatingSystem.IsMacOS())
            return File.Exists(path) && (File.GetAttributes(path) & FileAttributes.Device) != 0;

        int result = RuntimeInformation.ProcessArchitecture == Architecture.X64 ? StatIntelMac(name, out found) : StatMac(name, out found);
        return result == 0 && (found.MacMode & TypeMask) != Plain;
    }

    [DllImport("libc", EntryPoint = "stat")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int StatMac(byte[] path, out FileStatus found);

    // On Intel, plain "stat" has an older layout with 32-bit inode numbers.
    [DllImport("libc", EntryPoint = "stat$INODE64")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int StatIntelMac(byte[] path, out FileStatus found);

    [DllImport("libc", EntryPoint = "statx")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int StatX(int folder, byte[] path, int flags, uint wanted, out FileStatus found);

    /// <summary>Linux's struct statx or macOS's struct stat, each the same on every architecture.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 256)]
    private struct FileStatus
    {
        [FieldOffset(4)]
        public ushort MacMode;

        [FieldOffset(28)]
        public ushort Mode;
    }
}
