using Etcd.Protocol.Membershippb;
using Etcd.Protocol.Wire;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Google.Protobuf;

namespace Etcd.Server.Commands;

/// <summary>
/// The attributes that a member announces after each start: a ClusterMemberAttrSetRequest. Members of this server add three
/// Boolean fields, which etcd and older releases ignore: 1000, <see cref="Server.Membership.Member.ResetsLeaseCheckpoints"/>;
/// 1001, <see cref="Server.Membership.Member.SwitchesState"/>; and 1002,
/// <see cref="Server.Membership.Member.SwitchesKeepingLeases"/>. They are therefore announced again when such a member is
/// upgraded or leaves.
/// </summary>
internal static class AttributesCommand
{
    private const int ResetsLeaseCheckpoints = 1000;
    private const int SwitchesState = 1001;
    private const int SwitchesKeepingLeases = 1002;

    /// <summary>Encodes the request that this server's members propose.</summary>
    /// <param name="id">The member.</param>
    /// <param name="name">Its name.</param>
    /// <param name="clientUrls">The member's client URLs.</param>
    public static byte[] Encode(MemberId id, string name, IEnumerable<string> clientUrls)
    {
        var request = new ClusterMemberAttrSetRequest { MemberID = id.Value, MemberAttributes = new Attributes { Name = name } };
        request.MemberAttributes.ClientUrls.AddRange(clientUrls);
        return [.. request.ToByteArray(), .. True(ResetsLeaseCheckpoints), .. True(SwitchesState), .. True(SwitchesKeepingLeases)];
    }

    /// <summary>Applies a request from any member.</summary>
    /// <param name="payload">The request.</param>
    /// <param name="cluster">The members.</param>
    /// <returns>Whether the member knows the commands of a restore into the running cluster.</returns>
    public static bool Apply(ReadOnlySpan<byte> payload, ClusterState cluster)
    {
        ClusterMemberAttrSetRequest request = ClusterMemberAttrSetRequest.Parser.ParseFrom(payload);
        bool resets = false;
        bool switches = false;
        bool keeps = false;
        var reader = new ProtoReader(payload);
        while (!reader.IsAtEnd)
        {
            uint tag = reader.ReadTag();
            if (tag == ProtoWriter.Tag(ResetsLeaseCheckpoints, ProtoWireType.Varint))
            {
                resets = reader.ReadVarint() != 0;
            }
            else if (tag == ProtoWriter.Tag(SwitchesState, ProtoWireType.Varint))
            {
                switches = reader.ReadVarint() != 0;
            }
            else if (tag == ProtoWriter.Tag(SwitchesKeepingLeases, ProtoWireType.Varint))
            {
                keeps = reader.ReadVarint() != 0;
            }
            else
            {
                reader.Skip(tag);
            }
        }

        cluster.SetAttributes(
            new MemberId(request.MemberID), request.MemberAttributes.Name, [.. request.MemberAttributes.ClientUrls], resets, switches, keeps);
        return switches;
    }

    private static byte[] True(int field)
    {
        byte[] encoded = new byte[ProtoWriter.VarintFieldSize(field, 1)];
        ProtoWriter.WriteBoolField(encoded, field, true);
        return encoded;
    }
}
