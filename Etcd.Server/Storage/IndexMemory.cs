using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage;

/// <summary>The memory that grows with a store and cannot be evicted: keys, versions, and the tables that locate their records.</summary>
internal static class IndexMemory
{
    /// <summary>An entry in a segment's table.</summary>
    public const int RecordBytes = 16;

    /// <summary>
    /// The memory that deleting a key adds until it is compacted: a table entry, a chunk for two versions, and a share of the
    /// nodes. A key with more versions needs no chunk, so this is an overestimate.
    /// </summary>
    public const int TombstoneBytes = RecordBytes + (8 * Slabs.TombstoneChunkWords) + 4;

    /// <summary>A tombstone's record besides its key, which is in memory until it is written to a file.</summary>
    public const int UnwrittenTombstoneBytes = 16;

    // In the slabs: a key with one version, besides its text; a further version.
    private const int KeyBytes = 48;
    private const int VersionBytes = 18;

    // The checksum and the cache slot of a page, and its share of its segment's objects.
    private const int BytesPerPage = 16;

    /// <summary>The memory of an index and its log. Any thread; approximate while the store is being written.</summary>
    public static long Of(KeyIndex index, RevisionLog log) => Of(index.Slabs.UsedBytes, log.Records, log.UsedBytes);

    /// <summary>The memory of a key in its lease's set.</summary>
    public static long OfLeasedKey(int length) => 96 + length;

    /// <summary>The memory that a put adds if its key is new. Long keys are rounded up to a power of two.</summary>
    public static long OfKey(int length) => Of(KeyBytes + (length > 8 * Slabs.ExactWordsMax ? 2L * length : length), records: 1, dataBytes: 0);

    /// <summary>
    /// Estimates the index memory of a checkpoint, reading one run at a time. It overestimates, because a key counts once per run.
    /// </summary>
    public static long Estimate(StoreFolder folder, PageCache cache)
    {
        long bytes = 0;
        foreach (IGrouping<ulong, ManifestExtent> extents in folder.Current!.Extents.GroupBy(static e => e.File))
        {
            StoreFile file = folder.OpenFile(extents.Key);
            foreach (ManifestExtent extent in extents)
            {
                List<ExtentIndex.KeyCursor> keys = [];
                LogSegment segment = StoreLoader.Open(file, extent, cache, keys);
                bytes += Of(keys.Sum(SlabBytes), segment.Count, segment.UsedBytes);
            }

            folder.Unopen(file);
        }

        return bytes;
    }

    // The tree's nodes add about a quarter to the slabs.
    private static long Of(long slabBytes, long records, long dataBytes) =>
        (slabBytes / 4 * 5) + (records * RecordBytes) + (dataBytes / StoreFormat.PageBytes * BytesPerPage);

    private static long SlabBytes(ExtentIndex.KeyCursor keys)
    {
        long bytes = 0;
        byte[] previous = [];
        do
        {
            bytes += keys.Key.SequenceEqual(previous) ? VersionBytes : KeyBytes + keys.Key.Length;
            previous = keys.Key.ToArray();
        }
        while (keys.MoveNext());

        return bytes;
    }
}
