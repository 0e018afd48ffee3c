using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster;

/// <summary><c>move-leader ID</c>: only the leader hands over, so it must be among the endpoints.</summary>
internal sealed class MoveLeaderCommand()
    : ClientCommand("move-leader <transferee-member-id>", "Transfers leadership to another member", CommandGroups.Maintenance)
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string argument = call.RequireArguments(1, "move-leader command needs 1 argument")[0];
        ulong target = Refusals.Parse(argument, GoValue.ParseUnsignedHex, reason => reason);
        await using var server = ServerConnection.Open(call);
        (Maintenance.MaintenanceClient leader, ulong id) = await FindLeaderAsync(server, cancellation);
        MoveLeaderResponse response = await leader.MoveLeaderAsync(new MoveLeaderRequest { TargetID = target }, cancellationToken: cancellation);
        server.Print(new CommandOutput
        {
            Simple = o => o.WriteLine($"Leadership transferred from {GoText.Hex(id)} to {GoText.Hex(target)}"),
            Json = json => json.Object(null, () => HeaderOutput.Member(json, response.Header)),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        });
    }

    private static async Task<(Maintenance.MaintenanceClient Leader, ulong Id)> FindLeaderAsync(
        ServerConnection server, CancellationToken cancellation)
    {
        foreach (string endpoint in server.Settings.Endpoints)
        {
            var member = new Maintenance.MaintenanceClient(server.At(endpoint));
            StatusResponse status = await member.StatusAsync(new StatusRequest(), cancellationToken: cancellation);
            if (status.Leader == status.Header.MemberId)
                return (member, status.Leader);
        }

        throw Refusals.BadArguments($"no leader endpoint given at [{string.Join(' ', server.Settings.Endpoints)}]");
    }
}
