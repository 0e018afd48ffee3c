using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Etcd.Server.Io.Os;

/// <summary>File operations for which Windows needs more than the runtime's call.</summary>
[SupportedOSPlatform("windows")]
internal static partial class Windows
{
    private const int PauseMillisecondsMax = 512;

    /// <summary>Runs a rename or deletion, retrying for a second: virus scanners and indexers briefly open files that have changed.</summary>
    public static void RetryWhileInUse(string operation, string path, Action<string> action)
    {
        for (int pause = 1; ; pause *= 2)
        {
            try
            {
                OsErrors.Run(operation, path, action);
                return;
            }
            catch (FileSystemException e) when (e.Error is (FileSystemError.InUse or FileSystemError.AccessDenied) && pause <= PauseMillisecondsMax)
            {
                Thread.Sleep(pause);
            }
        }
    }

    /// <summary>
    /// Renames a file, then deletes it. Except on recent NTFS, a deleted file keeps its name until its last reader closes it, and that name
    /// can be neither opened, deleted nor reused.
    /// </summary>
    public static void DeleteFile(string path)
    {
        string aside = path;
        if (!path.EndsWith(IFileSystem.DeletedExtension, StringComparison.Ordinal))
        {
            aside = Path.Join(Path.GetDirectoryName(path), Path.GetRandomFileName() + IFileSystem.DeletedExtension);
            RetryWhileInUse("delete", path, from => File.Move(from, aside));
        }

        try
        {
            File.Delete(aside);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The name is free. Either the deletion is already pending, or the next start removes the leftover.
        }
    }

    /// <summary>Unlike <see cref="DriveInfo"/>, this also covers network shares and volumes mounted in a directory.</summary>
    public static long FreeBytes(string directory) =>
        GetDiskFreeSpaceExW(Path.GetFullPath(directory + '\\'), out long available, 0, 0) != 0 ? available : long.MaxValue;

    [LibraryImport("kernel32", StringMarshalling = StringMarshalling.Utf16)]
    private static partial int GetDiskFreeSpaceExW(string directory, out long available, nint total, nint free);
}
