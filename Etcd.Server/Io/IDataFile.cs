namespace Etcd.Server.Io;

/// <summary>
/// An open file without a current position: callers pass the offset.
/// <para>A failed sync is fatal and never retried: the kernel may have dropped the pages that it could not write and marked them clean, so a
/// second sync would succeed without the data being on disk. The file is then poisoned: every later write and sync throws
/// (<see cref="FileSystemError.Poisoned"/>), and its owner must stop.</para>
/// </summary>
internal interface IDataFile : IDisposable
{
    /// <summary>The path with which the file was opened. A later rename does not change it.</summary>
    string Path { get; }

    /// <summary>The length in bytes, including preallocated ones.</summary>
    long Length { get; }

    /// <summary>Whether a sync has failed.</summary>
    bool IsPoisoned { get; }

    /// <summary>
    /// Whether a path still leads to this locked file. False only if the system reports no file or a different file there. Never
    /// fails. Any thread.
    /// </summary>
    bool IsAt(string path) => true;

    /// <summary>Reads until <paramref name="buffer"/> is full or the file ends. Returns the number of bytes read.</summary>
    int ReadAt(Span<byte> buffer, long offset);

    /// <summary>Fills <paramref name="buffer"/> from the system's cache, without waiting for the disk.</summary>
    /// <returns>
    /// False if that is not possible, including on an error or at the end of the file. <see cref="ReadAt"/> then gives the reason.
    /// </returns>
    bool TryReadCached(Span<byte> buffer, long offset) => false;

    /// <summary>Asks the system to start reading a range into its cache. Never fails.</summary>
    void Prefetch(long offset, int length)
    {
    }

    /// <summary>Writes all of <paramref name="data"/>, extending the file if needed.</summary>
    void WriteAt(ReadOnlySpan<byte> data, long offset);

    /// <summary>Writes the buffers back to back, with as few system calls as possible.</summary>
    void WriteAt(IReadOnlyList<ReadOnlyMemory<byte>> data, long offset);

    /// <summary>Truncates or extends the file. New bytes read as zeros.</summary>
    void SetLength(long length);

    /// <summary>
    /// Makes the file at least this long and reserves the disk space, so that later writes within it cannot run out of space. New bytes read
    /// as zeros.
    /// </summary>
    void Preallocate(long length);

    /// <summary>Asks the system to start writing to the disk, so that the next sync waits less. Makes nothing durable, and never fails.</summary>
    void StartWriteback()
    {
    }

    /// <summary>Makes the content durable, with only the metadata needed to read it (fdatasync).</summary>
    void DataSync();

    /// <summary>Makes content and all metadata durable (fsync).</summary>
    void FullSync();
}
