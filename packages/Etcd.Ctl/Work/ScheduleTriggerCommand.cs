using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule trigger NAME</c>.</summary>
internal sealed class ScheduleTriggerCommand() : WorkCommand("trigger <name>", "Requests an extra run of a scheduled job", needsName: true)
{
    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        call.RequireFormat("simple", "json");
        EtcdScheduleStatus? status = await server.Client.GetScheduleAsync(name!, cancellation);
        if (status is null || !await server.Client.TriggerScheduleAsync(name!, cancellation))
            throw NoSchedule(name!);

        Confirm(server, $"Requested a run of {name}", "triggered", name!);
        if (status.Instances is [])
            call.Terminal.Error.WriteLine("Warning: no instance is running, so the request waits for one");
        else if (status.Running is [var run, ..])
            call.Terminal.Error.WriteLine($"Warning: the request may have to wait for the run on {KeyText.Of(run.Instance)}");
    }
}
