using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Keeps the files of segments readable for longer than a single read. Created by the writer thread, or by a reader that holds a pin of the
/// matching index: a file is closed only after such readers are gone and when nothing pins it.
/// </summary>
internal sealed class FilePins : IDisposable
{
    private HashSet<StoreFile>? _files;

    /// <summary>Pins the files of the given segments.</summary>
    public FilePins(IEnumerable<LogSegment> segments)
    {
        _files = [.. segments.Where(static s => s.Extent is not null).Select(static s => s.Extent!.File)];
        foreach (StoreFile file in _files)
            file.Pin();
    }

    /// <summary>Called on any thread when the files are released.</summary>
    public Action Released { get; set; } = static () => { };

    /// <summary>Releases the files. Any thread.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _files, null) is not { } files)
            return;

        foreach (StoreFile file in files)
            file.Unpin();

        Released();
    }
}
