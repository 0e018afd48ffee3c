using Etcd.Server.Io;

namespace Etcd.TestKit.Disk;

/// <summary>
/// An in-memory disk that fails in every way that <see cref="IFileSystem"/> allows, reproducibly from a seed. A power failure (<see cref="Crash"/>,
/// or at a chosen operation) keeps or loses each unsynced sector and name independently. Syncs fail and space runs out on demand. Killing only the
/// process (<see cref="KillProcess"/>) loses nothing.
/// <para>Not thread-safe. Paths are absolute, with the host's separators; a drive letter is ignored.</para>
/// </summary>
internal sealed class SimDisk : IFileSystem
{
    /// <summary>The unit that is written or lost as a whole.</summary>
    public const int SectorBytes = 512;

    private readonly SimDirectory _root;
    private readonly SimHandles _handles;
    private int _epoch;

    public SimDisk(SimDiskOptions? options = null)
        : this(new SimDirectory(), options ?? new SimDiskOptions())
    {
    }

    private SimDisk(SimDirectory root, SimDiskOptions options)
    {
        _root = root;
        _handles = new SimHandles(options.Rules);
        Options = options;
        Random = options.Random ?? new Random(options.Seed);
        CrashAtOperation = options.CrashAtOperation;
        FailSyncAtOperation = options.FailSyncAtOperation;
        CapacityBytes = options.CapacityBytes;
    }

    public SimDiskOptions Options { get; }

    /// <summary>How many changes and syncs have started.</summary>
    public long Operations { get; private set; }

    /// <summary>How many file reads there were.</summary>
    public long Reads { get; internal set; }

    /// <summary>Whether the system's cache has all files. What is read from there does not count among the <see cref="Reads"/>.</summary>
    public bool IsCached { get; set; }

    /// <inheritdoc cref="SimDiskOptions.CrashAtOperation"/>
    public long CrashAtOperation { get; set; }

    /// <inheritdoc cref="SimDiskOptions.FailSyncAtOperation"/>
    public long FailSyncAtOperation { get; set; }

    /// <inheritdoc cref="SimDiskOptions.CapacityBytes"/>
    public long CapacityBytes { get; set; }

    /// <summary>A directory without permissions: it exists, but cannot be listed or entered. Null for none.</summary>
    public string? Unreadable { get; set; }

    /// <summary>Whether what is in <see cref="Unreadable"/> passes for missing, as it does with <see cref="File.Exists"/>.</summary>
    public bool HidesUnreadable { get; set; }

    /// <summary>The size of all files, as processes see them.</summary>
    public long UsedBytes => Used(_root);

    /// <summary>Whether the power has failed. This disk is then dead; <see cref="Crash"/> returns the surviving one.</summary>
    public bool HasCrashed { get; private set; }

    /// <summary>Whether a sync has failed: processes then see data that may not be on the disk.</summary>
    public bool SyncHasFailed { get; private set; }

    internal Random Random { get; }

    /// <summary>Cuts the power now and returns the surviving disk, for a new process. This one is dead.</summary>
    public SimDisk Crash(CrashKind kind, SimDiskOptions? options = null)
    {
        HasCrashed = true;
        return Image(kind, options);
    }

    /// <summary>Takes a volume snapshot: what a power failure would leave now. This disk keeps running.</summary>
    public SimDisk Image(CrashKind kind, SimDiskOptions? options = null)
    {
        Dictionary<NameChange, bool> survives = new(ReferenceEqualityComparer.Instance);
        SimDirectory survivor = _root.Survivor(Random, kind, change =>
        {
            if (!survives.TryGetValue(change, out bool kept))
            {
                kept = kind == CrashKind.EverythingUnsynced || (kind == CrashKind.Torn && Random.Next(2) == 0);
                survives.Add(change, kept);
            }

            return kept;
        });
        return new SimDisk(survivor, options ?? new SimDiskOptions { Seed = Options.Seed, Random = Options.Random, Rules = Options.Rules });
    }

    /// <summary>How many files the process has open.</summary>
    public int OpenFiles => _handles.Count;

    /// <summary>Ends the process: closes and unlocks its files. Everything it wrote stays visible.</summary>
    public void KillProcess()
    {
        _epoch++;
        _handles.Clear();
    }

