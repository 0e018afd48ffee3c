using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule resume NAME</c>.</summary>
internal sealed class ScheduleResumeCommand() : WorkCommand("resume <name>", "Ends a pause, without running what it skipped", needsName: true)
{
    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        call.RequireFormat("simple", "json");
        _ = await server.Client.ResumeScheduleAsync(name!, cancellation) ?? throw NoSchedule(name!);
        Confirm(server, $"Resumed {name}", "resumed", name!);
    }
}
