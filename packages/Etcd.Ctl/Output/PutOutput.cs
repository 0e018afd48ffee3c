using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Output;

/// <summary>The output of put, in each format.</summary>
internal static class PutOutput
{
    public static CommandOutput Answer(PutResponse response, OutputOptions style) => new()
    {
        Simple = o => Simple(o, response, style),
        Fields = o => Fields(o, response, style),
        Json = json => json.Object(null, response, Json),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    public static void Simple(ByteOutput output, PutResponse response, OutputOptions style)
    {
        output.WriteLine("OK");
        if (response.PrevKv is not null)
            KeyValueOutput.Simple(output, response.PrevKv, style);
    }

    public static void Fields(ByteOutput output, PutResponse response, OutputOptions style)
    {
        HeaderOutput.Fields(output, response.Header, style.IsHex);
        if (response.PrevKv is not null)
            KeyValueOutput.Fields(output, response.PrevKv, style, "Prev");
    }

    public static void Json(GoJson json, PutResponse response)
    {
        HeaderOutput.Member(json, response.Header);
        json.Object("prev_kv", response.PrevKv, KeyValueOutput.Json);
    }
}