    /// <summary>Flips bits of one byte, durably and for all readers.</summary>
    public void FlipBits(string path, long offset, byte mask)
    {
        SimInode inode = FindFile(path);
        inode.Damage(offset, (byte)(inode.Content[(int)offset] ^ mask));
    }

    public byte[] ReadAll(string path) => [.. FindFile(path).Content];

    /// <summary>Creates a file that is durable at once.</summary>
    public void Place(string path, byte[] content)
    {
        (SimDirectory parent, string name) = ParentOf(path);
        parent.Change(new NameChange(null, null, parent, name, new SimInode([.. content])));
        parent.Sync();
    }

    public IDataFile Open(string path, FileOpenMode mode) => TryOpen(path, mode, locks: false) ?? throw Error(FileSystemError.InUse, "open", path);

    public IDataFile? TryOpenLocked(string path, FileOpenMode mode) => TryOpen(path, mode, locks: true);

    private SimDataFile? TryOpen(string path, FileOpenMode mode, bool locks)
    {
        CheckAlive(_epoch);
        (SimDirectory parent, string name) = ParentOf(path);
        bool exists = parent.Names.TryGetValue(name, out object? node);
        if (exists && (node is not SimInode || mode == FileOpenMode.CreateNew))
            throw Error(node is SimInode ? FileSystemError.AlreadyExists : FileSystemError.AccessDenied, "open", path);

        if (!exists && mode is (FileOpenMode.Read or FileOpenMode.ReadWrite))
            throw Error(FileSystemError.NotFound, "open", path);

        SimInode inode = node as SimInode ?? new SimInode();
        if (_handles.ForbidOpening(inode, mode, locks))
            return null;

        if (!exists)
        {
            using Operation operation = Begin("create", path);
            parent.Change(new NameChange(null, null, parent, name, inode));
        }
        else if (mode == FileOpenMode.CreateOrTruncate)
        {
            using Operation operation = Begin("truncate", path);
            inode.SetLength(0);
        }

        var file = new SimDataFile(this, inode, path, mode != FileOpenMode.Read, _epoch);
        inode.Directory = parent;
        _handles.Add(file, inode, mode, locks);
        return file;
    }

    internal void Closed(SimDataFile file) => _handles.Remove(file);

    internal bool MayBeAt(string path, SimInode inode) => IsInUnreadable(path) || Find(path) == inode;

    public bool FileExists(string path) => Find(path) is SimInode;

    public bool DirectoryExists(string path) => Find(path) is SimDirectory;

    public void CreateDirectory(string path)
    {
        CheckAlive(_epoch);
        (SimDirectory parent, string name) = ParentOf(path);
        if (parent.Names.ContainsKey(name))
            throw Error(FileSystemError.AlreadyExists, "create directory", path);

        using Operation operation = Begin("create directory", path);
        parent.Change(new NameChange(null, null, parent, name, new SimDirectory()));
    }

    public IReadOnlyList<string> List(string directory)
    {
        CheckAlive(_epoch);
        return [.. FindDirectory(directory, "list").Names.Keys];
    }

    public void Rename(string from, string to)
    {
        CheckAlive(_epoch);
        (SimDirectory oldParent, string oldName) = ParentOf(from);
        (SimDirectory newParent, string newName) = ParentOf(to);
        if (!oldParent.Names.TryGetValue(oldName, out object? node))
            throw Error(FileSystemError.NotFound, "rename", from);

        bool taken = newParent.Names.TryGetValue(newName, out object? there);
        if (taken && (node is SimDirectory || there is SimDirectory))
            throw Error(FileSystemError.AlreadyExists, "rename", to);

        if (there is SimInode replaced && there != node && _handles.ForbidReplacing(replaced))
            throw Error(FileSystemError.AccessDenied, "rename", to);

        if (node is SimDirectory directory && _handles.ForbidRenamingOrDeleting(directory))
            throw Error(FileSystemError.AccessDenied, "rename", from);

        using Operation operation = Begin("rename", from);
        if (node is SimInode moved)
            moved.Directory = newParent;

        NameChange change = new(oldParent, oldName, newParent, newName, node);
        oldParent.Change(change);
        if (!ReferenceEquals(oldParent, newParent))
            newParent.Change(change);
    }

    public void DeleteFile(string path)
    {
        CheckAlive(_epoch);
        (SimDirectory parent, string name) = ParentOf(path);
        if (!parent.Names.TryGetValue(name, out object? node) || node is not SimInode)
            throw Error(FileSystemError.NotFound, "delete", path);

        using Operation operation = Begin("delete", path);
        parent.Change(new NameChange(parent, name, null, null, null));
    }

