using Etcd.Client;
using Etcd.CommandLine.Output;

namespace Etcd.Ctl.Work;

/// <summary>Prints the runs of schedules. Times are in UTC.</summary>
internal static class RunOutput
{
    public static string OccurrenceOf(EtcdScheduleRun run) =>
        TimeText.Of(run.Occurrence) + (run.SkippedUntil > run.Occurrence ? $" to {TimeText.Of(run.SkippedUntil)}" : "") + ScheduleText.KindOf(run);

    // 2030-01-01T03:00:00Z on host/17, failed after 2.5 s with System.IO.IOException
    public static string Describe(EtcdScheduleRun run) => $"{OccurrenceOf(run)} on {run.Instance}, {ScheduleText.OutcomeOf(run)}";

    public static void Write(GoJson json, EtcdScheduleRun run)
    {
        json.Text("occurrence", TimeText.Of(run.Occurrence));
        json.Text("instance", run.Instance);
        json.Bool("triggered", run.IsTriggered);
        json.Bool("repeat", run.IsRepeat);
        json.Text("started", TimeText.Of(run.Started));
        json.Text("ended", TimeText.Of(run.Ended));
        json.Text("result", ScheduleText.Of(run.Result));
        json.Text("error", run.Error ?? "");
        json.Text("skipped_until", TimeText.Of(run.SkippedUntil));
        json.Text("skip_reason", run.SkipReason ?? "");
    }
}
