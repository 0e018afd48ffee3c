using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>
/// Stores an archive in a directory, which several members may share. Each file is written under a temporary name that is
/// unique to its writer, and renamed once it is complete and durable. A writer that crashed deletes its temporary file the next
/// time it writes to that directory.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="folder">The root folder.</param>
/// <param name="writer">A name that is unique among concurrent writers.</param>
internal sealed class DirectoryArchiveTarget(IFileSystem files, string folder, string writer) : IArchiveTarget
{
    private const string PartExtension = ".tmp";

    private readonly HashSet<string> _prepared = [];
    private readonly string _ownExtension = "." + writer + PartExtension;

    /// <inheritdoc/>
    public ArchiveRoot FindRoot() => !files.DirectoryExists(PathOf("")) ? ArchiveRoot.Missing
        : Environment.GetLogicalDrives().Contains(PathOf("")) ? ArchiveRoot.MountPoint
        : ArchiveRoot.Present;

    /// <inheritdoc/>
    public void CreateRoot() => files.CreateDirectoryDurably(PathOf(""));

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string folder) => List(folder, "");

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string folder, string after)
    {
        string path = PathOf(folder);
        return !files.DirectoryExists(path)
            ? []
            : [.. files.List(path)
                .Where(name => string.CompareOrdinal(name, after) > 0 && !name.EndsWith(PartExtension, StringComparison.Ordinal))
                .Select(name => files.DirectoryExists(Path.Combine(path, name)) ? name + "/" : name)];
    }

    /// <inheritdoc/>
    public byte[]? Read(string name)
    {
        try
        {
            using IDataFile file = files.Open(PathOf(name), FileOpenMode.Read);
            byte[] content = LargeArrayAllocator.Bytes(checked((int)file.Length));
            return file.ReadAt(content, 0) == content.Length ? content : throw new IOException($"{file.Path} became shorter while it was read");
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NotFound)
        {
            return null;
        }
    }

    /// <inheritdoc/>
    public void Write(string name, ReadOnlyMemory<byte> content)
    {
        string path = PathOf(name);
        string directory = Path.GetDirectoryName(path)!;
        string part = path + _ownExtension;
        try
        {
            if (_prepared.Add(directory))
                Prepare(directory);

            using (IDataFile file = files.Open(part, FileOpenMode.CreateOrTruncate))
            {
                file.WriteAt(content.Span, 0);
                file.FullSync();
            }

            files.Rename(part, path);
            files.SyncDirectory(directory);
        }
        catch
        {
            // Prepare the directory again next time. This also covers a directory that someone has deleted.
            _prepared.Remove(directory);
            throw;
        }
    }

    /// <inheritdoc/>
    public void Delete(string name)
    {
        string path = PathOf(name);
        if (files.FileExists(path))
            files.DeleteFile(path);

        // Listing the directory after each deletion would take quadratic time. So list it only after the files that are deleted
        // last: the first part of a state, and the description of a timeline.
        if (Path.GetFileName(path) is FullStateManifest.FirstPart or TimelineName.DescriptionFile)
            DeleteIfEmpty(Path.GetDirectoryName(path)!);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
    }

    private void DeleteIfEmpty(string directory)
    {
        if (!files.DirectoryExists(directory))
            return;

        foreach (string name in files.List(directory))
        {
            if (name.EndsWith(IFileSystem.DeletedExtension, StringComparison.Ordinal))
                files.DeleteFile(Path.Combine(directory, name));
            else
                DeleteIfEmpty(Path.Combine(directory, name));
        }

        if (files.List(directory).Count > 0)
            return;

        files.DeleteDirectory(directory);
        _prepared.Remove(directory);
    }

    private void Prepare(string directory)
    {
        CreateBelowRoot(directory);
        foreach (string left in files.List(directory).Where(name => name.EndsWith(_ownExtension, StringComparison.Ordinal)))
            files.DeleteFile(Path.Combine(directory, left));
    }

    private void CreateBelowRoot(string directory)
    {
        if (files.DirectoryExists(directory))
            return;

        if (directory == PathOf(""))
            throw new DirectoryNotFoundException($"the archive directory {directory} does not exist");

        string parent = Path.GetDirectoryName(directory)!;
        CreateBelowRoot(parent);
        files.CreateDirectory(directory);
        files.SyncDirectory(parent);
    }

    private string PathOf(string name) => Path.TrimEndingDirectorySeparator(Path.Combine(folder, name.Replace('/', Path.DirectorySeparatorChar)));
}
