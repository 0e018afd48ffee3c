using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Ctl.Output;

/// <summary>Formats the header that every response has.</summary>
internal static class HeaderOutput
{
    /// <summary>Creates the output of a command whose response has only a header. The caller supplies the simple format.</summary>
    public static CommandOutput Answer(IMessage message, ResponseHeader header, OutputOptions style, string simple) => new()
    {
        Simple = o => o.WriteLine(simple),
        Fields = o => Fields(o, header, style.IsHex),
        Json = json => json.Object(null, () => Member(json, header)),
        Protobuf = o => Protobuf(o, message),
    };

    /// <summary>The JSON format of a response: its header, and then what <paramref name="rest"/> writes.</summary>
    public static Action<GoJson> JsonWith(ResponseHeader? header, Action<GoJson> rest) => json => json.Object(null, () =>
    {
        Member(json, header);
        rest(json);
    });

    /// <summary>Writes the header as a JSON property.</summary>
    public static void Member(GoJson json, ResponseHeader? header, string name = "header") => json.Object(name, header, Members);

    /// <summary>Writes the header's properties into the open JSON object, as in the output of the lease commands.</summary>
    public static void Members(GoJson json, ResponseHeader header)
    {
        json.Number("cluster_id", header.ClusterId);
        json.Number("member_id", header.MemberId);
        json.Number("revision", header.Revision);
        json.Number("raft_term", header.RaftTerm);
    }

    /// <summary>Writes a line for each field.</summary>
    public static void Fields(ByteOutput output, ResponseHeader? header, bool isHex)
    {
        header ??= new ResponseHeader();
        output.WriteLine($"\"ClusterID\" : {Id(header.ClusterId, isHex)}");
        output.WriteLine($"\"MemberID\" : {Id(header.MemberId, isHex)}");
        if (header.Revision > 0)
            output.WriteLine($"\"Revision\" : {GoText.Number(header.Revision)}");

        output.WriteLine($"\"RaftTerm\" : {GoText.Number(header.RaftTerm)}");
    }

    /// <summary>Writes a raw protobuf message.</summary>
    public static void Protobuf(ByteOutput output, IMessage message) => output.Write(message.ToByteArray());

    /// <summary>An id of a member or cluster in the fields format.</summary>
    public static string Id(ulong id, bool isHex) => isHex ? GoText.Hex(id) : GoText.Number(id);
}
