using Etcd.Protocol.Wire;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Wal;

/// <summary>
/// walpb.Snapshot: 1 index, 2 term, 3 conf_state (raftpb.ConfState: 1 voters, 2 learners, each a plain repeated
/// varint, 5 auto_leave). Example, index 7, term 2, voters 1 and 2:
/// <c>08 07 10 02 1a 06 08 01 08 02 28 00</c>.
/// </summary>
internal static class SnapshotMarkCodec
{
    public static byte[] Write(WalSnapshotMark mark)
    {
        byte[] conf = mark.ConfState is null ? [] : WriteConfState(mark.ConfState);
        byte[] buffer = new byte[(3 * (1 + ProtoWriter.VarintSizeMax)) + conf.Length];
        int at = ProtoWriter.WriteVarintField(buffer, 1, mark.Index.Value);
        at += ProtoWriter.WriteVarintField(buffer.AsSpan(at), 2, mark.Term.Value);
        if (mark.ConfState is not null)
        {
            at += ProtoWriter.WriteLengthPrefix(buffer.AsSpan(at), 3, conf.Length);
            conf.CopyTo(buffer, at);
            at += conf.Length;
        }

        return buffer[..at];
    }

    public static bool TryRead(ReadOnlySpan<byte> from, out WalSnapshotMark mark)
    {
        ulong index = 0, term = 0;
        ConfState? conf = null;
        mark = WalSnapshotMark.Beginning;
        int at = 0;
        while (at < from.Length)
        {
            if (!WalProtoReader.TryReadTag(from, ref at, out int field, out ProtoWireType wire))
                return false;

            bool read = (field, wire) switch
            {
                (1, ProtoWireType.Varint) => Varint.TryRead(from, ref at, out index),
                (2, ProtoWireType.Varint) => Varint.TryRead(from, ref at, out term),
                (3, ProtoWireType.LengthDelimited) => TryReadConfState(from, ref at, out conf),
                _ => WalProtoReader.TrySkip(from, ref at, wire),
            };
            if (!read)
                return false;
        }

        mark = new WalSnapshotMark(new LogIndex(index), new Term(term), conf);
        return true;
    }

    private static byte[] WriteConfState(ConfState conf)
    {
        byte[] buffer = new byte[((conf.Voters.Count + conf.Learners.Count) * (1 + ProtoWriter.VarintSizeMax)) + 2];
        int at = 0;
        foreach (MemberId voter in conf.Voters)
            at += ProtoWriter.WriteVarintField(buffer.AsSpan(at), 1, voter.Value);

        foreach (MemberId learner in conf.Learners)
            at += ProtoWriter.WriteVarintField(buffer.AsSpan(at), 2, learner.Value);

        at += ProtoWriter.WriteVarintField(buffer.AsSpan(at), 5, 0);
        return buffer[..at];
    }

    private static bool TryReadConfState(ReadOnlySpan<byte> from, ref int at, out ConfState? conf)
    {
        conf = null;
        if (!WalProtoReader.TryReadLength(from, ref at, out int length))
            return false;

        ReadOnlySpan<byte> bytes = from.Slice(at, length);
        at += length;
        List<MemberId> voters = [], learners = [];
        int inner = 0;
        while (inner < bytes.Length)
        {
            if (!WalProtoReader.TryReadTag(bytes, ref inner, out int field, out ProtoWireType wire)
                || !TryReadMembers(bytes, ref inner, wire, field switch { 1 => voters, 2 => learners, _ => null }))
            {
                return false;
            }
        }

        conf = new ConfState(voters, learners);
        return true;
    }

    /// <summary>Reads one element, or several in a packed field, which proto2 parsers must accept too.</summary>
    private static bool TryReadMembers(ReadOnlySpan<byte> from, ref int at, ProtoWireType wire, List<MemberId>? members)
    {
        if (members is null || wire is not (ProtoWireType.Varint or ProtoWireType.LengthDelimited))
            return WalProtoReader.TrySkip(from, ref at, wire);

        int end = from.Length;
        if (wire == ProtoWireType.LengthDelimited)
        {
            if (!WalProtoReader.TryReadLength(from, ref at, out int length))
                return false;

            end = at + length;
        }

        do
        {
            if (at >= end && wire == ProtoWireType.LengthDelimited)
                break;

            if (!Varint.TryRead(from[..end], ref at, out ulong id))
                return false;

            members.Add(new MemberId(id));
        }
        while (wire == ProtoWireType.LengthDelimited);

        return true;
    }
}
