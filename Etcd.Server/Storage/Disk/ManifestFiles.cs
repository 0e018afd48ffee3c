using Etcd.Server.Io;
using Etcd.Server.Storage.Corruption;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// The manifest and its copy. Only the manifest says which bytes count, so one flipped bit could cost the whole store. A copy is therefore
/// written under another name, after the manifest is durable and before any file is deleted that the previous manifest names. Either of the
/// two names a complete state that the log can continue from. One thread at a time.
/// </summary>
internal sealed class ManifestFiles(DirectoryFiles files)
{
    private byte[] _found = [];
    private byte[]? _toRestore;

    /// <summary>The newest manifest; null if there is none.</summary>
    public Manifest? Current { get; private set; }

    /// <summary>The corruption of the manifest, if its copy is used instead.</summary>
    public StoreException? Corruption { get; private set; }

    public IEnumerable<string> Paths => [files.PathOf(StoreFormat.Manifest), files.PathOf(StoreFormat.ManifestCopy)];

    /// <summary>Reads the manifest, or its copy if it is corrupt or missing. Writes nothing.</summary>
    /// <exception cref="StoreException">Its version is unknown, or both are corrupt.</exception>
    public void Load()
    {
        _found = files.Read(StoreFormat.Manifest);
        Current = Find();
    }

    /// <summary>Prepares the files for writing. The folder must be locked.</summary>
    /// <exception cref="StoreException">Another process has written a checkpoint since <see cref="Load"/>.</exception>
    public void Begin()
    {
        if (!files.Read(StoreFormat.Manifest).AsSpan().SequenceEqual(_found))
            throw new StoreException(StoreError.Locked, "store: another process has just written to the directory", files.FolderPath);

        // After a crash between the two writes, the copy names files that are about to be deleted, so it could not replace a corrupt manifest.
        if (_found.Length > 0 && Corruption is null && !IsCopy(_found))
            WriteCopy(_found);

        _found = [];
    }

    /// <summary>Writes the manifest again if it was corrupt or missing. Call once the folder has nothing else to read.</summary>
    public void Restore()
    {
        if (_toRestore is not { } bytes)
            return;

        // If there is no room, leave it: the next checkpoint writes both.
        FullDisk.Try(() => Place(bytes, StoreFormat.Manifest));
        _toRestore = null;
    }

    /// <summary>Makes a manifest the current one. If the disk is full, the previous one stays current, and nothing of this one remains.</summary>
    public void Write(Manifest manifest)
    {
        byte[] bytes = manifest.Encode();
        Place(bytes, StoreFormat.Manifest);
        WriteCopy(bytes);
        Current = manifest with { Meta = [], Extents = [] };
    }

    /// <summary>Checks both files.</summary>
    /// <param name="reports">Receives any corruption.</param>
    /// <returns>The number of bytes read.</returns>
    public int Check(CorruptionReports reports)
    {
        if (Current is null)
            return 0;

        int read = 0;
        foreach (string name in new[] { StoreFormat.Manifest, StoreFormat.ManifestCopy })
        {
            // The copy may be missing because the disk was full.
            if (name == StoreFormat.ManifestCopy && !files.Exists(name))
                continue;

            string path = files.PathOf(name);
            try
            {
                byte[] bytes = files.Read(name);
                read += bytes.Length;
                Manifest.Check(bytes, path);
            }
            catch (StoreException e)
            {
                reports.Report(e, isLost: false);
            }
            catch (FileSystemException e)
            {
                reports.Report(new StoreException(StoreError.Corrupt, "store: " + e.Message, path, 0), isLost: false);
            }
        }

        return read;
    }

    private Manifest? Find()
    {
        string path = files.PathOf(StoreFormat.Manifest);
        bool isThere = files.Exists(StoreFormat.Manifest);
        try
        {
            if (isThere)
                return Manifest.Decode(_found, path);
        }
        catch (StoreException e) when (e.Error == StoreError.Corrupt)
        {
            if (FindCopy(e) is { } copy)
                return copy;

            throw;
        }

        return FindCopy(new StoreException(StoreError.Corrupt, "store: the manifest is missing", path));
    }

    private Manifest? FindCopy(StoreException why)
    {
        byte[] bytes = files.Read(StoreFormat.ManifestCopy);
        if (bytes.Length == 0)
            return null;

        try
        {
            var copy = Manifest.Decode(bytes, files.PathOf(StoreFormat.ManifestCopy));
            Corruption = why;
            _toRestore = bytes;
            return copy;
        }
        catch (StoreException) when (_found.Length > 0)
        {
            // If both are corrupt, report the first.
            return null;
        }
    }

    private bool IsCopy(byte[] bytes)
    {
        try
        {
            return files.Read(StoreFormat.ManifestCopy).AsSpan().SequenceEqual(bytes);
        }
        catch (FileSystemException)
        {
            return false;
        }
    }

    private void WriteCopy(byte[] bytes)
    {
        try
        {
            Place(bytes, StoreFormat.ManifestCopy);
        }
        catch (FileSystemException e) when (FullDisk.Is(e))
        {
            // The manifest is in effect even if the copy fails. Delete the old copy, because it names files that are about to be
            // deleted.
            files.TryDelete(StoreFormat.ManifestCopy);
        }
    }

    private void Place(byte[] bytes, string name) => files.Replace(name, StoreFormat.ManifestTemporary, bytes);
}
