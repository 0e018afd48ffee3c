using System.Globalization;
using System.Runtime.InteropServices;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;
using Etcd.Server.Snapshots;
using Etcd.TestKit.Disk;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Tests.Io;

public sealed class OsFileSystemTests : OsFileSystemContract
{
    private protected override IFileSystem Files => OsFileSystem.Instance;
}

/// <summary>Runs macOS's locking code. Linux has the same flock, and .NET uses it in the same way.</summary>
public sealed class FlockFileSystemTests : OsFileSystemContract
{
    private protected override IFileSystem Files { get; } = OperatingSystem.IsWindows() ? OsFileSystem.Instance : new OsFileSystem(LockKind.Flock);

    /// <summary>On macOS they take an exclusive flock, as FileShare.None does. On Windows they share everything.</summary>
    [Fact]
    public void A_lock_excludes_etcd_and_earlier_releases_and_is_excluded_by_them()
    {
        FileShare share = OperatingSystem.IsWindows() ? FileShare.ReadWrite | FileShare.Delete : FileShare.None;
        using (Files.OpenLocked(At("a"), FileOpenMode.CreateNew))
            Assert.Throws<IOException>(() => File.Open(At("a"), FileMode.Open, FileAccess.ReadWrite, share));

        using (File.Open(At("a"), FileMode.Open, FileAccess.ReadWrite, share))
            Assert.Null(Files.TryOpenLocked(At("a"), FileOpenMode.ReadWrite));
    }

    /// <summary>etcdctl restore --archive reads the snapshot before it disposes of the writer.</summary>
    [Fact]
    public void A_database_is_unlocked_as_soon_as_it_is_complete()
    {
        using var database = DatabaseFile.Begin(Files, At("db"), replaces: false);
        database.Write([new byte[] { 1 }], withHash: false);
        Assert.Equal([1], File.ReadAllBytes(At("db")));
    }
}

public abstract partial class OsFileSystemContract : FileSystemContract, IDisposable
{
    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("io-");

    protected override string Root => _root.FullName;

    public void Dispose()
    {
        _root.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void Files_and_directories_are_private_to_their_owner()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "POSIX modes");
        Create("a", 1);
        Files.CreateDirectory(At("d"));
        Assert.Equal("600", Mode(At("a")));
        Assert.Equal("700", Mode(At("d")));
    }

    [Fact]
    public void A_locked_file_is_not_at_its_path_once_it_is_renamed_or_deleted()
    {
        using IDataFile file = Files.OpenLocked(At("a"), FileOpenMode.CreateNew);
        Files.Rename(At("a"), At("b"));
        Assert.Equal((false, true), (file.IsAt(At("a")), file.IsAt(At("b"))));

        Files.DeleteFile(At("b"));
        Assert.Equal((false, false), (file.IsAt(At("b")), file.IsAt(At("missing/b"))));
    }

    [Fact]
    public void A_locked_file_is_told_from_its_copy_but_not_from_its_other_paths()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux compares inodes");
        Directory.CreateDirectory(At("deep/real"));
        Directory.CreateSymbolicLink(At("link"), At("deep/real"));
        using IDataFile file = Files.OpenLocked(At("link/a"), FileOpenMode.CreateNew);
        Create("copy", 0);
        // The kernel follows the link before "..", and finds this one. The runtime does not.
        Directory.CreateDirectory(At("deep/link"));
        Create("deep/link/a", 0);

        Assert.False(file.IsAt(At("copy")));
        Assert.All([At("link/a"), At("deep/real/a"), At("link/../link/a"), Path.GetRelativePath(".", At("link/a"))], path => Assert.True(file.IsAt(path)));
    }

    [Fact]
    public void A_failed_lookup_does_not_prove_that_a_locked_file_is_gone()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs ELOOP");
        using IDataFile file = Files.OpenLocked(At("a"), FileOpenMode.CreateNew);
        File.CreateSymbolicLink(At("loop"), At("loop"));
        Assert.True(file.IsAt(At("loop/a")));
    }

    [Fact]
    public void The_free_space_is_that_of_the_disk()
    {
        Assert.InRange(Files.FreeBytes(Root), 1, long.MaxValue - 1);
        Assert.Equal(long.MaxValue, Files.FreeBytes(At("missing")));
    }

    /// <summary>Other systems, C libraries and file systems may refuse all such reads.</summary>
    [Fact]
    public void Recently_written_data_is_read_from_the_cache()
    {
        using IDataFile file = Files.Open(At("a"), FileOpenMode.CreateNew);
        file.WriteAt([1, 2, 3, 4], 0);
        byte[] read = new byte[2];
        Assert.False(file.TryReadCached(read, 3));
        if (file.TryReadCached(read, 1))
            Assert.Equal([2, 3], read);
        else
            Assert.False(RuntimeInformation.RuntimeIdentifier is "linux-x64" or "linux-arm64" && new DriveInfo(Root).DriveFormat is "ext3" or "ext4" or "xfs");
    }

    /// <summary>/dev/full refuses every write as a full disk does.</summary>
    [Fact]
    public void A_full_disk_is_told_apart_from_a_broken_one()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && File.Exists("/dev/full"), "no /dev/full here");
        using IDataFile full = Files.Open("/dev/full", FileOpenMode.ReadWrite);
        Assert.Equal(FileSystemError.NoSpace, Fails(() => full.WriteAt([1], 0)));
    }

    /// <summary>fsync of a character device fails with EINVAL: as good a failed sync as any.</summary>
    [Fact]
    public void After_a_failed_sync_nothing_more_is_written()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs /dev/null");
        using IDataFile file = Files.Open("/dev/null", FileOpenMode.ReadWrite);
        file.WriteAt([1], 0);
        Assert.Equal(FileSystemError.Device, Fails(file.DataSync));
        Assert.True(file.IsPoisoned);
        Assert.Equal(FileSystemError.Poisoned, Fails(() => file.WriteAt([1], 0)));
        Assert.Equal(FileSystemError.Poisoned, Fails(file.FullSync));
    }

    /// <summary>A process that is being started holds copies of its parent's open files for a moment. <c>dup</c> makes such a copy here.</summary>
    [Fact]
    public void A_lock_ends_with_the_file_though_a_copy_of_it_is_still_open()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "finds the file's number in /proc");
        IDataFile first = Files.OpenLocked(At("a"), FileOpenMode.CreateNew);
        int number = Directory.GetFiles("/proc/self/fd")
            .Where(link => TargetOf(link) == At("a"))
            .Select(link => int.Parse(Path.GetFileName(link), CultureInfo.InvariantCulture))
            .Single();
        using SafeFileHandle copy = new(dup(number), ownsHandle: true);
        Assert.False(copy.IsInvalid);

        first.Dispose();

        using IDataFile? second = Files.TryOpenLocked(At("a"), FileOpenMode.ReadWrite);
        Assert.NotNull(second);
    }

    /// <summary>Null if another test closed that file meanwhile.</summary>
    private static string? TargetOf(string link)
    {
        try
        {
            return File.ResolveLinkTarget(link, returnFinalTarget: false)?.FullName;
        }
        catch (IOException)
        {
            return null;
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int dup(int file);

    private static string Mode(string path) =>
        OperatingSystem.IsWindows() ? "" : Convert.ToString((int)File.GetUnixFileMode(path), 8);
}
