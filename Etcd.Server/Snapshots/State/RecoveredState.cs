using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Etcd.Protocol.Mvccpb;
using Etcd.Server.Alarms;
using Etcd.Server.Bolt;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Google.Protobuf;

namespace Etcd.Server.Snapshots.State;

/// <summary>
/// A <see cref="RestoredState"/> for a cluster that has lost its quorum. It also has no leases and none of their keys, since a holder may have
/// changed in the lost history, and it rejects all earlier members.
/// </summary>
internal sealed class RecoveredState
{
    private readonly BoltReader _snapshot;
    private readonly HashSet<ByteString> _leased = [];
    private readonly long _lastRecord;

    /// <summary>Reads the snapshot once.</summary>
    /// <exception cref="InvalidDataException">It is corrupt.</exception>
    public RecoveredState(BoltReader snapshot)
    {
        _snapshot = snapshot;
        StateImport.RequireEtcdDatabase(snapshot);
        for (BoltCursor keys = snapshot.Open(StateBuckets.Key)!; keys.MoveNext();)
        {
            _lastRecord = StateBuckets.ReadRevision(keys.Key, out _).Main;
            KeyValue record = Parse(keys.Value);
            _ = record.Lease == 0 ? _leased.Remove(record.Key) : _leased.Add(record.Key);
        }

        Revision = Math.Max(1, _lastRecord);
        for (BoltCursor meta = snapshot.Open(StateBuckets.Meta)!; meta.MoveNext();)
        {
            string name = Encoding.Latin1.GetString(meta.Key);
            if (name is StateBuckets.ScheduledCompact or StateBuckets.FinishedCompact)
                Revision = Math.Max(Revision, StateBuckets.ReadRevision(meta.Value, out _).Main);
            else if (name == StateBuckets.ConsistentIndex)
                Index = new LogIndex(BinaryPrimitives.ReadUInt64BigEndian(meta.Value));
            else if (name == StateBuckets.Term)
                Term = new Term(BinaryPrimitives.ReadUInt64BigEndian(meta.Value));
        }

        Leases = KeysOf(StateBuckets.Lease).Count;
        EverMembers = [.. KeysOf(StateBuckets.Members).Concat(KeysOf(StateBuckets.MembersRemoved))
            .Select(static id => new MemberId(ulong.Parse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)))];
    }

    /// <summary>The snapshot's revision.</summary>
    public long Revision { get; }

    public LogIndex Index { get; }

    public Term Term { get; }

    /// <summary>The number of leases in the snapshot.</summary>
    public int Leases { get; }

    /// <summary>The snapshot's members, and those that it knows to be removed.</summary>
    public IReadOnlyList<MemberId> EverMembers { get; }

    /// <summary>Returns the buckets of the new state. They read the snapshot while they are being written.</summary>
    /// <param name="member">The only member.</param>
    /// <param name="removed">The members to reject.</param>
    /// <param name="position">The position of the new state in the log.</param>
    /// <param name="revision">Its revision; above <see cref="Revision"/>.</param>
    public IEnumerable<BoltBucket> Buckets(Member member, IEnumerable<MemberId> removed, Snapshot position, long revision)
    {
        var replaced = new BucketTable();
        replaced.Add(StateBuckets.Lease);
        replaced.Add(StateBuckets.MembersRemoved);
        foreach (MemberId id in removed)
            replaced.Set(StateBuckets.MembersRemoved, StateBuckets.MemberKey(id), "removed"u8.ToArray());

        // Drop CORRUPT alarms: a member disarms only its own, and all writes are refused until then. The corrupt
        // member's data is not the source of this state.
        replaced.Add(StateBuckets.Alarm);
        for (BoltCursor? alarms = _snapshot.Open(StateBuckets.Alarm); alarms?.MoveNext() == true;)
        {
            if (AlarmMessages.Read(alarms.Key) is not { Kind: AlarmKind.Corrupt, Member.IsNone: false })
                replaced.Set(StateBuckets.Alarm, alarms.Key.ToArray(), alarms.Value.ToArray());
        }

        // Everything before the new revision is compacted, so dropping a key's records equals deleting it.
        return RestoredState.Buckets(_snapshot, [member], position, revision - _lastRecord, out _)
            .Where(bucket => !replaced.Names.Contains(bucket.Name))
            .Select(bucket => bucket.Name == StateBuckets.Key ? new BoltBucket(bucket.Name, () => new Without(bucket.Open(), _leased)) : bucket)
            .Concat(replaced.ToBuckets());
    }

    private static KeyValue Parse(ReadOnlySpan<byte> record)
    {
        try
        {
            return KeyValue.Parser.ParseFrom(record);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException($"a key's record is corrupt: {e.Message}", e);
        }
    }

    private List<string> KeysOf(string bucket)
    {
        List<string> keys = [];
        for (BoltCursor? cursor = _snapshot.Open(bucket); cursor?.MoveNext() == true;)
            keys.Add(Encoding.Latin1.GetString(cursor.Key));

        return keys;
    }

    private sealed class Without(BoltCursor records, HashSet<ByteString> keys) : BoltCursor
    {
        public override ReadOnlySpan<byte> Key => records.Key;

        public override ReadOnlySpan<byte> Value => records.Value;

        public override bool MoveNext()
        {
            while (records.MoveNext())
            {
                if (keys.Count == 0 || !keys.Contains(Parse(records.Value).Key))
                    return true;
            }

            return false;
        }
    }
}
