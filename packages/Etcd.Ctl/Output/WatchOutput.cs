using Etcd.CommandLine.Output;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;

namespace Etcd.Ctl.Output;

/// <summary>The output of a watch response, in each format.</summary>
internal static class WatchOutput
{
    public static CommandOutput Answer(WatchResponse response, OutputOptions style) => new()
    {
        Simple = o =>
        {
            foreach (Event change in response.Events)
            {
                o.WriteLine(TypeOf(change));
                if (change.PrevKv is not null)
                    KeyValueOutput.Simple(o, change.PrevKv, style);

                KeyValueOutput.Simple(o, change.Kv, style);
            }
        },
        Fields = o =>
        {
            HeaderOutput.Fields(o, response.Header, style.IsHex);
            foreach (Event change in response.Events)
            {
                o.WriteLine($"\"Type\" : {TypeOf(change)}");
                if (change.PrevKv is not null)
                    KeyValueOutput.Fields(o, change.PrevKv, style, "Prev");

                KeyValueOutput.Fields(o, change.Kv, style);
            }
        },
        Json = json => json.Object(null, response, Json),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    /// <summary>The type as etcd calls it.</summary>
    public static string TypeOf(Event change) => change.Type == Event.Types.EventType.Put ? "PUT" : "DELETE";

    // Matches a type of etcd's Go client, whose fields are never omitted.
    private static void Json(GoJson json, WatchResponse response)
    {
        HeaderOutput.Member(json, response.Header, "Header");
        json.List("Events", response.Events, Json, always: true);
        json.Number("CompactRevision", response.CompactRevision, always: true);
        json.Bool("Canceled", response.Canceled, always: true);
        json.Bool("Created", response.Created, always: true);
        json.Text("CancelReason", response.CancelReason, always: true);
    }

    private static void Json(GoJson json, Event change)
    {
        json.Number("type", (long)change.Type);
        json.Object("kv", change.Kv, KeyValueOutput.Json);
        json.Object("prev_kv", change.PrevKv, KeyValueOutput.Json);
    }
}
