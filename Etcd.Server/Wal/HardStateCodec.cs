using Etcd.Protocol.Wire;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Wal;

/// <summary>
/// raftpb.HardState: 1 term, 2 vote, 3 commit; all are always written. Example, term 2, no vote, commit 4: <c>08 02 10 00 18 04</c>.
/// </summary>
internal static class HardStateCodec
{
    public const int BytesMax = 3 * (1 + ProtoWriter.VarintSizeMax);

    public static int Write(Span<byte> to, in HardState state)
    {
        int at = ProtoWriter.WriteVarintField(to, 1, state.Term.Value);
        at += ProtoWriter.WriteVarintField(to[at..], 2, state.Vote.Value);
        return at + ProtoWriter.WriteVarintField(to[at..], 3, state.Commit.Value);
    }

    public static bool TryRead(ReadOnlySpan<byte> from, out HardState state)
    {
        ulong term = 0, vote = 0, commit = 0;
        state = default;
        int at = 0;
        while (at < from.Length)
        {
            if (!WalProtoReader.TryReadTag(from, ref at, out int field, out ProtoWireType wire))
                return false;

            bool read = (field, wire) switch
            {
                (1, ProtoWireType.Varint) => Varint.TryRead(from, ref at, out term),
                (2, ProtoWireType.Varint) => Varint.TryRead(from, ref at, out vote),
                (3, ProtoWireType.Varint) => Varint.TryRead(from, ref at, out commit),
                _ => WalProtoReader.TrySkip(from, ref at, wire),
            };
            if (!read)
                return false;
        }

        state = new HardState(new Term(term), new MemberId(vote), new LogIndex(commit));
        return true;
    }
}
