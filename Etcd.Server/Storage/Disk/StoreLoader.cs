using Etcd.Server.Admission;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Loads a checkpoint from the indexes of its runs, without reading any record. It merges the indexes, each in key order, so that the key
/// index receives its keys in ascending order.
/// </summary>
internal sealed class StoreLoader
{
    private readonly StoreImport _import;
    private readonly KeyIndexBuilder _index;
    private readonly KeyMerge _merge;
    private readonly long _bytesMax;
    private long _leaseBytes;

    private StoreLoader(StoreImport import, List<ExtentIndex.KeyCursor> runs, long bytesMax)
    {
        _bytesMax = bytesMax;
        _import = import;
        _index = new KeyIndexBuilder(import.Index);
        _merge = new KeyMerge(runs);
    }

    /// <summary>Loads the folder's newest checkpoint.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="cache">Serves later reads of the records.</param>
    /// <param name="budget">Limits the index.</param>
    /// <exception cref="StoreException">A file is missing or corrupt.</exception>
    public static StoreImport Load(StoreFolder folder, PageCache cache, MemoryBudget budget)
    {
        var files = new Dictionary<ulong, StoreFile>();
        try
        {
            return Load(folder, cache, budget, files);
        }
        catch (Exception e) when (e is StoreException or OutOfMemoryException)
        {
            // Another state may take this one's place; then the files must be deletable.
            foreach (StoreFile file in files.Values)
                folder.Unopen(file);

            throw;
        }
    }

    private static StoreImport Load(StoreFolder folder, PageCache cache, MemoryBudget budget, Dictionary<ulong, StoreFile> files)
    {
        Manifest manifest = folder.Current!;
        var segments = new LogSegment[manifest.Extents.Count];
        var cursors = new List<ExtentIndex.KeyCursor>(segments.Length);
        long indexBytes = 0;
        var last = default(Revision);
        for (int i = 0; i < segments.Length; i++)
        {
            ManifestExtent extent = manifest.Extents[i];
            if (!files.TryGetValue(extent.File, out StoreFile? file))
                files.Add(extent.File, file = folder.OpenFile(extent.File));

            try
            {
                segments[i] = Open(file, extent, cache, cursors);
                // Each run repeats its keys, so together their indexes can be far larger than the one that is built from them.
                indexBytes += extent.Place.IndexBytes;
                if (indexBytes > budget.QueueBytes && cursors is [.., var cursor] && cursor.Segment == segments[i])
                    cursor.Release();

                if (segments[i].First <= last)
                    throw new InvalidDataException($"the run of {segments[i].First} does not follow {last}");

                last = segments[i].Last;
            }
            catch (InvalidDataException e)
            {
                throw new StoreException(StoreError.Corrupt, "store: " + e.Message, file.Path, extent.Place.Offset + extent.Place.DataBytes);
            }
        }

        var import = new StoreImport(budget, new RevisionLog(segments), [.. files.Values], manifest.Revision);
        try
        {
            new StoreLoader(import, cursors, budget.UsableBytes).Merge();
        }
        catch (InvalidDataException e)
        {
            throw new StoreException(StoreError.Corrupt, "store: " + e.Message, folder.FolderPath);
        }

        return import;
    }

    /// <summary>Opens a run.</summary>
    /// <param name="file">Its file.</param>
    /// <param name="extent">Its entry in the manifest.</param>
    /// <param name="cache">Serves later reads of its records.</param>
    /// <param name="cursors">Receives a cursor at the first of its keys.</param>
    /// <exception cref="StoreException">Its index is corrupt.</exception>
    /// <exception cref="InvalidDataException">Its index is corrupt.</exception>
    public static LogSegment Open(StoreFile file, in ManifestExtent extent, PageCache cache, List<ExtentIndex.KeyCursor> cursors)
    {
        ExtentPlace place = extent.Place;
        byte[] index = LargeArrayAllocator.Bytes(place.IndexBytes);
        file.ReadExactly(index, place.Offset + place.DataBytes);
        if (Crc32C.Append(0, index) != place.IndexCrc)
            throw new StoreException(StoreError.Corrupt, "store: checksum mismatch of an index", file.Path, place.Offset + place.DataBytes);

        LogSegment segment = ExtentIndex.ReadTable(index, extent.First, out uint[] crcs, out int keys);
        if (segment.UsedBytes != place.DataBytes || crcs.Length != (place.DataBytes + StoreFormat.PageBytes - 1) / StoreFormat.PageBytes)
            throw new InvalidDataException("the index is of other records");

        segment.Place(new Extent(cache, file, place, crcs));
        if (extent.Dead is { } dead)
            segment.SetDead(dead);

        var cursor = new ExtentIndex.KeyCursor(index, keys, segment);
        if (cursor.MoveNext())
            cursors.Add(cursor);

        return segment;
    }

    private void Merge()
    {
        var leased = new List<LeasedKey>();
        byte[] key = [];
        LeaseId lease = LeaseId.None;
        for (; _merge.Current is { } top; _merge.MoveNext())
        {
            if (!lease.IsNone && !top.Key.SequenceEqual(key))
            {
                leased.Add(new LeasedKey(lease, key));
                _leaseBytes += IndexMemory.OfLeasedKey(key.Length);
                lease = LeaseId.None;
            }

            Add(top);
            lease = top.Record.IsTombstone ? LeaseId.None : top.Lease;
            if (!lease.IsNone)
                key = top.Key.ToArray();
        }

        if (!lease.IsNone)
            leased.Add(new LeasedKey(lease, key));

        _index.Finish();
        _import.Leased = leased;
    }

    private void Add(ExtentIndex.KeyCursor top)
    {
        // Stop before the heap is full: another thread might fail first, and the member could not name the memory that it needs.
        if (_import.Index.Slabs.UsedBytes + (_import.Log.Records * IndexMemory.RecordBytes) + _leaseBytes > _bytesMax)
            throw new InsufficientMemoryException();

        LogRecord record = top.Record;
        var version = new KeyVersion(record.Revision, top.Created, top.Version, record.IsTombstone, !top.Lease.IsNone);
        if (!_index.TryAdd(top.Key, version, out uint handle))
            throw new InvalidDataException($"the record of revision {record.Revision} deletes a key that does not exist");

        top.Segment.SetKey(top.At, handle);
    }
}
