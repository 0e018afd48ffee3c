using Etcd.Server.Bolt;
using Etcd.Server.Lease;
using Etcd.Server.Storage;
using Google.Protobuf;

namespace Etcd.Server.Snapshots.State;

/// <summary>Reads a pinned history as the key bucket.</summary>
internal sealed class HistoryCursor(HistoryPin history) : BoltCursor
{
    private readonly HistoryPin.HistoryReader _reader = history.Read();
    private readonly byte[] _key = new byte[StateBuckets.RevisionBytes + 1];
    private int _keyLength;

    public override ReadOnlySpan<byte> Key => _key.AsSpan(0, _keyLength);

    public override ReadOnlySpan<byte> Value => _reader.Stored;

    public override int ValueLength => _reader.StoredLength;

    public override bool MoveNext()
    {
        if (!_reader.MoveNext())
            return false;

        _keyLength = StateBuckets.WriteRevision(_key, _reader.Revision, _reader.IsTombstone);
        return true;
    }
}

/// <summary>Reads leases as the lease bucket, in order of their ids' bytes.</summary>
internal sealed class LeaseCursor(LeaseRecord[] leases) : BoltCursor
{
    private int _at = -1;
    private byte[] _key = [];
    private byte[] _value = [];

    public override ReadOnlySpan<byte> Key => _key;

    public override ReadOnlySpan<byte> Value => _value;

    public override bool MoveNext()
    {
        if (++_at >= leases.Length)
            return false;

        _key = KeyOf(leases[_at]);
        _value = ValueOf(leases[_at]);
        return true;
    }

    public static byte[] KeyOf(in LeaseRecord lease) => StateBuckets.Number((ulong)lease.Id.Value);

    public static byte[] ValueOf(in LeaseRecord lease) => new Protocol.Leasepb.Lease
    {
        ID = lease.Id.Value,
        TTL = lease.TtlSeconds,
        RemainingTTL = lease.RemainingSeconds,
    }.ToByteArray();
}

/// <summary>Reads a lease bucket without the remaining TTLs.</summary>
internal sealed class ResetTtlLeaseCursor(BoltCursor leases) : BoltCursor
{
    private byte[] _value = [];

    public override ReadOnlySpan<byte> Key => leases.Key;

    public override ReadOnlySpan<byte> Value => _value;

    public override bool MoveNext()
    {
        if (!leases.MoveNext())
            return false;

        Protocol.Leasepb.Lease lease = Protocol.Leasepb.Lease.Parser.ParseFrom(leases.Value);
        lease.RemainingTTL = 0;
        _value = lease.ToByteArray();
        return true;
    }
}
