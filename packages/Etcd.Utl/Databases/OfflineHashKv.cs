using Etcd.Server.Bolt;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Hashes;
using Etcd.Server.Storage.Index;

namespace Etcd.Utl.Databases;

/// <summary>
/// Computes the hash that a member started on a database would return for HashKV. Reads the history twice, first for its keys and
/// then for the hash, so that only the keys are in memory.
/// </summary>
internal static class OfflineHashKv
{
    /// <summary>Computes the hash.</summary>
    /// <param name="database">The database.</param>
    /// <param name="revision">The last revision to include; zero for the newest.</param>
    /// <exception cref="InvalidDataException">The database is corrupt, or the revision cannot be read.</exception>
    public static HistoryHash Compute(IDatabase database, long revision)
    {
        BoltBucket keys = database.Buckets.FirstOrDefault(b => b.Name == StateBuckets.Key)
            ?? throw new InvalidDataException("the database has no bucket \"key\": it is not etcd's");
        var history = StoreImport.ForCheck();
        BoltCursor cursor = keys.Open();
        while (cursor.MoveNext())
            history.Add(StateBuckets.ReadRevision(cursor.Key, out bool isTombstone), isTombstone, cursor.Value);

        long compacted = Compacted(database);
        long last = Math.Max(history.Revision, compacted);
        if (revision < 0)
            return new HistoryHash(HistoryHasher.OfNothing, compacted, revision);

        long at = revision == 0 ? last : revision;
        if (at < compacted)
            throw new InvalidDataException("mvcc: required revision has been compacted");

        if (at > last)
            throw new InvalidDataException("mvcc: required revision is a future revision");

        return new HistoryHash(Hash(keys, history.Index, compacted, at), compacted, at);
    }

    private static uint Hash(BoltBucket keys, KeyIndex index, long compacted, long at)
    {
        var hasher = new HistoryHasher(index, compacted, at, tombstonesKept: false);
        BoltCursor cursor = keys.Open();
        while (cursor.MoveNext())
        {
            Revision revision = StateBuckets.ReadRevision(cursor.Key, out bool isTombstone);
            if (revision.Main > at)
                break;

            KeyValueCodec.TryRead(cursor.Value, out KeyValueFields fields);
            new IndexReader(index, index.Root).TryFind(fields.Key, out uint key);
            hasher.Add(revision, isTombstone, key, cursor.Value);
        }

        return hasher.Value;
    }

    /// <summary>The last requested compaction. A member finishes it when it starts.</summary>
    private static long Compacted(IDatabase database)
    {
        long last = -1;
        BoltCursor? meta = database.Buckets.FirstOrDefault(b => b.Name == StateBuckets.Meta)?.Open();
        while (meta?.MoveNext() == true)
        {
            if (meta.Key.SequenceEqual("scheduledCompactRev"u8) || meta.Key.SequenceEqual("finishedCompactRev"u8))
                last = Math.Max(last, StateBuckets.ReadRevision(meta.Value, out _).Main);
        }

        return last;
    }
}
