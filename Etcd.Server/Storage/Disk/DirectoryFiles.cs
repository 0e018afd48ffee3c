using Etcd.Server.Io;

namespace Etcd.Server.Storage.Disk;

/// <summary>Accesses the files of one directory by name. Skips the syncs if the store does not need them. Any thread.</summary>
internal sealed class DirectoryFiles(IFileSystem files, string folder, bool syncs)
{
    public string FolderPath => folder;

    public IFileSystem FileSystem => files;

    public string PathOf(string name) => Path.Combine(folder, name);

    public bool Exists(string name) => files.FileExists(PathOf(name));

    public IDataFile Open(string name, FileOpenMode mode) => files.Open(PathOf(name), mode);

    /// <summary>Reads a small file. Empty if it does not exist.</summary>
    public byte[] Read(string name)
    {
        if (!Exists(name))
            return [];

        using IDataFile file = Open(name, FileOpenMode.Read);
        byte[] bytes = new byte[file.Length];
        return bytes[..file.ReadAt(bytes, 0)];
    }

    /// <summary>Replaces a file atomically and durably.</summary>
    /// <param name="name">The file.</param>
    /// <param name="temporary">Its name while it is being written. If the disk is full, nothing of it remains.</param>
    /// <param name="bytes">The content.</param>
    public void Replace(string name, string temporary, byte[] bytes)
    {
        try
        {
            using (IDataFile file = Open(temporary, FileOpenMode.CreateOrTruncate))
            {
                file.WriteAt(bytes, 0);
                FullSync(file);
            }

            files.Rename(PathOf(temporary), PathOf(name));
        }
        catch (FileSystemException e) when (FullDisk.Is(e))
        {
            TryDelete(temporary);
            throw;
        }

        SyncNames();
    }

    public void Delete(string name) => files.DeleteFile(PathOf(name));

    /// <summary>Deletes a file if it exists.</summary>
    /// <returns>False if even that needed space that the disk does not have.</returns>
    public bool TryDelete(string name) => !Exists(name) || FullDisk.Try(() => Delete(name));

    /// <summary>Makes a new file durable.</summary>
    public void FullSync(IDataFile file)
    {
        if (syncs)
            file.FullSync();
    }

    /// <summary>Makes a segment file's appended data durable.</summary>
    public void Sync(StoreFile file)
    {
        if (syncs)
            file.Sync();
    }

    /// <inheritdoc cref="IDataFile.StartWriteback"/>
    public void StartWriteback(StoreFile file)
    {
        if (syncs)
            file.StartWriteback();
    }

    /// <summary>Makes created and deleted file names durable.</summary>
    public void SyncNames()
    {
        if (syncs)
            files.SyncDirectory(folder);
    }
}
