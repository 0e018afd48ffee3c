using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Storage.Corruption;

/// <summary>Verifies the store of a stopped member, as the <see cref="Scrubber"/> does for a running one. Writes nothing.</summary>
internal static class StoreCheck
{
    private const long CacheBytes = 1L << 20;

    /// <summary>Reads every byte that the newest checkpoint names.</summary>
    /// <param name="folder">The folder, opened but not locked.</param>
    /// <param name="found">Receives each corrupt location.</param>
    /// <param name="read">Called with the number of bytes read so far, and the total.</param>
    public static void Run(StoreFolder folder, Action<StoreCorruption> found, Action<long, long> read)
    {
        var damages = new CorruptionReports { Found = found };
        folder.CheckManifests(damages);
        IReadOnlyList<ManifestExtent> runs = folder.Current?.Extents ?? [];
        long total = runs.Sum(r => (long)r.Place.DataBytes + r.Place.IndexBytes);
        long done = 0;
        var files = new Dictionary<ulong, StoreFile?>();
        var check = new ExtentCheck(damages);
        var cache = new PageCache(CacheBytes);
        try
        {
            foreach (ManifestExtent run in runs)
            {
                if (!files.TryGetValue(run.File, out StoreFile? file))
                    files.Add(run.File, file = Open(folder, run.File, damages));

                if (file is not null && OpenRun(file, run, cache, damages) is { } extent)
                {
                    check.Begin(extent);
                    while (!check.IsDone)
                        check.CheckPages(isLost: true);
                }

                done += (long)run.Place.DataBytes + run.Place.IndexBytes;
                read(done, total);
            }
        }
        finally
        {
            foreach (StoreFile? file in files.Values)
                file?.Close();
        }
    }

    private static StoreFile? Open(StoreFolder folder, ulong id, CorruptionReports damages)
    {
        try
        {
            return folder.OpenUnchecked(id);
        }
        catch (StoreException e)
        {
            damages.Report(e, isLost: true);
            return null;
        }
    }

    private static Extent? OpenRun(StoreFile file, in ManifestExtent run, PageCache cache, CorruptionReports damages)
    {
        long index = run.Place.Offset + run.Place.DataBytes;
        try
        {
            return StoreLoader.Open(file, run, cache, []).Extent;
        }
        catch (StoreException e)
        {
            damages.Report(e, isLost: true);
        }
        catch (InvalidDataException e)
        {
            damages.Report(new StoreException(StoreError.Corrupt, "store: " + e.Message, file.Path, index), isLost: true);
        }

        return null;
    }
}
