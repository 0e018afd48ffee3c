namespace Etcd.Server.Io.Os;

/// <summary>
/// Checks whether a path exists. <see cref="File.Exists"/> and <see cref="Directory.Exists"/> also return false if access is
/// denied, and data that another user owns must not be mistaken for missing data.
/// </summary>
internal static class PathExistence
{
    /// <exception cref="FileSystemException">The path cannot be examined.</exception>
    public static bool IsFile(string path) => File.Exists(path) || RequireVisible(path);

    /// <inheritdoc cref="IsFile"/>
    public static bool IsDirectory(string path) => Directory.Exists(path) || RequireVisible(path);

    /// <returns>Always false.</returns>
    private static bool RequireVisible(string path)
    {
        // The attributes are -1 for a missing path, and throw for any other error.
        if (path.Length > 0)
            OsErrors.Run("stat", path, static p => _ = new FileInfo(p).Attributes);

        return false;
    }
}
