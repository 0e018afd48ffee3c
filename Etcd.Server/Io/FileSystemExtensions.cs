namespace Etcd.Server.Io;

/// <summary>Operations built on the primitive calls, the same for every file system.</summary>
internal static class FileSystemExtensions
{
    /// <summary>Like <see cref="IFileSystem.TryOpenLocked"/>, but throws if the file is already locked.</summary>
    public static IDataFile OpenLocked(this IFileSystem files, string path, FileOpenMode mode) =>
        files.TryOpenLocked(path, mode) ?? throw new FileSystemException(FileSystemError.InUse, "lock", path, "file already locked");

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
