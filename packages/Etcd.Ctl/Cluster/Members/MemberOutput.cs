using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Ctl.Cluster.Members;

/// <summary>The output of the commands for members, in each format.</summary>
internal static class MemberOutput
{
    private static readonly string[] Columns = ["ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"];

    /// <summary>The list of members.</summary>
    public static CommandOutput OfList(MemberListResponse response, OutputOptions style) => new()
    {
        Simple = o =>
        {
            foreach (Member member in response.Members)
                o.WriteLine(string.Join(", ", CellsOf(member)));
        },
        Fields = o => Fields(o, response, style.IsHex),
        Json = Json(response.Header, response.Members, style.IsHex),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
        Table = () => new TextTable(Columns, response.Members.Select(CellsOf)),
    };

    /// <summary>The output of a membership change.</summary>
    /// <param name="response">The response.</param>
    /// <param name="header">Its header.</param>
    /// <param name="members">The members after the change.</param>
    /// <param name="style">The output options.</param>
    /// <param name="simple">Writes the human-readable lines.</param>
    /// <param name="added">The new member.</param>
    public static CommandOutput OfChange(
        IMessage response, ResponseHeader header, IReadOnlyCollection<Member> members, OutputOptions style, Action<ByteOutput> simple,
        Member? added = null) => new()
        {
            Simple = simple,
            Json = Json(header, members, style.IsHex, added),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        };

    /// <summary>Reads the only argument: a member's ID in hexadecimal, as the output shows it.</summary>
    public static ulong ParseId(Invocation call) => Refusals.Parse(
        call.RequireArguments(1, "member ID is not provided")[0],
        GoValue.ParseUnsignedHex,
        reason => $"bad member ID arg ({reason}), expecting ID in Hex");

    /// <summary>An ID padded to 16 characters, as etcdctl prints it in messages.</summary>
    public static string Padded(ulong id) => GoText.Hex(id).PadLeft(16);

    private static string[] CellsOf(Member member) =>
    [
        GoText.Hex(member.ID),
        member.Name.Length == 0 ? "unstarted" : "started",
        member.Name,
        string.Join(',', member.PeerURLs),
        string.Join(',', member.ClientURLs),
        GoText.Bool(member.IsLearner),
    ];

    private static void Fields(ByteOutput output, MemberListResponse response, bool isHex)
    {
        HeaderOutput.Fields(output, response.Header, isHex);
        foreach (Member member in response.Members)
        {
            output.WriteLine($"\"ID\" : {HeaderOutput.Id(member.ID, isHex)}");
            output.WriteLine($"\"Name\" : {GoText.Quote(member.Name)}");
            foreach (string url in member.PeerURLs)
                output.WriteLine($"\"PeerURL\" : {GoText.Quote(url)}");
            foreach (string url in member.ClientURLs)
                output.WriteLine($"\"ClientURL\" : {GoText.Quote(url)}");
            output.WriteLine($"\"IsLearner\" : {GoText.Bool(member.IsLearner)}");
            output.WriteLine();
        }
    }

    // With --hex, IDs are strings, and some properties are written even if they are empty.
    private static Action<GoJson> Json(ResponseHeader header, IReadOnlyCollection<Member> members, bool isHex, Member? added = null) =>
        json => json.Object(null, () =>
        {
            if (isHex)
                json.Object("header", header, HexHeader);
            else
                HeaderOutput.Member(json, header);

            Action<GoJson, Member> write = (_, member) => Json(json, member, isHex);
            json.Object("member", added, write);
            json.List("members", members, write, always: isHex);
        });

    private static void HexHeader(GoJson json, ResponseHeader header)
    {
        json.Text("cluster_id", GoText.Hex(header.ClusterId));
        json.Text("member_id", GoText.Hex(header.MemberId));
        json.Number("revision", header.Revision);
        json.Number("raft_term", header.RaftTerm);
    }

    private static void Json(GoJson json, Member member, bool isHex)
    {
        if (isHex)
            json.Text("ID", GoText.Hex(member.ID));
        else
            json.Number("ID", member.ID);

        json.Text("name", member.Name);
        json.Texts("peerURLs", member.PeerURLs);
        json.Texts("clientURLs", member.ClientURLs);
        json.Bool("isLearner", member.IsLearner);
    }
}
