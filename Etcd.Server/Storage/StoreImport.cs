using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage;

/// <summary>
/// A state that is being built from a stored history and will replace a store's (<see cref="MvccStore.Replace"/>). Add records in history
/// order. Any one thread may build it, because nothing is visible until then.
/// </summary>
internal sealed class StoreImport
{
    private readonly MemoryBudget _budget;
    private readonly bool _isCheck;
    private Revision _last;
    private long _recordsLeftOut;
    private long _otherBytes;

    /// <summary>Beyond this, records are only counted, so that <see cref="RequireComplete"/> can name the memory that they need.</summary>
    public long IndexBytesMax { get; set; } = long.MaxValue;

    /// <summary>Whether nothing is written before the state is in use, however large it is.</summary>
    public bool StaysInMemory { get; set; }

    /// <summary>Creates an empty state in memory.</summary>
    public StoreImport(MemoryBudget? budget = null)
        : this(budget ?? MemoryBudget.Unlimited, writer: null)
    {
    }

    internal StoreImport(MemoryBudget budget, SegmentWriter? writer)
    {
        _budget = budget;
        Writer = writer;
        Index = new KeyIndex(budget);
        Log = new RevisionLog();
    }

    internal StoreImport(MemoryBudget budget, RevisionLog log, IReadOnlyList<StoreFile> files, long revision)
        : this(budget)
    {
        Log = log;
        Files = files;
        _last = new Revision(revision, 0);
    }

    private StoreImport(bool isCheck)
        : this() => _isCheck = isCheck;

    /// <summary>
    /// Creates a state that checks its records as usual but keeps only the index of the keys; for a history larger than the memory.
    /// </summary>
    public static StoreImport ForCheck() => new(isCheck: true);

    /// <summary>The most unwritten bytes to keep in memory while building a state.</summary>
    internal long UnwrittenBytesMax => _budget.ChunkBytes;

    internal KeyIndex Index { get; }

    internal RevisionLog Log { get; private set; }

    /// <summary>The memory of its index.</summary>
    public long MemoryBytes => IndexMemory.Of(Index, Log);

    private bool IsFull => _recordsLeftOut > 0 || MemoryBytes + _otherBytes > IndexBytesMax;

    /// <summary>Size of all added records.</summary>
    public long RecordBytes { get; private set; }

    /// <summary>Writes the state to files; null if it stays in memory.</summary>
    internal SegmentWriter? Writer { get; }

    /// <summary>The files that the state was loaded from.</summary>
    internal IReadOnlyList<StoreFile> Files { get; } = [];

    /// <summary>The keys with leases, if already known.</summary>
    internal IReadOnlyList<LeasedKey>? Leased { get; set; }

    /// <summary>The last revision added, or 1, the empty store's.</summary>
    public long Revision => Math.Max(1, _last.Main);

    /// <summary>Number of keys that exist at the last revision.</summary>
    public long LiveKeys => new IndexReader(Index, Index.Root).LiveCount();

    /// <summary>The same without the unnamed key that marks a raised revision, which clients do not see.</summary>
    public long NamedKeys => LiveKeys - new IndexReader(Index, Index.Root).LiveRank([0]);

    /// <param name="revision">The record's revision, above all previous ones.</param>
    /// <param name="isTombstone">Whether the record deletes its key.</param>
    /// <param name="stored">
    /// The stored bytes: an exact mvccpb.KeyValue, for a tombstone with only the key. Empty for a bumped revision, which is stored as a
    /// version of the unnamed key.
    /// </param>
    /// <exception cref="InvalidDataException">The record is malformed or does not follow the previous ones.</exception>
    public void Add(Revision revision, bool isTombstone, ReadOnlySpan<byte> stored)
    {
        if (revision <= _last || revision.Main < 1 || revision.Sub is < 0 or > int.MaxValue)
            throw new InvalidDataException($"revision {revision} does not follow {_last}");

        if (!KeyValueCodec.TryRead(stored, out KeyValueFields fields))
            throw new InvalidDataException($"the record of revision {revision} is not an encoded KeyValue");

        if (isTombstone)
            AddTombstone(revision, fields.Key);
        else
            AddPut(revision, fields, stored);

        _last = revision;
        RecordBytes += stored.Length;
        if (Log.UnwrittenBytes < UnwrittenBytesMax)
            return;

        if (_isCheck)
            Log = new RevisionLog();
        else
            WriteOut(Log);
    }

