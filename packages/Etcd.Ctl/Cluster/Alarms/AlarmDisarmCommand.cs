using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Alarms;

/// <summary><c>alarm disarm</c>: disarms every alarm, and lists them.</summary>
internal sealed class AlarmDisarmCommand() : ClientCommand("disarm", "Disarms all alarms")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(0, "alarm disarm command accepts no arguments");
        await using var server = ServerConnection.Open(call);
        var request = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get };
        AlarmResponse raised = await server.Maintenance.AlarmAsync(request, cancellationToken: cancellation);
        // One request per alarm. Like etcd's client, merge the responses into one without a header.
        var disarmed = new AlarmResponse();
        foreach (AlarmMember alarm in raised.Alarms)
        {
            request = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, MemberID = alarm.MemberID, Alarm = alarm.Alarm };
            disarmed.Alarms.Add((await server.Maintenance.AlarmAsync(request, cancellationToken: cancellation)).Alarms);
        }

        server.Print(AlarmOutput.Answer(disarmed, server.Style));
    }
}
