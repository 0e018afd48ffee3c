using System.Globalization;
using Etcd.Client;

namespace Etcd.Ctl.Work;

/// <summary>How etcdctl and the browser describe schedules. The texts contain stored data, which the caller escapes.</summary>
internal static class ScheduleText
{
    // For the votes, and for this machine's clock.
    private static readonly TimeSpan OverdueMargin = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan FutureMargin = TimeSpan.FromMinutes(1);

    public static string Of(EtcdRunResult result) => result == EtcdRunResult.TimedOut ? "timed out" : result.ToString().ToLowerInvariant();

    /// <summary>The last run as the history has it, which tells an unknown result from an interruption.</summary>
    public static EtcdScheduleRun? LastRunOf(EtcdScheduleStatus status) =>
        status.History.FirstOrDefault(run => run with { Result = EtcdRunResult.Interrupted } == status.LastRun) ?? status.LastRun;

    /// <summary>For a rollback that names schedules, and so does not skip them; null for any other.</summary>
    public static string? RollbackWarning(EtcdRange range) => range.Start.Span.IndexOf("schedules/"u8) < 0
        ? null
        : "Rolling back a schedule can lift its pause and run its job again.";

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
        _ when status.LastOccurrence - now > FutureMargin =>
            $"an occurrence in the future has been claimed, so none runs until then; correct the clocks, then delete the key {status.KeyPrefix}state",
        { IsPaused: true } => null,
        _ when now - status.NextRun > OverdueMargin => $"the next run is overdue; {AdviceFor(status)}",
        _ => null,
    };

    private static string AdviceFor(EtcdScheduleStatus status) =>
        status.Instances is [] ? $"start an instance, or delete the prefix {status.KeyPrefix} if it is no longer used" : "the instances' health checks and logs say why";
}
