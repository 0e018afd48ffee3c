using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Alarms;

/// <summary><c>alarm list</c>.</summary>
internal sealed class AlarmListCommand() : ClientCommand("list", "Lists active alarms")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "alarm list command accepts no arguments");
        await using var server = ServerConnection.Open(call);
        var request = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get };
        server.Print(AlarmOutput.Answer(await server.Maintenance.AlarmAsync(request, cancellationToken: cancellation), server.Style));
    }
}