    /// <summary>As <see cref="Add"/> while the index is within <see cref="IndexBytesMax"/>.</summary>
    public void AddIfFits(Revision revision, bool isTombstone, ReadOnlySpan<byte> stored)
    {
        if (IsFull)
            _recordsLeftOut++;
        else
            Add(revision, isTombstone, stored);
    }

    /// <summary>Counts memory of the state besides its index.</summary>
    /// <returns>Whether there is room for it. If not, <see cref="RequireComplete"/> fails.</returns>
    public bool HasRoomFor(long bytes)
    {
        _otherBytes += bytes;
        return !IsFull;
    }

    /// <summary>Call after the last <see cref="AddIfFits"/>.</summary>
    /// <exception cref="InsufficientMemoryException">Not all records had room.</exception>
    public void RequireComplete()
    {
        if (IsFull)
            throw _budget.StateTooLarge((MemoryBytes / Math.Max(1, Log.Records) * (Log.Records + _recordsLeftOut)) + _otherBytes);
    }

    /// <summary>Discards the state and everything written for it.</summary>
    public void Discard() => Writer?.Undo();

    /// <summary>Moves the end of a log from memory into this state's files, unless the state stays in memory.</summary>
    internal void WriteOut(RevisionLog log)
    {
        if (Writer is null || StaysInMemory)
            return;

        log.SealLast();
        int first = log.FirstUnwritten();
        SegmentSource[] sources = Array.ConvertAll(log.Segments[first..], static s => new SegmentSource(s, null));
        log.Replace(first, sources, Writer.Copy(sources, keepBlocks: false));
    }

    private void AddPut(Revision revision, in KeyValueFields fields, ReadOnlySpan<byte> stored)
    {
        if (fields.Key.IsEmpty != stored.IsEmpty || fields.Version is < 0 or > KeyVersions.VersionMax)
            throw new InvalidDataException($"the record of revision {revision} has no key, or version {fields.Version}");

        var version = new KeyVersion(revision, fields.CreateRevision, fields.Version, IsTombstone: false, !fields.Lease.IsNone);
        Index.Restore(fields.Key, version, out uint handle);
        Log.Append(revision, stored, tombstone: false, handle);
    }

    // In the log, a tombstone includes its revision, for watchers.
    private void AddTombstone(Revision revision, ReadOnlySpan<byte> key)
    {
        var version = new KeyVersion(revision, Created: 0, Version: 0, IsTombstone: true, HasLease: false);
        if (key.IsEmpty || !Index.Restore(key, version, out uint handle))
            throw new InvalidDataException($"the record of revision {revision} deletes a key that does not exist");

        var fields = new KeyValueFields { Key = key, ModRevision = revision.Main };
        int size = KeyValueCodec.Size(fields);
        KeyValueCodec.Write(Log.Reserve(revision, size), fields);
        Log.Commit(revision, size, tombstone: true, handle);
    }

    /// <summary>The keys that exist at the last revision and have a lease, in key order.</summary>
    /// <exception cref="InsufficientMemoryException">There is no room for them.</exception>
    public IEnumerable<LeasedKey> LeasedKeys()
    {
        if (Leased is not null)
            return Leased;

        var found = new List<LeasedKey>();
        for (IndexWalker walker = new IndexReader(Index, Index.Root).From(default); walker.IsValid; walker.Next())
        {
            if (!walker.IsLive)
                continue;

            KeyVersion version = Index.Versions.Newest(walker.Key);
            if (!version.HasLease)
                continue;

            // Copy the key, because the lease keeps it for as long as it lives.
            KeyValueFields fields = KeyValueCodec.Read(RevisionLog.Read(Log.Segments, version.Modified).Span);
            if (HasRoomFor(IndexMemory.OfLeasedKey(fields.Key.Length)))
                found.Add(new LeasedKey(fields.Lease, fields.Key.ToArray()));
        }

        RequireComplete();
        return found;
    }
}
