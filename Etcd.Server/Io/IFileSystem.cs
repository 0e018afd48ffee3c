namespace Etcd.Server.Io;

/// <summary>
/// The disk as the log and the store see it. Everything that affects what survives a crash is an explicit call, so tests can use a simulated
/// disk that loses unsynced data.
/// <para>Durability: bytes survive a power failure once <see cref="IDataFile.DataSync"/> or <see cref="IDataFile.FullSync"/> has returned; a
/// created, renamed or deleted name survives once <see cref="SyncDirectory"/> of its directory has returned. Before that, either may be
/// lost.</para>
/// <para>Failures are thrown as <see cref="FileSystemException"/>. Several threads may use an implementation, but only one at a time may
/// write to an <see cref="IDataFile"/>.</para>
/// </summary>
internal interface IFileSystem
{
    /// <summary>On Windows, a deleted file may be listed under a random name with this extension while it is open, or after a crash.</summary>
    const string DeletedExtension = ".deleted.tmp";

    /// <summary>Opens a file. Only the owner can read and write a new one.</summary>
    IDataFile Open(string path, FileOpenMode mode);

    /// <summary>
    /// Opens a file for writing and locks it against other members, tools and etcd, until it is disposed or the process ends. Readers
    /// (<see cref="FileOpenMode.Read"/>) and the lock never block each other; whether unlocked writers do depends on the system.
    /// Do not pass <see cref="FileOpenMode.CreateOrTruncate"/>, which may truncate before it finds the file locked.
    /// </summary>
    /// <returns>Null if the file is already locked, by this process or another one.</returns>
    IDataFile? TryOpenLocked(string path, FileOpenMode mode);

    /// <summary>Whether a file (not a directory) of this name exists.</summary>
    bool FileExists(string path);

    /// <summary>Whether a directory of this name exists.</summary>
    bool DirectoryExists(string path);

    /// <summary>Creates one directory that only its owner can access (mode 0700). Its parent must exist.</summary>
    void CreateDirectory(string path);

    /// <summary>The names (not paths) of the files and directories in a directory, in ordinal order.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>
    /// Renames a file or directory atomically: after a crash, exactly one of the two names exists. Replaces an existing file, but fails for
    /// an existing directory. On Windows, the replaced file, and all files in a renamed directory, must be closed.
    /// </summary>
    void Rename(string from, string to);

    /// <summary>Deletes a file. Its name is free immediately, and open handles keep working.</summary>
    void DeleteFile(string path);

    /// <summary>Deletes an empty directory. On Windows, the files deleted from it must be closed.</summary>
    void DeleteDirectory(string path);

    /// <summary>Bytes that this process can still write to a directory's disk; the maximum value if unknown.</summary>
    long FreeBytes(string directory);

    /// <summary>Makes the directory's current names durable. A failure is fatal, as for <see cref="IDataFile.DataSync"/>.</summary>
    void SyncDirectory(string path);
}
