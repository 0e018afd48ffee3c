using Etcd.Server.Io;

namespace Etcd.Server.Wal;

/// <summary>
/// Prepares the next segment in advance: a file named <c>0.tmp</c> or <c>1.tmp</c>, alternately, whose space is preallocated and then filled
/// with zeros, step by step. The first sync over space that is only preallocated must also commit the file system's journal; with written
/// space it need not.
/// <para>Each <see cref="RunOnce"/> does one small step, and may run on another thread than the log's. A failure affects only the file in
/// preparation, which is dropped; the log continues and prepares another.</para>
/// </summary>
internal sealed class SegmentPipeline : IDisposable
{
    internal const int StepBytes = 1024 * 1024;

    // Linux caches a file in units as large as the writes that created them, and each later write and sync processes a whole
    // unit.
    private static readonly byte[] Zeros = new byte[64 * 1024];
    private readonly Lock _lock = new();
    private readonly IFileSystem _files;
    private readonly string _directory;
    private readonly WalOptions _options;
    private Prepared? _next;
    private int _made;

    internal SegmentPipeline(IFileSystem files, string directory, WalOptions options)
    {
        _files = files;
        _directory = directory;
        _options = options;
    }

    /// <summary>Does the next step. Returns whether another one can follow now.</summary>
    /// <param name="zeroedBytes">How much of the file is to be filled with zeros for now.</param>
    public bool RunOnce(long zeroedBytes = long.MaxValue)
    {
        lock (_lock)
        {
            if (_next is null)
            {
                _next = Make();
                return true;
            }

            if (_next.ZeroedTo >= Math.Min(zeroedBytes, _options.SegmentBytes))
                return false;

            try
            {
                _next.ZeroedTo = ZeroStep(_next.File, _next.ZeroedTo, _options);
                return _next.ZeroedTo < _options.SegmentBytes;
            }
            catch
            {
                Drop();
                throw;
            }
        }
    }

    /// <summary>Deletes the file in preparation.</summary>
    public void Dispose()
    {
        lock (_lock)
            Drop();
    }

    /// <summary>Writes one step of zeros from <paramref name="position"/> on, and returns where the next step begins.</summary>
    internal static long ZeroStep(IDataFile file, long position, WalOptions options)
    {
        int bytes = (int)Math.Min(StepBytes, options.SegmentBytes - position);
        for (int at = 0; at < bytes; at += Zeros.Length)
            file.WriteAt(Zeros.AsSpan(0, Math.Min(Zeros.Length, bytes - at)), position + at);

        if (options.SyncMode == SyncMode.Full)
        {
            // Sync each step, so that the log's own syncs never queue behind a whole segment of zeros.
            file.DataSync();
        }

        return position + bytes;
    }

    /// <summary>Returns the prepared file, however much of it is zeroed, or a new one.</summary>
    internal Prepared Take()
    {
        lock (_lock)
        {
            Prepared taken = _next ?? Make();
            _next = null;
            _made++;
            return taken;
        }
    }

    private Prepared Make()
    {
        // Alternate names: the last one was renamed, and may reappear after a crash.
        string path = Path.Combine(_directory, (_made % 2) + WalFormat.TemporaryExtension);
        IDataFile file = _files.TryLockOrCreate(path) ?? throw new FileSystemException(FileSystemError.InUse, "lock", path, "file already locked");
        try
        {
            if (file.Length > 0)
                file.SetLength(0);

            file.Preallocate(_options.SegmentBytes);
            return new Prepared(file, path);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    private void Drop()
    {
        if (_next is not { } dropped)
            return;

        _next = null;
        dropped.File.Dispose();
        try
        {
            _files.DeleteFile(dropped.Path);
        }
        catch (FileSystemException)
        {
            // The next open of the log deletes leftover temporary files.
        }
    }

    internal sealed class Prepared(IDataFile file, string path)
    {
        public IDataFile File { get; } = file;

        public string Path { get; } = path;

        public long ZeroedTo { get; set; }
    }
}
