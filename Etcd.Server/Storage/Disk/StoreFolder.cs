using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Corruption;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// The store's folder (docs/internals/storage-format.md): segment files, the manifest that says which of them count, and a lock.
/// <para><see cref="Open"/> only reads. <see cref="Begin"/> locks the folder for one member and deletes what a crash left unfinished. Neither
/// writes to a folder that it refuses, apart from the lock file.</para>
/// Threads: several may create files; only one handles the manifest.
/// </summary>
internal sealed class StoreFolder : IDisposable
{
    private readonly DirectoryFiles _files;
    private readonly ManifestFiles _manifests;
    private readonly CorruptionMarker _corruption;
    private readonly HashSet<ulong> _unopened = [];
    private readonly List<StoreFile> _opened = [];
    private IDataFile? _lock;
    private ulong _clusterId;
    private MemberId _member;
    private ulong _lastFile;
    private long _fileBytes;
    private long _asideBytes;

    private StoreFolder(DirectoryFiles files)
    {
        _files = files;
        _manifests = new ManifestFiles(files);
        _corruption = new CorruptionMarker(files);
    }

    public string FolderPath => _files.FolderPath;

    /// <summary>The log position of the newest checkpoint; null if there is none.</summary>
    public CheckpointMark? Mark => Current?.Mark;

    /// <summary>The revision of the newest checkpoint; zero if there is none.</summary>
    public long Revision => Current?.Revision ?? 0;

    /// <summary>The cluster and the member that the folder belongs to; null if there is no checkpoint yet.</summary>
    public (ulong ClusterId, MemberId Member)? Owner => Current is { } current ? (current.ClusterId, current.Member) : null;

    /// <summary>The newest checkpoint's state other than keys.</summary>
    public IReadOnlyList<MetaRecord> Meta => Current?.Meta ?? [];

    /// <summary>The corruption of the manifest, if its copy is used instead.</summary>
    public StoreException? ManifestCorruption => _manifests.Corruption;

    /// <summary>Lost records that an earlier run of the member found and that are still lost; usually null.</summary>
    public StoreCorruption? KnownCorruption => _corruption.Known;

    /// <summary>
    /// Whether an earlier run of the member replaced the whole state because records were lost, but did not finish the follow-up work
    /// (<see cref="ForgetCorruption"/>).
    /// </summary>
    public bool WasRepaired => _corruption.WasRepaired;

    /// <summary>The path of the lock file if a restart would not find that file there; usually null. Any thread.</summary>
    public string? MissingFile => _lock is { } file && !file.IsAt(file.Path) ? file.Path : null;

    internal Manifest? Current => _manifests.Current;

    internal IEnumerable<string> ManifestPaths => _manifests.Paths;

    /// <summary>Total size of the segment files, without those that were set aside. Any thread.</summary>
    internal long FileBytes => Volatile.Read(ref _fileBytes) - Volatile.Read(ref _asideBytes);

    /// <summary>Reads a folder, which need not exist.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="path">The folder's path.</param>
    /// <param name="syncs">Whether writes are synced to disk.</param>
    /// <exception cref="StoreException">This version cannot read it, or its manifest is corrupt.</exception>
    public static StoreFolder Open(IFileSystem files, string path, bool syncs = true)
    {
        var folder = new StoreFolder(new DirectoryFiles(files, path, syncs));
        folder._manifests.Load();
        return folder;
    }

