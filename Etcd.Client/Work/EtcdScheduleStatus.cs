namespace Etcd.Client;

/// <summary>The runs of a schedule, at one revision.</summary>
public sealed class EtcdScheduleStatus
{
    /// <summary>The schedule's name.</summary>
    public required string Name { get; init; }

    /// <summary>The prefix of its keys, for permissions and for deleting it.</summary>
    public string KeyPrefix => new ScheduleKeys(Name).All;

    /// <summary>The cron expression and time zone, or the interval, in effect.</summary>
    public string Schedule { get; init; } = "";

    /// <summary>The instances that take part, oldest first. Without any, nothing runs.</summary>
    public IReadOnlyList<string> Instances { get; init; } = [];

    /// <summary>Whether occurrences are skipped until the schedule is resumed.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The latest 50 outcomes, newest occurrence first. A repeat replaces the outcome of the run that it repeats.</summary>
    public IReadOnlyList<EtcdScheduleRun> History { get; init; } = [];

    /// <summary>When a run last succeeded; null if none is known to have.</summary>
    public DateTimeOffset? LastSuccess { get; init; }

    /// <summary>The runs in progress, oldest first.</summary>
    public IReadOnlyList<EtcdScheduleRun> Running { get; init; } = [];

    /// <summary>The interrupted runs that wait to start again, oldest first.</summary>
    public IReadOnlyList<EtcdScheduleRun> Repeats { get; init; } = [];

    /// <summary>
    /// The latest occurrence that was claimed or skipped; null before the first. It lies in the future if an instance with a fast
    /// clock has claimed it.
    /// </summary>
    public DateTimeOffset? LastOccurrence { get; init; }

    /// <summary>The run that ended last; null if none has. An unknown result shows as interrupted here.</summary>
    public EtcdScheduleRun? LastRun { get; init; }

    /// <summary>The latest occurrence that was skipped; null if none was.</summary>
    public DateTimeOffset? LastSkipped { get; init; }

    /// <summary>The next occurrence, which is in the past if it is overdue; null if there is a <see cref="Problem"/>.</summary>
    public DateTimeOffset? NextRun { get; init; }

    /// <summary>Whether a triggered run is waiting to start.</summary>
    public bool IsTriggered { get; init; }

    /// <summary>
    /// Describes the services that use this name without all of them declaring it shared; null if there is no such clash.
    /// </summary>
    public string? Clash { get; init; }

    /// <summary>Why the stored state cannot be read; null if it can.</summary>
    public string? Problem { get; init; }
}

/// <summary>One run of a scheduled job or, in a history, a span of skipped occurrences.</summary>
/// <param name="Occurrence">When it was due. For a triggered run, when it was requested.</param>
/// <param name="Instance">The instance that claimed or skipped it.</param>
/// <param name="Started">When it was claimed, by that instance's clock.</param>
public sealed record EtcdScheduleRun(DateTimeOffset Occurrence, string Instance, DateTimeOffset Started)
{
    /// <summary>Whether it was triggered rather than scheduled.</summary>
    public bool IsTriggered { get; init; }

    /// <summary>Whether it repeats an interrupted run, or a request that a restore brought back.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>How it ended.</summary>
    public EtcdRunResult Result { get; init; }

    /// <summary>When it ended; null while it runs, and if its instance could not record that.</summary>
    public DateTimeOffset? Ended { get; init; }

    /// <summary>The type of the exception that it failed with. The message may hold secrets, so it is only in the instance's log.</summary>
    public string? Error { get; init; }

    /// <summary>The inclusive end of a skipped span, which begins at <see cref="Occurrence"/>; null for a run.</summary>
    public DateTimeOffset? SkippedUntil { get; init; }

    /// <summary>
    /// Why the span was skipped: <c>missed</c>, <c>overlap</c>, <c>paused</c> or <c>redefined</c>; <c>restored</c> if a restore has
    /// left its result unknown; or <c>expired</c> for a trigger that has waited too long. Null for a run.
    /// </summary>
    public string? SkipReason { get; init; }
}

/// <summary>How a run ended.</summary>
public enum EtcdRunResult
{
    /// <summary>It has not ended.</summary>
    Running,

    /// <summary>The job returned before its token was cancelled.</summary>
    Succeeded,

    /// <summary>The job threw an exception.</summary>
    Failed,

    /// <summary>The job was cancelled because it exceeded its timeout.</summary>
    TimedOut,

    /// <summary>Its instance crashed, shut down or lost the claim. Any part of the work may have been done.</summary>
    Interrupted,

    /// <summary>An operator cancelled it. It is not repeated.</summary>
    Cancelled,

    /// <summary>
    /// The run's instance has not reported a result. A result that arrives later replaces this one. Occurs only in the history.
    /// </summary>
    Unknown,

    /// <summary>The job was not started. Only in a history.</summary>
    Skipped,
}
