using Etcd.Protocol.Membershippb;
using Etcd.Protocol.Wire;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Google.Protobuf;

namespace Etcd.Server.Commands;

/// <summary>
/// The attributes that a member announces after each start: a ClusterMemberAttrSetRequest. Members of this server add three
/// Boolean fields, which etcd ignores. Field 1001 sets <see cref="Server.Membership.Member.HasExtensions"/>, and release 0.4.0 requires
/// all three.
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
    /// <returns>Whether the member has the extensions.</returns>
    public static bool Apply(ReadOnlySpan<byte> payload, ClusterState cluster)
    {
        ClusterMemberAttrSetRequest request = ClusterMemberAttrSetRequest.Parser.ParseFrom(payload);
        bool hasExtensions = false;
        var reader = new ProtoReader(payload);
        while (!reader.IsAtEnd)
        {
            uint tag = reader.ReadTag();
            if (tag == ProtoWriter.Tag(SwitchesState, ProtoWireType.Varint))
                hasExtensions = reader.ReadVarint() != 0;
            else
                reader.Skip(tag);
        }

        cluster.SetAttributes(new MemberId(request.MemberID), request.MemberAttributes.Name, [.. request.MemberAttributes.ClientUrls], hasExtensions);
        return hasExtensions;
    }

    private static byte[] True(int field)
    {
        byte[] encoded = new byte[ProtoWriter.VarintFieldSize(field, 1)];
        ProtoWriter.WriteBoolField(encoded, field, true);
        return encoded;
    }
}
