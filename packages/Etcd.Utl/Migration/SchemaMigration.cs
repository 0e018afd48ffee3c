using System.Text;
using Etcd.CommandLine.Output;
using Etcd.Server.Bolt;
using Etcd.Server.Commands;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Migration;

/// <summary>
/// Changes the storage version of an etcd data directory. Between 3.5 and 3.7 only the version record differs: 3.5 has no such
/// record, and later versions refuse a database that is newer than they are.
/// </summary>
internal static class SchemaMigration
{
    // InternalRaftRequest.downgrade_version_test, the only command that 3.5 does not know. It names the version that it needs.
    private const int VersionTestField = 9900;

    private static readonly Version First = new(3, 5);
    private static readonly Version FirstWithRecord = new(3, 6);
    private static readonly Version Last = new(3, 7);

    /// <summary>Changes the version. If that fails, the database stays as it was.</summary>
    /// <param name="folder">The folder.</param>
    /// <param name="target">The new version.</param>
    /// <param name="isForced">Whether to record the version even if etcd might not read the folder then.</param>
    /// <param name="wait">How long to wait if the database is in use.</param>
    /// <param name="progress">Receives the amount written.</param>
    /// <returns>The version that it had.</returns>
    /// <exception cref="InvalidDataException">The version cannot be changed.</exception>
    public static Version Run(StoppedDataDirectory folder, Version target, bool isForced, LockWait wait, Progress progress)
    {
        using var database = EtcdDatabase.Open(folder.Database.FilePath, wait);
        BoltBucket meta = database.Buckets.FirstOrDefault(b => b.Name == StateBuckets.Meta)
            ?? throw new InvalidDataException("the database has no bucket \"meta\": it is not etcd's");
        SortedDictionary<string, byte[]> records = Read(meta);
        Version current = VersionOf(records);
        if (current == target)
            return current;

        if (!isForced)
            Check(folder, current, target);

        if (target < FirstWithRecord)
            records.Remove(StateBuckets.StorageVersion);
        else
            records[StateBuckets.StorageVersion] = Encoding.ASCII.GetBytes($"{target.Major}.{target.Minor}.0");

        var changed = BoltBucket.Of(StateBuckets.Meta, [.. records.Select(r => KeyValuePair.Create(Encoding.Latin1.GetBytes(r.Key), r.Value))]);
        DatabaseRewrite.Run(folder, database, database.Buckets.Select(b => b == meta ? changed : b), progress);
        return current;
    }

    private static SortedDictionary<string, byte[]> Read(BoltBucket meta)
    {
        var records = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
        BoltCursor cursor = meta.Open();
        while (cursor.MoveNext())
            records[Encoding.Latin1.GetString(cursor.Key)] = cursor.Value.ToArray();

        return records;
    }

    private static Version VersionOf(SortedDictionary<string, byte[]> meta)
    {
        if (meta.TryGetValue(StateBuckets.StorageVersion, out byte[]? text) && Version.TryParse(Encoding.Latin1.GetString(text), out Version? recorded))
            return new Version(recorded.Major, recorded.Minor);

        // Before 3.5 there is no term. 3.5 adds it with its first snapshot.
        return meta.TryGetValue(StateBuckets.Term, out byte[]? term) && term.AsSpan().ContainsAnyExcept((byte)0)
            ? First
            : throw new InvalidDataException("missing term information");
    }

    private static void Check(StoppedDataDirectory folder, Version current, Version target)
    {
        if (current.Major != target.Major)
            throw new InvalidDataException("cannot create migration plan: changing major storage version is not supported");

        if (target > Last || current > Last)
        {
            Version unknown = current > Last ? current : new Version(Last.Major, Last.Minor + 1);
            throw new InvalidDataException($"cannot create migration plan: version \"{unknown}.0\" is not supported");
        }

        if (target < current && NeededBy(folder) is { } needed && target < needed)
        {
            throw new InvalidDataException(
                $"cannot downgrade storage, WAL contains newer entries, as the target version ({target}.0) is lower than the version ({needed}.0) detected from WAL logs");
        }
    }

    /// <summary>The version that the entries after the last snapshot need; null if any will do.</summary>
    private static Version? NeededBy(StoppedDataDirectory folder)
    {
        IReadOnlyList<WalSnapshotMark> marks = WriteAheadLog.ValidSnapshots(folder.Files, folder.Folders.Wal);
        WalSnapshotMark mark = marks.Count > 0 ? marks[^1] : WalSnapshotMark.Beginning;
        Version? needed = null;
        foreach (Entry entry in WriteAheadLog.Read(folder.Files, folder.Folders.Wal, mark, IsVersionTest).Entries)
        {
            if (!entry.Data.IsEmpty && VersionTest(entry) is var version && !(needed > version))
                needed = version;
        }

        return needed;
    }

    private static bool IsVersionTest(Entry entry) =>
        entry.Type == EntryType.Normal && !entry.Data.IsEmpty && CommandReader.PeekField(entry.Data.Span) == VersionTestField;

    private static Version VersionTest(Entry entry)
    {
        try
        {
            Protocol.Etcdserverpb.InternalRaftRequest request = Protocol.Etcdserverpb.InternalRaftRequest.Parser.ParseFrom(entry.Data.Span);
            return Version.TryParse(request.DowngradeVersionTest?.Ver, out Version? named) && new Version(named.Major, named.Minor) is var needed && needed > FirstWithRecord
                ? needed
                : FirstWithRecord;
        }
        catch (Google.Protobuf.InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"entry {entry.Index} of the log cannot be read: {e.Message}", e);
        }
    }
}
