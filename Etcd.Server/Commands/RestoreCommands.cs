using Etcd.Protocol.Wire;
using Etcd.Server.Primitives;

namespace Etcd.Server.Commands;

/// <summary>
/// The commands of a restore into the running cluster. They are extra fields of etcdserverpb.InternalRaftRequest:
/// <code>
/// 10002 PrepareState  {}                        the entry's index becomes the id of the state that is being prepared, and the one before it is given up
/// 10000 SwitchState   {1: id, 2: SHA-256}       the state replaces all keys and leases, if it is still the prepared one
/// 10003 SwitchKeepingLeases, the same fields    likewise, but the leases and their keys stay, and those of the state are omitted
/// 10001 WithdrawState {1: id}                   the state is given up, if it is still the prepared one
/// </code>
/// </summary>
internal static class RestoreCommands
{
    private const int IdField = 1;
    private const int HashField = 2;

    public static byte[] Switch(PreparedStateName state)
    {
        byte[] hash = Convert.FromHexString(state.Sha256);
        byte[] payload = new byte[ProtoWriter.VarintFieldSize(IdField, state.Id.Value) + ProtoWriter.BytesFieldSize(HashField, hash.Length)];
        int length = ProtoWriter.WriteVarintField(payload, IdField, state.Id.Value);
        ProtoWriter.WriteBytesField(payload.AsSpan(length), HashField, hash);
        return payload;
    }

    public static byte[] Withdraw(LogIndex id)
    {
        byte[] payload = new byte[ProtoWriter.VarintFieldSize(IdField, id.Value)];
        ProtoWriter.WriteVarintField(payload, IdField, id.Value);
        return payload;
    }

    /// <summary>Reads a switch, or a WithdrawState, which has no hash.</summary>
    /// <exception cref="ProtoFormatException">The payload is malformed, so the log is corrupt.</exception>
    public static PreparedStateName Read(ReadOnlySpan<byte> payload)
    {
        ulong id = 0;
        string hash = "";
        var reader = new ProtoReader(payload);
        while (!reader.IsAtEnd)
        {
            uint tag = reader.ReadTag();
            if (tag == ProtoWriter.Tag(IdField, ProtoWireType.Varint))
                id = reader.ReadVarint();
            else if (tag == ProtoWriter.Tag(HashField, ProtoWireType.LengthDelimited))
                hash = Convert.ToHexStringLower(reader.ReadBytes());
            else
                reader.Skip(tag);
        }

        return new PreparedStateName(new LogIndex(id), hash);
    }
}
