using System.Globalization;
using System.Security.Cryptography;
using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Snapshots.Transfer;

/// <summary>
/// Stores snapshots received from other members: first under a temporary name and then, once durable, as
/// <c>{index in 16 hexadecimal digits}.snap.db</c>, as in etcd. It never creates the folder, which would bring back part of a deleted data
/// directory. Any thread.
/// </summary>
internal sealed class SnapshotFolder(IFileSystem files, string path)
{
    private const string UnfinishedPrefix = "tmp-peer-snapshot-";

    // Each start deletes files with this extension, in case no other snapshot ever arrives.
    private const string UnfinishedExtension = ".tmp";

    private readonly Lock _gate = new();
    private bool _prepared;
    private int _count;

    /// <summary>Creates a file.</summary>
    /// <param name="bytes">The expected size; zero if unknown.</param>
    /// <exception cref="FileSystemException">Thrown if there is no room (<see cref="FileSystemError.NoSpace"/>), among others.</exception>
    public Incoming Begin(long bytes = 0)
    {
        string name;
        lock (_gate)
        {
            if (!_prepared)
            {
                Prepare();
                _prepared = true;
            }

            name = UnfinishedPrefix + (++_count).ToString(CultureInfo.InvariantCulture) + UnfinishedExtension;
        }

        var space = new DiskSpaceCheck(files, path, bytes);
        string unfinished = Path.Combine(path, name);
        return new Incoming(this, unfinished, files.Open(unfinished, FileOpenMode.CreateOrTruncate), space);
    }

    /// <summary>Deletes files that a crash left incomplete.</summary>
    private void Prepare()
    {
        foreach (string left in files.List(path).Where(n => n.StartsWith(UnfinishedPrefix, StringComparison.Ordinal)))
            files.DeleteFile(Path.Combine(path, left));
    }

    /// <summary>A file that is being received. It is deleted if disposed before <see cref="Finish"/>. One thread at a time.</summary>
    internal sealed class Incoming(SnapshotFolder folder, string unfinished, IDataFile file, DiskSpaceCheck space) : IDisposable
    {
        private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        private bool _finished;

        public long Length { get; private set; }

        /// <exception cref="FileSystemException">Thrown if there is no more room (<see cref="FileSystemError.NoSpace"/>), among others.</exception>
        public void Write(ReadOnlySpan<byte> bytes)
        {
            space.Check(Length);
            file.WriteAt(bytes, Length);
            _hash.AppendData(bytes);
            Length += bytes.Length;
        }

        /// <summary>Makes the content so far durable. May run concurrently with <see cref="Write"/>.</summary>
        public void Sync() => file.DataSync();

        /// <summary>Appends the SHA-256, makes the file durable under its final name, and returns its path. Blocks on the disk.</summary>
        /// <param name="index">The last entry included.</param>
        /// <param name="syncs">Receives the duration of the sync.</param>
        /// <param name="clock">The clock.</param>
        public string Finish(LogIndex index, DurationHistogram syncs, TimeProvider clock)
        {
            file.SetLength(Length);
            file.WriteAt(_hash.GetHashAndReset(), Length);
            long began = clock.GetTimestamp();
            file.FullSync();
            syncs.Observe(clock.GetElapsedTime(began));
            file.Dispose();
            string name = Path.Combine(folder.FolderPath, index.Value.ToString("x16", CultureInfo.InvariantCulture) + ".snap.db");
            folder.Files.Rename(unfinished, name);
            _finished = true;
            folder.Files.SyncDirectory(folder.FolderPath);
            return name;
        }

        /// <inheritdoc/>
        public void Dispose()
        {
            _hash.Dispose();
            if (!_finished)
            {
                file.Dispose();
                folder.Files.DeleteFile(unfinished);
            }
        }
    }

    private IFileSystem Files => files;

    private string FolderPath => path;
}
