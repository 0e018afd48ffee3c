using Etcd.Server.Io;

namespace Etcd.Server.Wal;

/// <summary>Deletes the oldest segments beyond a maximum number (--max-wals).</summary>
internal static class WalPurge
{
    /// <summary>
    /// Deletes the oldest segments beyond <paramref name="segmentsMax"/>, but stops at the first one that the log still holds
    /// (<see cref="WriteAheadLog.ReleaseLockTo"/>). Each deletion is durable before the next, so a crash leaves no gap. Returns the deleted
    /// files' paths.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments.</param>
    /// <param name="segmentsMax">The number to keep; 0 keeps all.</param>
    public static IReadOnlyList<string> RunOnce(IFileSystem files, string directory, int segmentsMax)
    {
        List<string> deleted = [];
        List<SegmentName> names = segmentsMax > 0 ? SegmentDirectory.Names(files, directory) : [];
        for (int i = 0; i < names.Count - segmentsMax; i++)
        {
            string path = Path.Combine(directory, names[i].ToString());
            if (!TryDelete(files, path))
                break;

            files.SyncDirectory(directory);
            deleted.Add(path);
        }

        return deleted;
    }

    private static bool TryDelete(IFileSystem files, string path)
    {
        using IDataFile? file = files.TryOpenLocked(path, FileOpenMode.ReadWrite);
        if (file is null)
            return false;

        try
        {
            files.DeleteFile(path);
            return true;
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.InUse)
        {
            // On Windows, a backup program may be reading it. The next purge tries again.
            return false;
        }
    }
}
