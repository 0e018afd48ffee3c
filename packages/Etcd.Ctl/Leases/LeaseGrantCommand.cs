using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Leases;

/// <summary><c>lease grant TTL</c>: creates a lease.</summary>
internal sealed class LeaseGrantCommand() : ClientCommand("grant <ttl>", "Grants a lease with a TTL in seconds")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string seconds = call.RequireArguments(1, "lease grant command needs TTL argument")[0];
        var request = new LeaseGrantRequest { TTL = Refusals.Parse(seconds, GoValue.ParseInt64, reason => $"bad TTL ({reason})") };
        await using var server = ServerConnection.Open(call);
        try
        {
            server.Print(Answer(await server.Leases.LeaseGrantAsync(request, cancellationToken: cancellation), server.Style));
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, wrap: text => $"failed to grant lease ({text})");
        }
    }

    private static CommandOutput Answer(LeaseGrantResponse response, OutputOptions style) => new()
    {
        Simple = o => o.WriteLine($"lease {GoText.Hex16(response.ID)} granted with TTL({GoText.Number(response.TTL)}s)"),
        Fields = o =>
        {
            HeaderOutput.Fields(o, response.Header, style.IsHex);
            LeaseOutput.Field(o, response.ID, style);
            o.WriteLine($"\"TTL\" : {GoText.Number(response.TTL)}");
        },
        Json = json => json.Object(null, () =>
        {
            HeaderOutput.Members(json, response.Header);
            json.Number("ID", response.ID, always: true);
            json.Number("TTL", response.TTL, always: true);
            json.Text("Error", response.Error, always: true);
        }),
        Protobuf = o => HeaderOutput.Protobuf(o, response.Header),
    };
}
