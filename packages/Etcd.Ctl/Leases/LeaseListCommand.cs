using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Leases;

/// <summary><c>lease list</c>: lists the leases.</summary>
internal sealed class LeaseListCommand() : ClientCommand("list", "Lists all leases")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        await using var server = ServerConnection.Open(call);
        try
        {
            server.Print(Answer(await server.Leases.LeaseLeasesAsync(new LeaseLeasesRequest(), cancellationToken: cancellation), server.Style));
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, ExitCodes.BadConnection);
        }
    }

    private static CommandOutput Answer(LeaseLeasesResponse response, OutputOptions style) => new()
    {
        Simple = o =>
        {
            o.WriteLine($"found {GoText.Number(response.Leases.Count)} leases");
            foreach (LeaseStatus lease in response.Leases)
                o.WriteLine(GoText.Hex16(lease.ID));
        },
        Fields = o =>
        {
            HeaderOutput.Fields(o, response.Header, style.IsHex);
            foreach (LeaseStatus lease in response.Leases)
                LeaseOutput.Field(o, lease.ID, style);
        },
        Json = json => json.Object(null, () =>
        {
            HeaderOutput.Members(json, response.Header);
            json.List("leases", response.Leases, (j, lease) => j.Number("id", lease.ID, always: true), always: true);
        }),
        Protobuf = o => HeaderOutput.Protobuf(o, response.Header),
    };
}