    public void DeleteDirectory(string path)
    {
        CheckAlive(_epoch);
        SimDirectory directory = FindDirectory(path, "delete directory");
        if (directory.Names.Count > 0 || _handles.ForbidRenamingOrDeleting(directory))
            throw Error(FileSystemError.NotEmpty, "delete directory", path);

        (SimDirectory parent, string name) = ParentOf(path);
        using Operation operation = Begin("delete directory", path);
        parent.Change(new NameChange(parent, name, null, null, null));
    }

    public long FreeBytes(string directory) => CapacityBytes == long.MaxValue ? long.MaxValue : Math.Max(0, CapacityBytes - UsedBytes);

    public void SyncDirectory(string path)
    {
        CheckAlive(_epoch);
        SimDirectory directory = FindDirectory(path, "fsync directory");
        using Operation operation = Begin("fsync directory", path);
        Options.Syncing?.Invoke(path);
        if (SyncFails())
            throw Error(FileSystemError.Device, "fsync directory", path);

        if (!operation.Crashes)
            directory.Sync();
    }

    internal void CheckAlive(int epoch)
    {
        if (HasCrashed)
            throw new SimulatedCrashException("any call after it");

        ObjectDisposedException.ThrowIf(epoch != _epoch, this);
    }

    /// <summary>
    /// Counts an operation. The operation that hits the power failure takes effect as an unsynced change and then throws; if it is a sync, nothing is
    /// guaranteed to be durable.
    /// </summary>
    internal Operation Begin(string verb, string path)
    {
        Operations++;
        return new Operation(this, verb, path, Operations == CrashAtOperation);
    }

    internal bool SyncFails()
    {
        if (SyncHasFailed || FailSyncAtOperation == 0 || Operations < FailSyncAtOperation)
            return false;

        SyncHasFailed = true;
        return true;
    }

    /// <summary>The largest length up to <paramref name="length"/> that fits on the disk.</summary>
    internal long Fits(SimInode inode, long length)
    {
        if (CapacityBytes == long.MaxValue)
            return length;

        long others = Used(_root) - inode.Length;
        return Math.Min(length, Math.Max(inode.Length, CapacityBytes - others));
    }

    private static long Used(SimDirectory directory) =>
        directory.Names.Values.Sum(static node => node is SimInode file ? file.Length : Used((SimDirectory)node));

    private static FileSystemException Error(FileSystemError error, string operation, string path) =>
        new(error, operation, path, error.ToString());

    private object? Find(string path)
    {
        if (IsInUnreadable(path))
            return HidesUnreadable ? null : throw Error(FileSystemError.AccessDenied, "stat", path);

        object? node = _root;
        foreach (string part in Parts(path))
            node = node is SimDirectory directory && directory.Names.TryGetValue(part, out object? next) ? next : null;

        return node;
    }

    private SimInode FindFile(string path) =>
        Find(path) as SimInode ?? throw Error(FileSystemError.NotFound, "find", path);

    private SimDirectory FindDirectory(string path, string operation) => IsInUnreadable(path + "/.")
        ? throw Error(FileSystemError.AccessDenied, operation, path)
        : Find(path) as SimDirectory ?? throw Error(FileSystemError.NotFound, operation, path);

    private bool IsInUnreadable(string path) =>
        Unreadable is not null && Parts(path) is [.. var parents, _] && parents.AsSpan().StartsWith(Parts(Unreadable));

    private (SimDirectory Parent, string Name) ParentOf(string path)
    {
        string[] parts = Parts(path);
        string parent = "/" + string.Join('/', parts[..^1]);
        return (FindDirectory(parent, "open"), parts[^1]);
    }

    private static string[] Parts(string path) =>
        path[Path.GetPathRoot(path.AsSpan()).Length..].Split(['/', Path.DirectorySeparatorChar], StringSplitOptions.RemoveEmptyEntries);

    internal readonly struct Operation(SimDisk disk, string verb, string path, bool crashes) : IDisposable
    {
        public bool Crashes { get; } = crashes;

        public void Dispose()
        {
            if (Crashes)
            {
                disk.HasCrashed = true;
                throw new SimulatedCrashException(verb + " " + path);
            }
        }
    }
}
