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
            // Closed before the sync, because Windows may defer the deletion until then.
            using (IDataFile? file = files.TryOpenLocked(path, FileOpenMode.ReadWrite))
            {
                if (file is null)
                    break;

                files.DeleteFile(path);
            }

            files.SyncDirectory(directory);
            deleted.Add(path);
        }

        return deleted;
    }
}