    /// <summary>Locks the folder, and creates it if needed.</summary>
    /// <param name="clusterId">The cluster that it must belong to.</param>
    /// <param name="member">The member that it must belong to.</param>
    /// <exception cref="StoreException">It belongs to another member or is in use.</exception>
    public void Begin(ulong clusterId, MemberId member)
    {
        _clusterId = clusterId;
        _member = member;
        if (Current is { } current && (current.ClusterId != clusterId || current.Member != member))
        {
            throw new StoreException(
                StoreError.Foreign,
                $"store: it belongs to member {current.Member} of cluster {current.ClusterId:x}, not to member {member} of cluster {clusterId:x}",
                FolderPath);
        }

        _files.FileSystem.CreateDirectoryDurably(FolderPath);
        TakeLock();
        try
        {
            // The folder's previous holder may have written a checkpoint since Open read it.
            _manifests.Begin();
            DeleteLeftovers();
            _manifests.Restore();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Releases the folder and closes its files, even pinned ones: Windows renames no directory that has an open file.</summary>
    public void Dispose()
    {
        lock (_opened)
            _opened.ForEach(static file => file.Close());

        _lock?.Dispose();
        _lock = null;
    }

    /// <summary>Records a loss for the next start, if the disk allows it. Any thread.</summary>
    /// <param name="damage">The loss.</param>
    public void NoteCorruption(StoreCorruption damage) => _corruption.Write(damage);

    /// <summary>
    /// Call when lost records need no more work. The note itself stays until their file is deleted, because a crash before that brings the
    /// corrupt state back. Any thread.
    /// </summary>
    /// <param name="isWhole">Whether the file was verified to be intact, so that the note can be deleted immediately.</param>
    public void ForgetCorruption(bool isWhole) => _corruption.Forget(isWhole);

    internal StoreFile CreateFile()
    {
        Invariant.Check(_lock is not null, "the folder is taken before anything is written to it");
        ulong id = Interlocked.Increment(ref _lastFile);
        var file = StoreFile.Create(_files.FileSystem, _files.PathOf(StoreFormat.FileName(id)), id);
        return Track(file);
    }

    /// <summary>Opens a file that the manifest names.</summary>
    internal StoreFile OpenFile(ulong id)
    {
        var file = StoreFile.Open(_files.FileSystem, _files.PathOf(StoreFormat.FileName(id)), id);
        _unopened.Remove(id);
        return Track(file);
    }

    /// <summary>Opens a file that the manifest names for reading only, without checking its head.</summary>
    internal StoreFile OpenUnchecked(ulong id) => StoreFile.OpenUnchecked(_files.FileSystem, _files.PathOf(StoreFormat.FileName(id)), id);

    /// <summary>Adjusts the total size of the segment files.</summary>
    internal void Count(long bytes) => Interlocked.Add(ref _fileBytes, bytes);

    /// <summary>
    /// Excludes from <see cref="FileBytes"/> the bytes of a state that is not in use yet. A negative number includes them again.
    /// </summary>
    internal void SetAside(long bytes) => Interlocked.Add(ref _asideBytes, bytes);

    /// <summary>Deletes a file; readers can still finish.</summary>
    internal void DeleteFile(StoreFile file)
    {
        _files.FileSystem.DeleteFile(file.Path);
        Count(-file.Length);
        _corruption.OnDeleted(file.Id);
    }

    /// <summary>Closes an opened file that is not needed after all, and treats it as never opened.</summary>
    internal void Unopen(StoreFile file)
    {
        file.Close();
        Count(-file.Length);
        _unopened.Add(file.Id);
    }

    /// <summary>
    /// Deletes the files of a checkpoint that was not loaded because a received snapshot was newer. Call it once a newer manifest
    /// is durable.
    /// </summary>
    internal void DeleteUnopened() => _unopened.RemoveWhere(id =>
    {
        bool isGone = _files.TryDelete(StoreFormat.FileName(id));
        if (isGone)
            _corruption.OnDeleted(id);

        return isGone;
    });

    /// <summary>Removes everything after <paramref name="length"/> from a file.</summary>
    internal void Truncate(StoreFile file, long length)
    {
        Count(length - file.Length);
        file.Truncate(length);
    }

    /// <summary>Makes a file's appended data durable, and always its name.</summary>
    internal void Sync(StoreFile file) => _files.Sync(file);

    /// <inheritdoc cref="IDataFile.StartWriteback"/>
    internal void StartWriteback(StoreFile file) => _files.StartWriteback(file);

    /// <summary>Makes created and deleted file names durable.</summary>
    internal void SyncNames() => _files.SyncNames();

    /// <summary>
    /// Makes a manifest the current one. All that it names must be durable. If the disk is full (<see cref="FullDisk"/>), the previous
    /// manifest stays current, and nothing of this one remains.
    /// </summary>
    internal void Write(Manifest manifest) => _manifests.Write(manifest with { ClusterId = _clusterId, Member = _member });

    /// <summary>Checks both manifests on disk. Only the thread that writes them.</summary>
    /// <param name="reports">Receives any corruption.</param>
    /// <returns>The number of bytes read.</returns>
    internal int CheckManifests(CorruptionReports reports) => _manifests.Check(reports);

    private StoreFile Track(StoreFile file)
    {
        Count(file.Length);
        lock (_opened)
        {
            _opened.RemoveAll(static other => other.IsClosed);
            _opened.Add(file);
        }

        return file;
    }

    private void TakeLock() => _lock = _files.FileSystem.TryLockOrCreate(_files.PathOf(StoreFormat.Lock))
        ?? throw new StoreException(StoreError.Locked, "store: another process is using the directory", FolderPath);

    private void DeleteLeftovers()
    {
        HashSet<ulong> named = [.. (Current?.Extents ?? []).Select(e => e.File)];
        foreach (string name in _files.FileSystem.List(FolderPath))
        {
            bool isFile = StoreFormat.TryParseName(name, out ulong id);
            if (isFile)
                _lastFile = Math.Max(_lastFile, id);

            bool isTemporary = name == StoreFormat.ManifestTemporary || name.EndsWith(IFileSystem.DeletedExtension, StringComparison.Ordinal);
            if (isTemporary || (isFile && !named.Contains(id)))
                _files.Delete(name);
            else if (isFile)
                _unopened.Add(id);
        }

        _corruption.Read(named, _unopened);
    }
}
