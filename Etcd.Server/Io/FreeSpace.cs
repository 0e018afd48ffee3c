namespace Etcd.Server.Io;

/// <summary>
/// The free space of a member's disks. A dead mount blocks at most one caller; the others get the last values. Thread-safe.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="directories">The directories, each with a name for metrics.</param>
internal sealed class FreeSpace(IFileSystem files, params (string Name, string Path)[] directories)
{
    private volatile (string Name, long Bytes)[] _last = [];
    private int _measuring;

    /// <summary>Omits a directory whose free space is unknown.</summary>
    public IEnumerable<(string Name, long Bytes)> Read()
    {
        if (Interlocked.Exchange(ref _measuring, 1) == 1)
            return _last;

        try
        {
            return _last = [.. directories.Select(d => (d.Name, Bytes: files.FreeBytes(d.Path))).Where(static d => d.Bytes != long.MaxValue)];
        }
        finally
        {
            Volatile.Write(ref _measuring, 0);
        }
    }
}
