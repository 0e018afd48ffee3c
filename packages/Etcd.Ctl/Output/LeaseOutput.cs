using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Output;

/// <summary>Lease output that several commands share.</summary>
internal static class LeaseOutput
{
    /// <summary>The line with its id in the fields format.</summary>
    public static void Field(ByteOutput output, long id, OutputOptions style) =>
        output.WriteLine($"\"ID\" : {(style.IsHex ? GoText.Hex16(id) : GoText.Number(id))}");

    /// <summary>The output for a renewal.</summary>
    public static CommandOutput Renewal(LeaseKeepAliveResponse response, OutputOptions style) => new()
    {
        Simple = o => o.WriteLine($"lease {GoText.Hex16(response.ID)} keepalived with TTL({GoText.Number(response.TTL)})"),
        Fields = o =>
        {
            HeaderOutput.Fields(o, response.Header, style.IsHex);
            Field(o, response.ID, style);
            o.WriteLine($"\"TTL\" : {GoText.Number(response.TTL)}");
        },
        Json = json => json.Object(null, () =>
        {
            HeaderOutput.Members(json, response.Header);
            json.Number("ID", response.ID, always: true);
            json.Number("TTL", response.TTL, always: true);
        }),
        Protobuf = o => HeaderOutput.Protobuf(o, response.Header),
    };
}
