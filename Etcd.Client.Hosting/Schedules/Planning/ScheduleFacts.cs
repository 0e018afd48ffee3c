namespace Etcd.Client.Hosting;

/// <summary>All that a decision of <see cref="SchedulePlanner"/> depends on.</summary>
/// <param name="Keys">The schedule's keys.</param>
/// <param name="Memory">From the previous decision.</param>
/// <param name="Now">This instance's clock.</param>
/// <param name="Uptime">Its monotonic clock.</param>
/// <param name="Reports">Its runs that have ended but may not be recorded, by their keys.</param>
/// <param name="Jobs">How many of its jobs are running, including those of lost claims.</param>
/// <param name="MayWork">Whether it may start one.</param>
/// <param name="WasReread">Whether the keys were read again since the previous decision, so that changes may have gone unseen.</param>
internal sealed record ScheduleFacts(
    ScheduleSnapshot Keys,
    ScheduleMemory Memory,
    DateTimeOffset Now,
    TimeSpan Uptime,
    IReadOnlyDictionary<string, RunReport> Reports,
    int Jobs,
    bool MayWork,
    bool WasReread);

/// <summary>A schedule's keys at one revision.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="State">The state, if it exists.</param>
/// <param name="StateVersion">How often it has been written.</param>
/// <param name="Summary">The summary, if it exists.</param>
/// <param name="Pause">The last request to pause or resume.</param>
/// <param name="History">The outcomes, oldest occurrence first.</param>
/// <param name="Members">The members, oldest first.</param>
/// <param name="Self">This instance among them.</param>
/// <param name="Runs">The runs that have their keys.</param>
/// <param name="Cancelled">The keys of the runs that an operator has cancelled.</param>
/// <param name="Trigger">The waiting request for a run. One from version 0.2.0 has no time.</param>
internal sealed record ScheduleSnapshot(
    long Revision,
    ScheduleState? State,
    long StateVersion,
    ScheduleSummary? Summary,
    SchedulePause? Pause,
    EtcdScheduleRun[] History,
    ScheduleMember[] Members,
    ScheduleMember? Self,
    IReadOnlyDictionary<string, EtcdScheduleRun> Runs,
    string[] Cancelled,
    (long Revision, bool IsRestored, DateTimeOffset? Time)? Trigger);

/// <summary>How a run ended on this instance.</summary>
/// <param name="Run">The run, with its result.</param>
/// <param name="WasCalled">Whether the job was called at all.</param>
/// <param name="IsOrderly">Whether the application was shutting down.</param>
internal sealed record RunReport(EtcdScheduleRun Run, bool WasCalled = true, bool IsOrderly = false);
