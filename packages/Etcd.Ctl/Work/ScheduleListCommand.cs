using Etcd.Client;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using static Etcd.Ctl.Work.RunOutput;

namespace Etcd.Ctl.Work;

/// <summary><c>schedule list [NAME]</c>. Times are in UTC.</summary>
internal sealed class ScheduleListCommand()
    : WorkCommand("list [name]", "Shows the last run, its result and the next run of schedules", needsName: false)
{
    private static readonly string[] Columns =
        ["Name", "Schedule", "Last Run", "Running", "Last Skipped", "Next Run", "Instances", "Problem", "Last Success", "Clash"];

    protected override async Task RunAsync(Invocation call, ServerConnection server, string? name, CancellationToken cancellation)
    {
        IReadOnlyList<EtcdScheduleStatus> schedules = name is null
            ? await server.Client.ListSchedulesAsync(cancellation)
            : [await server.Client.GetScheduleAsync(name, cancellation) ?? throw NoSchedule(name)];
        server.Print(new CommandOutput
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
        ScheduleText.LastRunOf(status) is { } last ? Describe(last) : "none",
        string.Join("; ", status.Running.Select(static run => $"{OccurrenceOf(run)} on {run.Instance}, since {TimeText.Of(run.Started)}")),
        TimeText.Of(status.LastSkipped),
        string.Concat(status.Repeats.Select(run => $"repeat of {TimeText.Of(run.Occurrence)}{(status.IsPaused ? " once resumed; " : ", then ")}"))
            + (status.IsTriggered ? "triggered, then " : "") + (status.IsPaused ? "paused" : TimeText.Of(status.NextRun)),
        status.Instances is [] ? "none, so nothing runs" : string.Join(", ", status.Instances),
        ProblemOf(status),
        TimeText.Of(status.LastSuccess),
        status.Clash ?? "",
    ];

    private static void Write(GoJson json, EtcdScheduleStatus status)
    {
        json.Text("name", status.Name);
        json.Text("schedule", status.Schedule);
        json.Object("last_run", status.LastRun, RunOutput.Write);
        json.List("running", status.Running, RunOutput.Write);
        json.Text("last_skipped", TimeText.Of(status.LastSkipped));
        json.Text("next_run", TimeText.Of(status.NextRun));
        json.Bool("triggered", status.IsTriggered);
        json.Texts("instances", status.Instances);
        json.Text("problem", ProblemOf(status));
        json.Bool("paused", status.IsPaused);
        json.Text("last_success", TimeText.Of(status.LastSuccess));
        json.Text("clash", status.Clash ?? "");
        json.List("repeats", status.Repeats, RunOutput.Write);
    }

    private static string ProblemOf(EtcdScheduleStatus status) => ScheduleText.ProblemOf(status, DateTimeOffset.UtcNow) ?? "";
}
