using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Output;

/// <summary>The output of del, in each format.</summary>
internal static class DeleteOutput
{
    public static CommandOutput Answer(DeleteRangeResponse response, OutputOptions style) => new()
    {
        Simple = o => Simple(o, response, style),
        Fields = o => Fields(o, response, style),
        Json = json => json.Object(null, response, Json),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    public static void Simple(ByteOutput output, DeleteRangeResponse response, OutputOptions style)
    {
        output.WriteLine(GoText.Number(response.Deleted));
        foreach (Protocol.Mvccpb.KeyValue pair in response.PrevKvs)
            KeyValueOutput.Simple(output, pair, style);
    }

    public static void Fields(ByteOutput output, DeleteRangeResponse response, OutputOptions style)
    {
        HeaderOutput.Fields(output, response.Header, style.IsHex);
        output.WriteLine($"\"Deleted\" : {GoText.Number(response.Deleted)}");
        foreach (Protocol.Mvccpb.KeyValue pair in response.PrevKvs)
            KeyValueOutput.Fields(output, pair, style, "Prev");
    }

    public static void Json(GoJson json, DeleteRangeResponse response)
    {
        HeaderOutput.Member(json, response.Header);
        json.Number("deleted", response.Deleted);
        json.List("prev_kvs", response.PrevKvs, KeyValueOutput.Json);
    }
}
