using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Endpoints;

/// <summary><c>endpoint hashkv</c>: shows a hash of each member's data. Members with equal data have equal hashes.</summary>
internal sealed class EndpointHashKvCommand : ClientCommand
{
    private static readonly string[] Columns = ["endpoint", "hash", "hash_revision"];

    private readonly Flag<bool> _cluster = EndpointList.ClusterFlag();
    private readonly Flag<long> _revision = Flag.Number("rev", "hash the keys up to this revision (0 for all)");

    public EndpointHashKvCommand()
        : base("hashkv", "Shows a hash of the keys and their history, to compare members")
    {
        Add(_cluster, _revision);
    }

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        var request = new HashKVRequest { Revision = call.Get(_revision) };
        await using var server = ServerConnection.Open(call);
        var all = new List<(string Endpoint, HashKVResponse Hash)>();
        EtcdException? failure = null;
        foreach (string endpoint in await EndpointList.ReadAsync(server, call, _cluster, cancellation))
        {
            try
            {
                all.Add(
                    (endpoint, await new Maintenance.MaintenanceClient(server.At(endpoint)).HashKVAsync(request, cancellationToken: cancellation)));
            }
            catch (EtcdException e)
            {
                failure = e;
                call.Terminal.Error.WriteLine($"Failed to get the hash of endpoint {endpoint} ({ErrorMessages.TextOf(e)})");
            }
        }

        server.Print(new CommandOutput
        {
            Simple = o =>
            {
                foreach ((string endpoint, HashKVResponse hash) in all)
                    o.WriteLine(string.Join(", ", CellsOf(endpoint, hash)));
            },
            Fields = o =>
            {
                foreach ((string endpoint, HashKVResponse hash) in all)
                    Fields(o, endpoint, hash, server.Style.IsHex);
            },
            Json = json => EndpointList.Json(json, all, one => Json(json, one.Endpoint, one.Hash)),
            Table = () => new TextTable(Columns, all.Select(one => CellsOf(one.Endpoint, one.Hash))),
        });
        if (failure is not null)
            throw ErrorMessages.Of(failure);
    }

    private static string[] CellsOf(string endpoint, HashKVResponse response) =>
        [endpoint, GoText.Number(response.Hash), GoText.Number(response.HashRevision)];

    private static void Fields(ByteOutput output, string endpoint, HashKVResponse response, bool isHex)
    {
        HeaderOutput.Fields(output, response.Header, isHex);
        output.WriteLine($"\"Endpoint\" : {GoText.Quote(endpoint)}");
        output.WriteLine($"\"Hash\" : {GoText.Number(response.Hash)}");
        output.WriteLine($"\"HashRevision\" : {GoText.Number(response.HashRevision)}");
        output.WriteLine();
    }

    private static void Json(GoJson json, string endpoint, HashKVResponse response)
    {
        json.Text("Endpoint", endpoint, always: true);
        json.Object("HashKV", () =>
        {
            HeaderOutput.Member(json, response.Header);
            json.Number("hash", (ulong)response.Hash);
            json.Number("compact_revision", response.CompactRevision);
            json.Number("hash_revision", response.HashRevision);
        });
    }
}
