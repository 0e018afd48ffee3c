using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>A real file system in a sparse image file, which can lose everything that has not been synced.</summary>
internal sealed class LoopDisk(MountNamespace mounts, string mountPoint, FileSystemKind kind)
{
    private const long ImageBytes = 2L << 30;

    // EXT4_IOC_SHUTDOWN and XFS_IOC_GOINGDOWN are the same request. The flag tells it to flush neither data nor the journal.
    private const uint ShutdownRequest = 0x8004587d;
    private const uint NoLogFlush = 2;
    private const int ReadOnlyCloseOnExec = 0x80000;

    /// <summary>The path by which the test reaches the files.</summary>
    public string Root => mounts.FromOutside(mountPoint);

    private string Image => mountPoint + ".img";

    /// <summary>Makes and mounts an empty file system, in place of the previous one if there is one.</summary>
    public async Task FormatAsync()
    {
        if (Directory.Exists(Root))
            await UnmountAsync();

        Directory.CreateDirectory(Root);
        File.Delete(mounts.FromOutside(Image));
        using (FileStream image = File.Create(mounts.FromOutside(Image)))
            image.SetLength(ImageBytes);

        await mounts.RunAsync(kind == FileSystemKind.Xfs ? "mkfs.xfs" : "mkfs.ext4", "-q", Image);
        await MountAsync();
    }

    /// <summary>Mounts the image, which replays its journal.</summary>
    public Task MountAsync() => mounts.RunAsync("mount", "-o", kind switch
    {
        FileSystemKind.Ext4Ordered => "loop,data=ordered",
        FileSystemKind.Ext4Writeback => "loop,data=writeback",
        _ => "loop",
    }, Image, mountPoint);

    public Task UnmountAsync() => mounts.RunAsync("umount", mountPoint);

    /// <summary>Discards all unsynced changes. Every access then fails until the disk is mounted again.</summary>
    /// <exception cref="InvalidOperationException">The mount point does not hold this disk's image. Nothing was shut down.</exception>
    public void ShutDown()
    {
        int descriptor = Open(Encoding.UTF8.GetBytes(Root + '\0'), ReadOnlyCloseOnExec);
        if (descriptor < 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError());

        using var closer = new SafeFileHandle(descriptor, ownsHandle: true);
        // The ioctl shuts down whichever file system holds the descriptor, even the machine's root. Unlike a path, a descriptor cannot
        // come to mean another one after the check.
        if (ImageBehind(descriptor) != Image)
            throw new InvalidOperationException($"Refusing to shut down {mountPoint}: it is not a mount of {Image}.");

        if (Ioctl(descriptor, ShutdownRequest, NoLogFlush) != 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    [DllImport("libc", EntryPoint = "open", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Open(byte[] path, int flags);

    [DllImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Ioctl(int descriptor, nuint request, in uint argument);

    /// <summary>Returns null unless the descriptor is on a loop device that is mounted in the test's namespace.</summary>
    private string? ImageBehind(int descriptor)
    {
        const string Field = "mnt_id:";
        string mount = File.ReadLines($"/proc/self/fdinfo/{descriptor}").Single(static l => l.StartsWith(Field, StringComparison.Ordinal));
        if (mounts.DeviceOf(mount[Field.Length..].Trim()) is not { } device)
            return null;

        string backingFile = $"/sys/dev/block/{device}/loop/backing_file";
        return File.Exists(backingFile) ? File.ReadAllText(backingFile).TrimEnd('\n') : null;
    }
}
