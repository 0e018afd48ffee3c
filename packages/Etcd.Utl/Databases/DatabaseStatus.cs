using System.Text;
using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Times;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Databases;

/// <summary>The status of a database, as <c>snapshot status</c> shows it.</summary>
/// <param name="Hash">CRC-32C over the names, keys and values of all buckets, in order.</param>
/// <param name="Revision">The last revision.</param>
/// <param name="TotalKey">Number of keys that exist at that revision.</param>
/// <param name="TotalSize">Size of the database in bytes.</param>
/// <param name="Version">The version of its schema; empty below 3.6.</param>
internal readonly record struct DatabaseStatus(uint Hash, long Revision, long TotalKey, long TotalSize, string Version)
{
    /// <summary>When the last revision was written, to the second; null if the database does not record that, like etcd's.</summary>
    public DateTimeOffset? Time { get; private init; }

    /// <summary>Reads and checks a whole database.</summary>
    /// <param name="database">The database.</param>
    /// <exception cref="InvalidDataException">It is corrupt, or not etcd's.</exception>
    public static DatabaseStatus Of(IDatabase database)
    {
        try
        {
            return Read(database);
        }
        catch (InvalidDataException e)
        {
            // bbolt's check continues after an error; this one stops at the first.
            throw new InvalidDataException("snapshot file integrity check failed. 1 errors found.\n" + e.Message, e);
        }
    }

    /// <summary>Checks a snapshot as a restore does, with the hash at its end.</summary>
    /// <param name="path">The file.</param>
    /// <exception cref="IOException">It cannot be read.</exception>
    /// <exception cref="InvalidDataException">It is corrupt, or no snapshot.</exception>
    public static DatabaseStatus OfSnapshot(string path)
    {
        EtcdDatabase.RequireHash(path);
        using var database = EtcdDatabase.Open(path, LockWait.Default);
        return Of(database);
    }

    private static DatabaseStatus Read(IDatabase database)
    {
        uint hash = 0;
        long revision = 0;
        string version = "";
        var keys = StoreImport.ForCheck();
        var times = new TimeRecords();
        foreach (BoltBucket bucket in database.Buckets)
        {
            hash = Crc32C.Append(hash, Encoding.Latin1.GetBytes(bucket.Name));
            BoltCursor cursor = bucket.Open();
            while (cursor.MoveNext())
            {
                hash = Crc32C.Append(Crc32C.Append(hash, cursor.Key), cursor.Value);
                if (bucket.Name == StateBuckets.Key)
                {
                    Revision at = StateBuckets.ReadRevision(cursor.Key, out bool isTombstone);
                    // A restore that raises the revision leaves an empty record, which is not a key.
                    if (!cursor.Value.IsEmpty)
                        keys.Add(at, isTombstone, cursor.Value);

                    revision = at.Main;
                }
                else if (bucket.Name == TimeRecords.Bucket)
                {
                    times.Take(cursor.Key, cursor.Value);
                }
                else if (bucket.Name == StateBuckets.Meta && cursor.Key.SequenceEqual("storageVersion"u8))
                {
                    version = Encoding.UTF8.GetString(cursor.Value);
                }
            }
        }

        return new DatabaseStatus(hash, revision, keys.LiveKeys, database.Bytes, version) { Time = TimeOf(times, revision) };
    }

    private static DateTimeOffset? TimeOf(TimeRecords times, long revision) =>
        times.Revision == revision && times.Blocks.Count > 0 && times.Blocks[^1].Rows()[^1] is { Untimed: 0 } last
            ? DateTimeOffset.FromUnixTimeSeconds(last.Second)
            : null;
}
