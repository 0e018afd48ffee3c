using System.Globalization;

namespace Etcd.Client;

/// <summary>
/// The keys of a schedule.
/// <code language="text">
/// schedules/report/state                      ScheduleState
/// schedules/report/trigger                    ScheduleTrigger, or untimed; exists until its run starts
/// schedules/report/members/694d77aa9e38260f   ScheduleMember, on the instance's lease
/// schedules/report/runs/694d77aa9e38260f-1    EtcdScheduleRun, on the instance's lease; the run's fence
/// schedules/report/cancel/694d77aa9e38260f-1  exists until that run has ended
/// schedules/report/pause                      SchedulePause
/// schedules/report/summary                    ScheduleSummary, written with the state
/// schedules/report/history/OCCURRENCE         EtcdScheduleRun, the outcome; written with the state
/// </code>
/// </summary>
internal sealed class ScheduleKeys(string name)
{
    public const string Root = "schedules/";

    // Writing all outcomes must fit into a transaction's 128 operations.
    public const int HistoryMax = 50;

    // An untimed trigger is an empty value, as release 0.2.0 stored it. No time identifies its run, so this value replaces it if that
    // run may already have happened before a restore.
    public const string RestoredUntimedTrigger = "restored";

    public string All { get; } = $"{Root}{WorkNames.Escape(name)}/";

    public string State => $"{All}state";

    public string Trigger => $"{All}trigger";

    public string Members => $"{All}members/";

    public string Runs => $"{All}runs/";

    public string Cancels => $"{All}cancel/";

    public string Pause => $"{All}pause";

    public string Summary => $"{All}summary";

    public string History => $"{All}history/";

    public string Unreadable => $"The key {State} is not a schedule's state. Delete it to restart the schedule from now.";

    public EtcdKey Member(EtcdLeaseId lease) => $"{Members}{lease}";

    public string Cancel(string runKey) => $"{Cancels}{runKey[Runs.Length..]}";

    public string Outcome(EtcdScheduleRun run) =>
        string.Create(CultureInfo.InvariantCulture, $"{History}{run.Occurrence.UtcDateTime:O}{(run.IsTriggered ? "-triggered" : "")}");
}

/// <summary>The value of a member key.</summary>
/// <param name="Instance">The instance's name.</param>
/// <param name="Schedule">Its expression and time zone, or its interval.</param>
/// <param name="Reached">A time that the instance's clock has already passed.</param>
/// <param name="Joined">When its process first took part.</param>
internal sealed record ScheduleMember(string Instance, string Schedule, DateTimeOffset Reached, DateTimeOffset? Joined = null) : WorkMember;

/// <summary>The value of the pause key. A resume keeps the key, so that instances can tell it from a restore.</summary>
/// <param name="IsPaused">Whether occurrences are skipped.</param>
/// <param name="Serial">Higher for each request.</param>
/// <param name="Ended">When the last pause ended. What was due by then is skipped, even if no instance was running.</param>
internal sealed record SchedulePause(bool IsPaused, long Serial, DateTimeOffset? Ended = null);

/// <summary>The value of the trigger key.</summary>
/// <param name="Time">Identifies its run, also after a restore.</param>
internal sealed record ScheduleTrigger(DateTimeOffset Time);

/// <summary>The value of the summary key.</summary>
/// <param name="Since">When it was created.</param>
/// <param name="LastSuccess">When a run last succeeded.</param>
/// <param name="Last">The state's Last, with the UTC offset that it was computed for. Stale if it is another instant.</param>
/// <param name="Next">The same for the state's Next.</param>
/// <param name="Restored">When a restore brought the schedule back. Occurrences up to then may have run without a record.</param>
internal sealed record ScheduleSummary(
    DateTimeOffset Since, DateTimeOffset? LastSuccess = null, DateTimeOffset? Last = null, DateTimeOffset? Next = null, DateTimeOffset? Restored = null);

/// <summary>The value of the state key. Each write is conditional on the revision that it was read at.</summary>
/// <param name="Schedule">The expression and time zone, or the interval, in effect.</param>
/// <param name="Next">The first occurrence that is neither claimed nor skipped.</param>
/// <param name="Running">The runs without a result, by their keys. One whose key is gone has been interrupted.</param>
/// <param name="Last">The latest occurrence that was claimed or skipped. Invariant: it never decreases, and is before Next.</param>
/// <param name="LastRun">The run that ended last.</param>
/// <param name="LastSkipped">The latest occurrence that was skipped.</param>
/// <param name="Repeats">The interrupted runs that are to start again, oldest first.</param>
internal sealed record ScheduleState(
    string Schedule,
    DateTimeOffset Next,
    Dictionary<string, EtcdScheduleRun> Running,
    DateTimeOffset? Last = null,
    EtcdScheduleRun? LastRun = null,
    DateTimeOffset? LastSkipped = null,
    EtcdScheduleRun[]? Repeats = null);
