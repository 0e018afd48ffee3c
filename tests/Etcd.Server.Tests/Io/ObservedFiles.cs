using Etcd.Server.Io;

namespace Etcd.Server.Tests.Io;

/// <summary>A file system that counts reads and syncs, and fails reads on demand.</summary>
internal sealed class ObservedFiles(IFileSystem inner) : IFileSystem
{
    public bool Fails { get; set; }

    public long ReadBytes { get; set; }

    public int DataSyncs { get; private set; }

    public IDataFile Open(string path, FileOpenMode mode) => new ObservedFile(this, inner.Open(path, mode));

    public IDataFile? TryOpenLocked(string path, FileOpenMode mode) => inner.TryOpenLocked(path, mode);

    public bool FileExists(string path) => inner.FileExists(path);

    public bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public void CreateDirectory(string path) => inner.CreateDirectory(path);

    public IReadOnlyList<string> List(string directory) => inner.List(directory);

    public void Rename(string from, string to) => inner.Rename(from, to);

    public void DeleteFile(string path) => inner.DeleteFile(path);

    public void DeleteDirectory(string path) => inner.DeleteDirectory(path);

    public long FreeBytes(string directory) => inner.FreeBytes(directory);

    public void SyncDirectory(string path) => inner.SyncDirectory(path);

    private sealed class ObservedFile(ObservedFiles files, IDataFile inner) : IDataFile
    {
        public string Path => inner.Path;

        public long Length => inner.Length;

        public int ReadAt(Span<byte> buffer, long offset)
        {
            if (files.Fails)
                throw new FileSystemException(FileSystemError.Device, "read", Path, "input/output error");

            files.ReadBytes += buffer.Length;
            return inner.ReadAt(buffer, offset);
        }

        public void WriteAt(ReadOnlySpan<byte> bytes, long offset) => inner.WriteAt(bytes, offset);

        public void WriteAt(IReadOnlyList<ReadOnlyMemory<byte>> parts, long offset) => inner.WriteAt(parts, offset);

        public void SetLength(long length) => inner.SetLength(length);

        public bool IsPoisoned => inner.IsPoisoned;

        public void Preallocate(long length) => inner.Preallocate(length);

        public void DataSync()
        {
            files.DataSyncs++;
            inner.DataSync();
        }

        public void FullSync() => inner.FullSync();

        public void Dispose() => inner.Dispose();
    }
}
