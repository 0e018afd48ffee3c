using System.Globalization;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule cancel NAME</c>.</summary>
internal sealed class ScheduleCancelCommand : WorkCommand
{
    private const string AllRuns = "all";

    private readonly Flag<string> _occurrence = Flag.Text("occurrence", "the run to cancel, by the time that \"schedule list\" shows", AllRuns);

    public ScheduleCancelCommand()
        : base("cancel <name>", "Cancels a schedule's runs in progress and waiting repeats", needsName: true) => Add(_occurrence);

    public override string Details => """
        Fires the cancellation tokens of a schedule's runs, and returns without waiting for them. They are not repeated.
        Interrupted runs that wait to be repeated are dropped.

        Exits with 1 if there is nothing to cancel.
        """;

    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        call.RequireFormat("simple", "json");
        DateTimeOffset? occurrence = Parse(call.Get(_occurrence));
        EtcdScheduleChange change = await server.Client.CancelScheduleRunAsync(name!, occurrence, cancellation) ?? throw NoSchedule(name!);
        if (change.Runs is [])
            throw new CommandFailedException(ExitCodes.Error, $"{name} has no {(occurrence is null ? "run" : "such run")} in progress");

        server.Print(new CommandOutput
        {
            Simple = output =>
            {
                foreach (EtcdScheduleRun run in change.Runs)
                {
                    output.WriteLine(run.Result == EtcdRunResult.Running
                        ? $"Asked {KeyText.Of(run.Instance)} to cancel the run of {RunOutput.OccurrenceOf(run)}"
                        : $"The run of {TimeText.Of(run.Occurrence)} will not be repeated");
                }
            },
            Json = json => json.Object(null, () => json.List("runs", change.Runs, RunOutput.Write)),
        });
    }

    // An empty value, as from a script's unset variable, must not mean all runs.
    private static DateTimeOffset? Parse(string text)
    {
        if (text == AllRuns)
            return null;
        return DateTimeOffset.TryParseExact(
            text, TimeText.Format, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset time)
            ? time
            : throw Refusals.BadArguments("--occurrence must be a time such as 2030-01-01T03:00:00Z");
    }
}
