namespace Etcd.Server.Io;

/// <summary>Operations built on the primitive calls, the same for every file system.</summary>
internal static class FileSystemExtensions
{
    /// <summary>Locks a file, and creates it if it is missing. Returns null if it is already locked.</summary>
    public static IDataFile? TryLockOrCreate(this IFileSystem files, string path) =>
        files.TryOpenLocked(path, files.FileExists(path) ? FileOpenMode.ReadWrite : FileOpenMode.CreateNew);

    /// <summary>Creates a directory and its missing parents, each durable before the next is created.</summary>
    public static void CreateDirectoryDurably(this IFileSystem files, string path)
    {
        path = Path.TrimEndingDirectorySeparator(path);
        if (files.DirectoryExists(path))
            return;

        string? parent = Path.GetDirectoryName(path);
        if (!string.IsNullOrEmpty(parent))
            files.CreateDirectoryDurably(parent);

        files.CreateDirectory(path);
        files.SyncDirectory(string.IsNullOrEmpty(parent) ? "." : parent);
    }

    /// <summary>Creates a directory if it is missing, and proves that files can be created in it.</summary>
    public static void RequireWritable(this IFileSystem files, string directory)
    {
        files.CreateDirectoryDurably(directory);
        string probe = Path.Combine(directory, ".touch");
        files.Open(probe, FileOpenMode.CreateOrTruncate).Dispose();
        files.DeleteFile(probe);
    }

    /// <summary>Deletes a directory and its contents, if it exists. Not atomic.</summary>
    public static void DeleteTree(this IFileSystem files, string path)
    {
        if (!files.DirectoryExists(path))
            return;

        foreach (string name in files.List(path))
        {
            string child = Path.Combine(path, name);
            if (files.DirectoryExists(child))
            {
                files.DeleteTree(child);
            }
            else
            {
                files.DeleteFile(child);
            }
        }

        files.DeleteDirectory(path);
    }
}
