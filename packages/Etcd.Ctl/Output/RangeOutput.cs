using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Output;

/// <summary>The output of get, in each format.</summary>
internal static class RangeOutput
{
    public static CommandOutput Answer(RangeResponse response, OutputOptions style) => new()
    {
        Simple = o => Simple(o, response, style),
        Fields = o => Fields(o, response, style),
        Json = json => json.Object(null, response, Json),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    public static void Simple(ByteOutput output, RangeResponse response, OutputOptions style)
    {
        foreach (Protocol.Mvccpb.KeyValue pair in response.Kvs)
            KeyValueOutput.Simple(output, pair, style);
    }

    public static void Fields(ByteOutput output, RangeResponse response, OutputOptions style)
    {
        HeaderOutput.Fields(output, response.Header, style.IsHex);
        foreach (Protocol.Mvccpb.KeyValue pair in response.Kvs)
            KeyValueOutput.Fields(output, pair, style);

        output.WriteLine($"\"More\" : {GoText.Bool(response.More)}");
        output.WriteLine($"\"Count\" : {GoText.Number(response.Count)}");
    }

    public static void Json(GoJson json, RangeResponse response)
    {
        HeaderOutput.Member(json, response.Header);
        json.List("kvs", response.Kvs, KeyValueOutput.Json);
        json.Bool("more", response.More);
        json.Number("count", response.Count);
    }
}
