using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcd.Server.Alarms;
using Etcd.Server.Auth;
using Etcd.Server.Bolt;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Times;
using Google.Protobuf;

namespace Etcd.Server.Snapshots.State;

/// <summary>The parts of a state, read from an etcd database. The database is read completely before any part is used.</summary>
internal sealed class StateImport
{
    private StateImport(StoreImport store) => Store = store;

    public StoreImport Store { get; }

    public List<LeaseRecord> Leases { get; } = [];

    public List<Member> Members { get; } = [];

    public List<RaisedAlarm> Alarms { get; } = [];

    /// <summary>Users and roles.</summary>
    public AuthRecords.Reader Auth { get; } = new();

    /// <summary>The ids of former members.</summary>
    public List<MemberId> Removed { get; } = [];

    /// <summary>The version agreed on by the members; null if there is none.</summary>
    public string? ClusterVersion { get; private set; }

    /// <summary>The downgrade, if there ever was one.</summary>
    public Downgrade? Downgrade { get; private set; }

    /// <summary>The last requested compaction; -1 if there is none.</summary>
    public long ScheduledCompact { get; private set; } = -1;

    /// <summary>The last finished compaction; -1 if there is none.</summary>
    public long FinishedCompact { get; private set; } = -1;

    /// <summary>The last entry included in the state according to the database; zero if it does not say.</summary>
    public LogIndex Index { get; private set; }

    /// <summary>The entry's term; zero if the database does not say (before 3.5).</summary>
    public Term Term { get; private set; }

    /// <summary>
    /// The revision at which history continues. If the last revisions were deletes that a compaction has dropped, it is the compaction's.
    /// </summary>
    public long Revision => Math.Max(Store.Revision, Math.Max(FinishedCompact, ScheduledCompact));

    /// <summary>Whether no client has written anything yet.</summary>
    public bool IsEmpty => Revision == 1 && Leases.Count == 0 && Auth.UserCount == 0;

    /// <summary>The state that the cluster can switch to; zero if there is none.</summary>
    public LogIndex Prepared { get; private set; }

    /// <summary>When revisions were written.</summary>
    public TimeRecords Times { get; } = new();

    /// <summary>Records that this server does not interpret. The next export contains them unchanged.</summary>
    public BucketTable Kept { get; } = new();

    /// <summary>
    /// Reads a database to check whether it can be imported. Keeps only its position and the state other than keys. A database that etcd has
    /// not initialized yet counts as empty.
    /// </summary>
    /// <exception cref="InvalidDataException">The database is corrupt.</exception>
    public static StateImport Check(Stream content) => Read(new BoltReader(content), StoreImport.ForCheck());

    /// <summary>Reads a database.</summary>
    /// <param name="content">The database file.</param>
    /// <param name="store">Receives the keys.</param>
    /// <param name="cancellation">Takes effect within some records.</param>
    /// <exception cref="InvalidDataException">The database is corrupt or is not etcd's.</exception>
    public static StateImport Read(Stream content, StoreImport store, CancellationToken cancellation = default)
    {
        var reader = new BoltReader(content);
        RequireEtcdDatabase(reader);
        return Read(reader, store, cancellation);
    }

    /// <summary>Checks that a database is an etcd database.</summary>
    /// <exception cref="InvalidDataException">The database is not an etcd database.</exception>
    public static void RequireEtcdDatabase(BoltReader database)
    {
        if (!database.Buckets.Contains(StateBuckets.Key) || !database.Buckets.Contains(StateBuckets.Meta))
            throw new InvalidDataException("the database has no buckets \"key\" and \"meta\": it is not etcd's");
    }

    private static StateImport Read(BoltReader reader, StoreImport store, CancellationToken cancellation = default)
    {
        var import = new StateImport(store);
        foreach (string bucket in reader.Buckets)
        {
            BoltCursor cursor = reader.Open(bucket)!;
            while (cursor.MoveNext())
            {
                cancellation.ThrowIfCancellationRequested();
                import.Take(bucket, cursor);
            }
        }

        store.RequireComplete();
        return import;
    }

    /// <summary>Combines the parts of a checkpoint.</summary>
    /// <param name="store">The keys.</param>
    /// <param name="meta">All state other than keys.</param>
    /// <exception cref="InvalidDataException">The state other than keys is corrupt.</exception>
    public static StateImport Of(StoreImport store, IEnumerable<MetaRecord> meta)
    {
        var import = new StateImport(store);
        foreach (MetaRecord record in meta)
        {
            BoltCursor entry = BoltBucket.Of(record.Bucket, [new(record.Key, record.Value)]).Open();
            entry.MoveNext();
            import.Take(record.Bucket, entry);
        }

        return import;
    }

