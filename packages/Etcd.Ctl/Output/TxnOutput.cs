using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Output;

/// <summary>The output of txn, in each format: the outcome, and the response to each request that ran.</summary>
internal static class TxnOutput
{
    public static CommandOutput Answer(TxnResponse response, OutputOptions style) => new()
    {
        Simple = o => Simple(o, response, style),
        Fields = o => Fields(o, response, style),
        Json = json => json.Object(null, response, Json),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    private static void Simple(ByteOutput output, TxnResponse response, OutputOptions style)
    {
        output.WriteLine(response.Succeeded ? "SUCCESS" : "FAILURE");
        foreach (ResponseOp one in response.Responses)
        {
            output.WriteLine();
            if (one.ResponseRange is { } range)
                RangeOutput.Simple(output, range, style);
            else if (one.ResponsePut is { } put)
                PutOutput.Simple(output, put, style);
            else if (one.ResponseDeleteRange is { } delete)
                DeleteOutput.Simple(output, delete, style);
        }
    }

    private static void Fields(ByteOutput output, TxnResponse response, OutputOptions style)
    {
        HeaderOutput.Fields(output, response.Header, style.IsHex);
        output.WriteLine($"\"Succeeded\" : {GoText.Bool(response.Succeeded)}");
        foreach (ResponseOp one in response.Responses)
        {
            if (one.ResponseRange is { } range)
                RangeOutput.Fields(output, range, style);
            else if (one.ResponsePut is { } put)
                PutOutput.Fields(output, put, style);
            else if (one.ResponseDeleteRange is { } delete)
                DeleteOutput.Fields(output, delete, style);
        }
    }

    private static void Json(GoJson json, TxnResponse response)
    {
        HeaderOutput.Member(json, response.Header);
        json.Bool("succeeded", response.Succeeded);
        json.List("responses", response.Responses, (j, one) => j.Object("Response", one, Json));
    }

    private static void Json(GoJson json, ResponseOp response)
    {
        json.Object("response_range", response.ResponseRange, RangeOutput.Json);
        json.Object("response_put", response.ResponsePut, PutOutput.Json);
        json.Object("response_delete_range", response.ResponseDeleteRange, DeleteOutput.Json);
        json.Object("response_txn", response.ResponseTxn, Json);
    }
}
