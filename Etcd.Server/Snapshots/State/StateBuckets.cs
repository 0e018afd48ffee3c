using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Etcd.Server.Auth;
using Etcd.Server.Primitives;

namespace Etcd.Server.Snapshots.State;

/// <summary>The buckets of etcd's database, their keys, and the encoding of their values (docs/internals/bolt-format.md).</summary>
internal static class StateBuckets
{
    public const string Key = "key";
    public const string Meta = "meta";
    public const string Lease = "lease";
    public const string Alarm = "alarm";
    public const string Auth = AuthRecords.AuthBucket;
    public const string AuthUsers = AuthRecords.UsersBucket;
    public const string AuthRoles = AuthRecords.RolesBucket;
    public const string Members = "members";
    public const string MembersRemoved = "members_removed";
    public const string Cluster = "cluster";

    public const string ConsistentIndex = "consistent_index";
    public const string Term = "term";
    public const string ConfState = "confState";
    public const string ScheduledCompact = "scheduledCompactRev";
    public const string FinishedCompact = "finishedCompactRev";
    public const string StorageVersion = "storageVersion";

    /// <summary>The id of the state that the cluster can switch to, if there is one. Not etcd's: it keeps the key, and ignores it.</summary>
    public const string PreparedState = "preparedState";
    public const string ClusterVersion = "clusterVersion";
    public const string Downgrade = "downgrade";

    /// <summary>Size of a revision used as a key: 8 bytes, '_', 8 bytes, and 't' for a tombstone.</summary>
    public const int RevisionBytes = 17;

    private static readonly Version FirstWithoutAutoLeave = new(3, 7);

    /// <summary>Buckets that must exist even if empty, because etcd expects them.</summary>
    public static IReadOnlyList<string> All { get; } =
        [Alarm, Auth, AuthRoles, AuthUsers, Cluster, Key, Lease, Members, MembersRemoved, Meta];

    /// <summary>Keys of the meta bucket that are derived from the rest of the state.</summary>
    public static IReadOnlyList<string> MetaKeys { get; } =
        [ConsistentIndex, Term, ConfState, ScheduledCompact, FinishedCompact, StorageVersion];

    /// <summary>Writes a revision as a key.</summary>
    /// <returns>Number of bytes written.</returns>
    public static int WriteRevision(Span<byte> to, Revision revision, bool isTombstone)
    {
        BinaryPrimitives.WriteInt64BigEndian(to, revision.Main);
        to[8] = (byte)'_';
        BinaryPrimitives.WriteInt64BigEndian(to[9..], revision.Sub);
        if (!isTombstone)
            return RevisionBytes;

        to[RevisionBytes] = (byte)'t';
        return RevisionBytes + 1;
    }

    /// <summary>Reads a revision from a key, or from the value of a compaction mark.</summary>
    /// <exception cref="InvalidDataException">The bytes are not a revision.</exception>
    public static Revision ReadRevision(ReadOnlySpan<byte> from, out bool isTombstone)
    {
        isTombstone = from.Length == RevisionBytes + 1 && from[RevisionBytes] == 't';
        if (from.Length < RevisionBytes || from[8] != '_' || (from.Length > RevisionBytes && !isTombstone))
            throw new InvalidDataException($"{Convert.ToHexString(from)} is not a revision");

        return new Revision(BinaryPrimitives.ReadInt64BigEndian(from), BinaryPrimitives.ReadInt64BigEndian(from[9..]));
    }

    /// <summary>Encodes a compaction mark.</summary>
    public static byte[] RevisionMark(long main)
    {
        byte[] mark = new byte[RevisionBytes];
        WriteRevision(mark, new Revision(main, 0), isTombstone: false);
        return mark;
    }

    /// <summary>Encodes a number as 8 bytes, big-endian.</summary>
    public static byte[] Number(ulong value)
    {
        byte[] bytes = new byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, value);
        return bytes;
    }

    /// <summary>A member's key: its id in etcd's notation, without leading zeros.</summary>
    public static byte[] MemberKey(MemberId id) => Encoding.ASCII.GetBytes(MemberText(id));

    /// <summary>A member's id in etcd's notation.</summary>
    public static string MemberText(MemberId id) => id.Value.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>The configuration as etcd's JSON of raftpb.ConfState, which had one more field before 3.7.</summary>
    public static byte[] ConfStateJson(Raft.ConfState members, string? clusterVersion)
    {
        var json = new StringBuilder("{");
        AppendList(json, "voters", members.Voters);
        AppendList(json, "learners", members.Learners);
        if (Version.TryParse(clusterVersion, out Version? version) && version < FirstWithoutAutoLeave)
            json.Append(json.Length > 1 ? "," : "").Append("\"auto_leave\":false");

        return Encoding.ASCII.GetBytes(json.Append('}').ToString());
    }

    private static void AppendList(StringBuilder json, string name, IReadOnlyList<MemberId> ids)
    {
        if (ids.Count == 0)
            return;

        json.Append(json.Length > 1 ? "," : "").Append('"').Append(name).Append("\":[");
        json.AppendJoin(',', ids.Select(id => id.Value.ToString(CultureInfo.InvariantCulture)));
        json.Append(']');
    }
}