    /// <summary>
    /// Corrects the members from the log. A database of etcd 3.5 may list a promoted learner as a learner, contain removed members, and lack
    /// names and client URLs, because 3.5 uses other records. After a restore, those lack names that the database has.
    /// </summary>
    /// <param name="membership">The membership according to the log.</param>
    public void Correct(ClusterState.Snapshot membership)
    {
        Member[] right = [.. membership.Members.Select(member => Members.Find(m => m.Id == member.Id) is not { } known ? member : member with
        {
            Name = member.IsStarted ? member.Name : known.Name,
            ClientUrls = member.ClientUrls.Count > 0 ? member.ClientUrls : known.ClientUrls,
        })];
        Members.Clear();
        Members.AddRange(right);
        Removed.AddRange(membership.Removed.Except(Removed).ToArray());
    }

    private void Take(string bucket, BoltCursor entry)
    {
        try
        {
            switch (bucket)
            {
                case StateBuckets.Key:
                    Revision revision = StateBuckets.ReadRevision(entry.Key, out bool isTombstone);
                    Store.AddIfFits(revision, isTombstone, entry.Value);
                    break;
                case StateBuckets.Lease:
                    TakeLease(entry.Value);
                    break;
                case StateBuckets.Alarm:
                    Alarms.Add(AlarmMessages.Read(entry.Key));
                    break;
                case StateBuckets.Members:
                    TakeMember(entry);
                    break;
                case StateBuckets.MembersRemoved:
                    Removed.Add(ReadId(entry.Key));
                    break;
                case StateBuckets.Meta:
                    TakeMeta(entry);
                    break;
                case StateBuckets.Cluster when entry.Key.SequenceEqual("clusterVersion"u8):
                    ClusterVersion = Encoding.UTF8.GetString(entry.Value);
                    break;
                case StateBuckets.Cluster when entry.Key.SequenceEqual("downgrade"u8):
                    Downgrade = Downgrade.FromJson(entry.Value.ToArray());
                    break;
                case TimeRecords.Bucket:
                    Times.Take(entry.Key, entry.Value);
                    break;
                default:
                    if (Store.HasRoomFor(128 + (2L * (entry.Key.Length + entry.Value.Length))) && !Auth.Take(bucket, entry.Key, entry.Value))
                        Keep(bucket, entry);

                    break;
            }
        }
        catch (Exception e) when (e is InvalidDataException or JsonException or InvalidProtocolBufferException)
        {
            throw new InvalidDataException($"bucket \"{bucket}\", key {Convert.ToHexString(entry.Key)}: {e.Message}", e);
        }
    }

    private void TakeLease(ReadOnlySpan<byte> value)
    {
        Protocol.Leasepb.Lease lease = Protocol.Leasepb.Lease.Parser.ParseFrom(value);
        if (lease.ID == 0)
            throw new InvalidDataException("a lease has no id");

        if (Store.HasRoomFor(LeaseManager.LeaseBytes))
            Leases.Add(new LeaseRecord(new LeaseId(lease.ID), lease.TTL, lease.RemainingTTL));
    }

    private void TakeMember(BoltCursor entry)
    {
        Member member = MemberJson.Decode(entry.Value.ToArray());
        if (member.Id != ReadId(entry.Key))
            throw new InvalidDataException($"the member says that it is {StateBuckets.MemberText(member.Id)}");

        Members.Add(member);
    }

    private void TakeMeta(BoltCursor entry)
    {
        if (entry.Key.SequenceEqual("scheduledCompactRev"u8))
            ScheduledCompact = ReadMark(entry.Value);
        else if (entry.Key.SequenceEqual("finishedCompactRev"u8))
            FinishedCompact = ReadMark(entry.Value);
        else if (entry.Key.SequenceEqual("consistent_index"u8))
            Index = new LogIndex(ReadNumber(entry.Value));
        else if (entry.Key.SequenceEqual("term"u8))
            Term = new Term(ReadNumber(entry.Value));
        else if (entry.Key.SequenceEqual("preparedState"u8))
            Prepared = new LogIndex(ReadNumber(entry.Value));
        else if (!StateBuckets.MetaKeys.Contains(Encoding.Latin1.GetString(entry.Key)))
            Keep(StateBuckets.Meta, entry);
    }

    private void Keep(string bucket, BoltCursor entry) => Kept.Set(bucket, entry.Key.ToArray(), entry.Value.ToArray());

    private static ulong ReadNumber(ReadOnlySpan<byte> value) =>
        value.Length == sizeof(ulong) ? BinaryPrimitives.ReadUInt64BigEndian(value) : throw new InvalidDataException("this is not an 8-byte number");

    private static long ReadMark(ReadOnlySpan<byte> value)
    {
        long main = StateBuckets.ReadRevision(value, out _).Main;
        return main >= 0 ? main : throw new InvalidDataException($"invalid compaction revision {main}");
    }

    private static MemberId ReadId(ReadOnlySpan<byte> key) =>
        ulong.TryParse(Encoding.Latin1.GetString(key), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? new MemberId(id)
            : throw new InvalidDataException("this is not a member's id");
}
