using System.Globalization;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule list [NAME]</c>. Times are in UTC.</summary>
internal sealed class ScheduleListCommand() : WorkCommand("list [name]", "Shows the last run, its result and the next run of schedules", needsName: false)
{
    private static readonly string[] Columns = ["Name", "Schedule", "Last Run", "Running", "Last Skipped", "Next Run", "Instances", "Problem"];

    public static CommandFailedException NotFound(string name) => new(ExitCodes.Error, $"there is no schedule {name}");

    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        IReadOnlyList<EtcdScheduleStatus> schedules = name is null
            ? await server.Client.ListSchedulesAsync(cancellation)
            : [await server.Client.GetScheduleAsync(name, cancellation) ?? throw NotFound(name)];
        server.Answer(new Answer
        {
            Simple = output => Write(output, schedules),
            Table = () => new TextTable(Columns, schedules.Select(CellsOf)),
            Json = json => json.Object(null, () => json.List("schedules", schedules, Write, always: true)),
        });
    }

    private static void Write(ByteOutput output, IReadOnlyList<EtcdScheduleStatus> schedules)
    {
        if (schedules is [])
            output.WriteLine("found no schedules");
        foreach (string[] cells in schedules.Select(CellsOf))
        {
            output.WriteLine($"{cells[0]}: {cells[1]}");
            foreach ((string column, string cell) in Columns.Zip(cells).Skip(2).Where(static field => field.Second.Length > 0))
                output.WriteLine($"  {column.ToLowerInvariant() + ":",-14}{cell}");
        }
    }

    private static string[] CellsOf(EtcdScheduleStatus status) => Array.ConvertAll(TextsOf(status), static text => KeyText.Of(text));

    private static string[] TextsOf(EtcdScheduleStatus status) =>
    [
        status.Name,
        status.Schedule,
        status.LastRun is { } last ? Describe(last) : "none",
        string.Join("; ", status.Running.Select(Describe)),
        Text(status.LastSkipped),
        status.IsTriggered ? $"triggered, then {Text(status.NextRun)}" : Text(status.NextRun),
        status.Instances is [] ? "none, so nothing runs" : string.Join(", ", status.Instances),
        ProblemOf(status),
    ];

    // A stalled schedule cannot report the stall. The margin is for the votes, and for this machine's clock.
    private static string ProblemOf(EtcdScheduleStatus status) => status.Problem
        ?? (DateTimeOffset.UtcNow - status.NextRun > TimeSpan.FromSeconds(15) ? $"the next run is overdue; {AdviceFor(status)}" : "");

    private static string AdviceFor(EtcdScheduleStatus status) =>
        status.Instances is [] ? "start an instance, or delete the schedule's prefix if it is no longer used" : "the instances' health checks and logs say why";

    // 2030-01-01T03:00:00Z on host/17, failed after 2.5 s with System.IO.IOException
    private static string Describe(EtcdScheduleRun run)
    {
        string kind = (run.IsTriggered ? " (triggered)" : "") + (run.IsRepeat ? " (repeat)" : "");
        string result = run.Result == EtcdRunResult.Running ? $"since {Text(run.Started)}" : Text(run.Result);
        string duration = run.Ended - run.Started is { } took ? string.Create(CultureInfo.InvariantCulture, $" after {took.TotalSeconds:0.#} s") : "";
        return $"{Text(run.Occurrence)}{kind} on {run.Instance}, {result}{duration}{(run.Error is null ? "" : $" with {run.Error}")}";
    }

    private static void Write(GoJson json, EtcdScheduleStatus status)
    {
        json.Text("name", status.Name);
        json.Text("schedule", status.Schedule);
        json.Object("last_run", status.LastRun, Write);
        json.List("running", status.Running, Write);
        json.Text("last_skipped", Text(status.LastSkipped));
        json.Text("next_run", Text(status.NextRun));
        json.Bool("triggered", status.IsTriggered);
        json.Texts("instances", status.Instances);
        json.Text("problem", ProblemOf(status));
    }

    private static void Write(GoJson json, EtcdScheduleRun run)
    {
        json.Text("occurrence", Text(run.Occurrence));
        json.Text("instance", run.Instance);
        json.Bool("triggered", run.IsTriggered);
        json.Bool("repeat", run.IsRepeat);
        json.Text("started", Text(run.Started));
        json.Text("ended", Text(run.Ended));
        json.Text("result", Text(run.Result));
        json.Text("error", run.Error ?? "");
    }

    private static string Text(EtcdRunResult result) => result == EtcdRunResult.TimedOut ? "timed out" : result.ToString().ToLowerInvariant();

    private static string Text(DateTimeOffset? time) => time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture) ?? "";
}
