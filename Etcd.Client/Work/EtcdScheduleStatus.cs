namespace Etcd.Client;

/// <summary>The runs of a schedule, at one revision.</summary>
public sealed class EtcdScheduleStatus
{
    /// <summary>The schedule's name.</summary>
    public required string Name { get; init; }

    /// <summary>The cron expression and time zone, or the interval, in effect.</summary>
    public string Schedule { get; init; } = "";

    /// <summary>The instances that take part, oldest first. Without any, nothing runs.</summary>
    public IReadOnlyList<string> Instances { get; init; } = [];

    /// <summary>The runs in progress, oldest first.</summary>
    public IReadOnlyList<EtcdScheduleRun> Running { get; init; } = [];

    /// <summary>The run that ended last; null if none has.</summary>
    public EtcdScheduleRun? LastRun { get; init; }

    /// <summary>The latest occurrence that was skipped, because it was missed or overlapped a run; null if none was.</summary>
    public DateTimeOffset? LastSkipped { get; init; }

    /// <summary>The next occurrence, which is in the past if it is overdue; null if there is a <see cref="Problem"/>.</summary>
    public DateTimeOffset? NextRun { get; init; }

    /// <summary>Whether a triggered run is waiting to start.</summary>
    public bool IsTriggered { get; init; }

    /// <summary>Why the stored state cannot be read; null if it can.</summary>
    public string? Problem { get; init; }
}

/// <summary>One run of a scheduled job.</summary>
/// <param name="Occurrence">When it was due. For a triggered run, when it was claimed.</param>
/// <param name="Instance">The instance that claimed it.</param>
/// <param name="Started">When it was claimed, by that instance's clock.</param>
public sealed record EtcdScheduleRun(DateTimeOffset Occurrence, string Instance, DateTimeOffset Started)
{
    /// <summary>Whether it was triggered rather than scheduled.</summary>
    public bool IsTriggered { get; init; }

    /// <summary>Whether it repeats an interrupted run.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>How it ended.</summary>
    public EtcdRunResult Result { get; init; }

    /// <summary>When it ended; null while it runs, and if its instance could not record that.</summary>
    public DateTimeOffset? Ended { get; init; }

    /// <summary>The type of the exception that it failed with. The message may hold secrets, so it is only in the instance's log.</summary>
    public string? Error { get; init; }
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
}
