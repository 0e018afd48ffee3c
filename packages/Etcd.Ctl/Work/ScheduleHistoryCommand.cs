using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule history NAME</c>.</summary>
internal sealed class ScheduleHistoryCommand()
    : WorkCommand("history <name>", "Shows a schedule's latest runs and skips, newest first", needsName: true)
{
    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        EtcdScheduleStatus status = await server.Client.GetScheduleAsync(name!, cancellation) ?? throw NoSchedule(name!);
        EtcdScheduleRun[] runs = [.. status.Running.Reverse(), .. status.History];
        server.Print(new CommandOutput
        {
            Simple = output =>
            {
                foreach (string line in runs.Select(RunOutput.Describe).DefaultIfEmpty("found no runs"))
                    output.WriteLine(KeyText.Of(line));
            },
            Table = () => new TextTable(["Occurrence", "Instance", "Started", "Outcome"], runs.Select(CellsOf)),
            Json = json => json.Object(null, () => json.List("runs", runs, RunOutput.Write, always: true)),
        });
        if (status.Problem is { } problem)
            call.Terminal.Error.WriteLine($"Warning: {KeyText.Of(problem)}");
    }

    private static string[] CellsOf(EtcdScheduleRun run) =>
    [
        RunOutput.OccurrenceOf(run), KeyText.Of(run.Instance), run.SkipReason is null ? TimeText.Of(run.Started) : "",
        KeyText.Of(ScheduleText.OutcomeOf(run)),
    ];
}
