using System.Globalization;
using Etcd.Client;

namespace Etcd.Ctl.Work;

/// <summary>How etcdctl and the browser describe schedules. The texts contain stored data, which the caller escapes.</summary>
internal static class ScheduleText
{
    public const string Root = "schedules/";

    // For the votes, and for this machine's clock.
    private static readonly TimeSpan OverdueMargin = TimeSpan.FromSeconds(15);

    public static string Of(EtcdRunResult result) => result == EtcdRunResult.TimedOut ? "timed out" : result.ToString().ToLowerInvariant();

    public static string PrefixOf(EtcdScheduleStatus status) =>
        $"{Root}{status.Name.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal)}/";

    public static string KindOf(EtcdScheduleRun run) => (run.IsTriggered ? " (triggered)" : "") + (run.IsRepeat ? " (repeat)" : "");

    /// <summary>Such as "failed after 2.5 s with System.IO.IOException", or "skipped (paused)".</summary>
    public static string OutcomeOf(EtcdScheduleRun run)
    {
        if (run.SkipReason is { } reason)
            return $"{Of(run.Result)} ({reason})";
        string duration = run.Ended - run.Started is { } took ? string.Create(CultureInfo.InvariantCulture, $" after {took.TotalSeconds:0.#} s") : "";
        return $"{Of(run.Result)}{duration}{(run.Error is null ? "" : $" with {run.Error}")}";
    }

    /// <summary>What is wrong apart from a clash, including a stall, which the instances cannot report; null if nothing is.</summary>
    public static string? ProblemOf(EtcdScheduleStatus status, DateTimeOffset now) => status switch
    {
        { Problem: { } problem } => problem,
        { IsPaused: true, OutdatedInstances: [] } => null,
        { IsPaused: true } => Ignored("pause", status.OutdatedInstances),
        _ when now - status.NextRun > OverdueMargin => $"the next run is overdue; {AdviceFor(status)}",
        _ => null,
    };

    public static string Ignored(string request, IEnumerable<string> instances) =>
        $"the {request} is stored, but instances of version 0.2.0 ignore it; upgrade or stop {string.Join(", ", instances)}";

    private static string AdviceFor(EtcdScheduleStatus status) =>
        status.Instances is [] ? $"start an instance, or delete the prefix {PrefixOf(status)} if it is no longer used" : "the instances' health checks and logs say why";
}
