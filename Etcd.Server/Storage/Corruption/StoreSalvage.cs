using System.Text;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Corruption;

/// <summary>
/// Reads the intact parts of a store that may be corrupt, run by run and record by record, and reports the rest. Does not change the folder.
/// </summary>
internal static class StoreSalvage
{
    private const long CacheBytes = 8L << 20;

    /// <summary>Reads the folder's newest checkpoint.</summary>
    /// <param name="folder">The folder, opened but not locked.</param>
    /// <param name="into">Receives the records.</param>
    /// <param name="tell">Receives a message for each corrupt location and the keys in it.</param>
    public static void Read(StoreFolder folder, StoreImport into, Action<string> tell)
    {
        var cache = new PageCache(CacheBytes);
        var files = new Dictionary<ulong, StoreFile>();
        bool isWhole = true;
        IReadOnlyList<ManifestExtent> runs = folder.Current!.Extents;
        try
        {
            for (int i = 0; i < runs.Count; i++)
            {
                try
                {
                    isWhole &= ReadRun(folder, runs[i], cache, files, into, tell);
                }
                catch (Exception e) when (e is StoreException or FileSystemException or InvalidDataException)
                {
                    string end = i + 1 < runs.Count ? $"before {runs[i + 1].First.Main}" : $"up to {folder.Revision}";
                    tell($"all records from revision {runs[i].First.Main} on, {end}: {e.Message}");
                    isWhole = false;
                }
            }
        }
        finally
        {
            foreach (StoreFile file in files.Values)
                file.Close();
        }

        // A revision is never reused, even if its record is lost.
        if (!isWhole && into.Revision < folder.Revision)
            into.Add(new Revision(folder.Revision, 0), isTombstone: false, default);
    }

    private static bool ReadRun(
        StoreFolder folder, in ManifestExtent run, PageCache cache, Dictionary<ulong, StoreFile> files, StoreImport into, Action<string> tell)
    {
        if (!files.TryGetValue(run.File, out StoreFile? file))
            files.Add(run.File, file = Open(folder, run.File, tell));

        var keys = new List<ExtentIndex.KeyCursor>();
        LogSegment segment;
        try
        {
            segment = StoreLoader.Open(file, run, cache, keys);
        }
        catch (Exception e) when (e is StoreException or InvalidDataException)
        {
            return ReadWithoutIndex(file, run, into, e.Message, tell);
        }

        Dictionary<int, string>? names = null;
        for (int at = 0; at < segment.Count; at++)
        {
            LogRecord record = segment.Read(at);
            if (record.IsDead)
                continue;

            try
            {
                Add(into, record.Revision, record.IsTombstone, record.ReadBytes().Span);
            }
            catch (StoreException e)
            {
                names ??= NamesIn(keys);
                tell($"key \"{names.GetValueOrDefault(at)}\" at revision {record.Revision.Main}: {e.Message}");
            }
        }

        return names is null;
    }

    // A corrupt head loses nothing: it holds only the file's own number.
    private static StoreFile Open(StoreFolder folder, ulong id, Action<string> tell)
    {
        StoreFile file = folder.OpenUnchecked(id);
        try
        {
            file.CheckHead();
        }
        catch (StoreException e)
        {
            tell($"a file header (no data is lost): {e.Message}");
        }

        return file;
    }

    /// <summary>Reads records without the index and its checksums. Sub-revisions follow from the order.</summary>
    private static bool ReadWithoutIndex(StoreFile file, in ManifestExtent run, StoreImport into, string why, Action<string> tell)
    {
        byte[] data = new byte[run.Place.DataBytes];
        file.ReadExactly(data, run.Place.Offset);
        var last = default(Revision);
        int count = 0;
        for (int at = 0; at < data.Length; count++)
        {
            ReadOnlySpan<byte> record = data.AsSpan(at, KeyValueCodec.FirstLength(data.AsSpan(at)));
            if (record.IsEmpty || !KeyValueCodec.TryRead(record, out KeyValueFields fields) || fields.ModRevision < Math.Max(last.Main, run.First.Main))
            {
                tell($"all records after revision {last.Main}, up to the next run: {why}");
                return false;
            }

            last = new Revision(fields.ModRevision, count == 0 ? run.First.Sub : fields.ModRevision == last.Main ? last.Sub + 1 : 0);
            if (!LogSegment.IsDead(run.Dead, count))
                Add(into, last, fields.Version == 0, record);

            at += record.Length;
        }

        tell($"the checksums of the records from revision {run.First.Main} to {last.Main}, which are in the snapshot as they were found: {why}");
        return true;
    }

    private static void Add(StoreImport into, Revision revision, bool isTombstone, ReadOnlySpan<byte> record)
    {
        try
        {
            into.Add(revision, isTombstone, LogSegment.Stored(record, isTombstone));
        }
        catch (InvalidDataException) when (isTombstone)
        {
            // The key that it deletes is lost, too.
        }
    }

    private static Dictionary<int, string> NamesIn(List<ExtentIndex.KeyCursor> keys)
    {
        var names = new Dictionary<int, string>();
        foreach (ExtentIndex.KeyCursor key in keys)
        {
            do
            {
                names[key.At] = Encoding.UTF8.GetString(key.Key);
            }
            while (key.MoveNext());
        }

        return names;
    }
}
