namespace Etcd.Client;

/// <summary>
/// The keys of a schedule.
/// <code language="text">
/// schedules/report/state                      ScheduleState
/// schedules/report/trigger                    exists until a requested run starts
/// schedules/report/members/694d77aa9e38260f   ScheduleMember, on the instance's lease
/// schedules/report/runs/694d77aa9e38260f-1    EtcdScheduleRun, on the instance's lease; the run's fence
/// </code>
/// </summary>
internal sealed class ScheduleKeys(string name)
{
    public const string Root = "schedules/";

    public string All { get; } = $"{Root}{WorkNames.Escape(name)}/";

    public string State => $"{All}state";

    public string Trigger => $"{All}trigger";

    public string Members => $"{All}members/";

    public string Runs => $"{All}runs/";

    public string Unreadable => $"The key {State} is not a schedule's state. Delete it to restart the schedule from now.";

    public EtcdKey Member(EtcdLeaseId lease) => $"{Members}{lease}";
}

/// <summary>The value of a member key.</summary>
/// <param name="Instance">The instance's name.</param>
/// <param name="Schedule">Its expression and time zone, or its interval.</param>
/// <param name="Reached">A time that its clock has passed.</param>
internal sealed record ScheduleMember(string Instance, string Schedule, DateTimeOffset Reached);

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
