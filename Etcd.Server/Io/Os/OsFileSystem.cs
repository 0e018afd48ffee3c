namespace Etcd.Server.Io.Os;

/// <summary>The operating system's files. Stateless.</summary>
internal sealed class OsFileSystem(LockKind locks) : IFileSystem
{
    private const UnixFileMode PrivateDirectory = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <summary>Uses this system's kind of lock. Only tests replace it, to run with macOS's locks on Linux.</summary>
    public static OsFileSystem Instance { get; set; } = new(
        OperatingSystem.IsWindows() ? LockKind.ShareMode : OperatingSystem.IsLinux() ? LockKind.OpenFileDescription : LockKind.Flock);

    /// <inheritdoc/>
    public IDataFile Open(string path, FileOpenMode mode) => OsDataFile.Open(path, mode, locks);

    /// <inheritdoc/>
    public IDataFile? TryOpenLocked(string path, FileOpenMode mode) => OsDataFile.TryOpenLocked(path, mode, locks);

    /// <inheritdoc/>
    public bool FileExists(string path) => PathExistence.IsFile(path);

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => PathExistence.IsDirectory(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        if (FileExists(path) || DirectoryExists(path))
            throw new FileSystemException(FileSystemError.AlreadyExists, "create directory", path, "file exists");

        string parent = Path.GetDirectoryName(Path.GetFullPath(path)) ?? path;
        if (!DirectoryExists(parent))
            throw new FileSystemException(FileSystemError.NotFound, "create directory", path, "no such directory: " + parent);

        OsErrors.Run("create directory", path, static p =>
        {
            if (OperatingSystem.IsWindows())
            {
                Directory.CreateDirectory(p);
            }
            else
            {
                Directory.CreateDirectory(p, PrivateDirectory);
            }
        });
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        List<string> names = [];
        OsErrors.Run("list", directory, path =>
        {
            foreach (string entry in Directory.EnumerateFileSystemEntries(path))
                names.Add(Path.GetFileName(entry));
        });
        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <inheritdoc/>
    public void Rename(string from, string to) => ChangeName("rename", from, path =>
    {
        if (!DirectoryExists(path))
        {
            File.Move(path, to, overwrite: true);
        }
        else if (DirectoryExists(to) || FileExists(to))
        {
            throw new FileSystemException(FileSystemError.AlreadyExists, "rename", path, "the new name exists: " + to);
        }
        else
        {
            Directory.Move(path, to);
        }
    });

    /// <inheritdoc/>
    public void DeleteFile(string path)
    {
        if (!FileExists(path))
            throw new FileSystemException(FileSystemError.NotFound, "delete", path, "no such file");

        if (OperatingSystem.IsWindows())
            Windows.DeleteFile(path);
        else
            OsErrors.Run("delete", path, File.Delete);
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        if (DirectoryExists(path) && Directory.EnumerateFileSystemEntries(path).Any())
            throw new FileSystemException(FileSystemError.NotEmpty, "delete directory", path, "directory not empty");

        ChangeName("delete directory", path, Directory.Delete);
    }

    /// <inheritdoc/>
    public long FreeBytes(string directory)
    {
        try
        {
            return OperatingSystem.IsWindows() ? Windows.FreeBytes(directory) : new DriveInfo(Path.GetFullPath(directory)).AvailableFreeSpace;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return long.MaxValue;
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
            OsErrors.RunSync(path, () => DiskSync.SyncWindowsDirectory(path));
        else
            Unix.SyncDirectory(path);
    }

    private static void ChangeName(string operation, string path, Action<string> action)
    {
        if (OperatingSystem.IsWindows())
            Windows.RetryWhileInUse(operation, path, action);
        else
            OsErrors.Run(operation, path, action);
    }
}
