using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule pause NAME</c>.</summary>
internal sealed class SchedulePauseCommand() : WorkCommand("pause <name>", "Skips a schedule's occurrences until it is resumed", needsName: true)
{
    public override string Details => """
        Skips a schedule's occurrences until "schedule resume". Runs in progress continue, and "schedule trigger" still works.
        What is due or overdue during the pause does not run later, even if no instance was running.
        """;

    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        call.RequireFormat("simple", "json");
        EtcdScheduleChange change = await server.Client.PauseScheduleAsync(name!, cancellation) ?? throw NoSchedule(name!);
        Confirm(server, $"Paused {name}", "paused", name!);
        foreach (EtcdScheduleRun run in change.Runs)
            call.Terminal.Error.WriteLine($"Warning: the run on {KeyText.Of(run.Instance)} continues; \"schedule cancel\" stops it");
    }
}
