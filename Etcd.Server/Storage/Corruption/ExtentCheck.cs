using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Corruption;

/// <summary>
/// Checks one run of records on disk after another, in small steps, and reports corruption. Only for the <see cref="Scrubber"/>.
/// </summary>
internal sealed class ExtentCheck(CorruptionReports damages)
{
    // Small enough not to delay a checkpoint for long, large enough to need few reads.
    private const int PagesMax = 32;

    private readonly byte[] _pages = new byte[PagesMax * StoreFormat.PageBytes];
    private byte[] _index = [];
    private StoreFile? _file;
    private int _page;

    /// <summary>The run that is being checked.</summary>
    public Extent? Extent { get; private set; }

    /// <summary>Whether all pages of the run were checked.</summary>
    public bool IsDone => Extent is { } extent && (long)_page * StoreFormat.PageBytes >= extent.Place.DataBytes;

    /// <summary>Forgets the run and its file.</summary>
    public void Restart()
    {
        Extent = null;
        _file = null;
    }

    /// <summary>
    /// Begins a run. Checks its index, and the head of its file if the last run was in another one: only a restart reads them, and they are
    /// also in memory.
    /// </summary>
    /// <param name="extent">The run.</param>
    /// <param name="page">The page of its records to begin with.</param>
    /// <returns>Number of bytes read.</returns>
    public int Begin(Extent extent, int page = 0)
    {
        Extent = extent;
        _page = page;
        int read = extent.Place.IndexBytes;
        try
        {
            if (extent.File != _file)
            {
                _file = extent.File;
                read += StoreFormat.FileHeadBytes;
                extent.File.CheckHead();
            }
        }
        catch (StoreException e)
        {
            damages.Report(e, isLost: false, extent);
        }

        try
        {
            extent.CheckIndex(ref _index);
        }
        catch (StoreException e)
        {
            damages.Report(e, isLost: false, extent);
        }

        return read;
    }

    /// <summary>Checks the next pages of the run.</summary>
    /// <param name="isLost">Whether the records are not in memory.</param>
    /// <returns>Number of bytes read.</returns>
    public int CheckPages(bool isLost)
    {
        Extent extent = Extent!;
        int start = _page * StoreFormat.PageBytes;
        int length = Math.Min(_pages.Length, extent.Place.DataBytes - start);
        try
        {
            extent.CheckPages(_page, _pages.AsSpan(0, length));
            _page += PagesMax;
        }
        catch (StoreException e)
        {
            damages.Report(e, isLost, extent);
            long page = ((e.Offset ?? 0) - extent.Place.Offset) / StoreFormat.PageBytes;
            _page = (int)Math.Max(page, _page) + 1;
        }

        // A run that consists only of marks has no bytes, but the pass must continue.
        return Math.Max(1, length);
    }
}
