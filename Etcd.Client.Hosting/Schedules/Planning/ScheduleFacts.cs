namespace Etcd.Client.Hosting;

/// <summary>The inputs of a decision of <see cref="SchedulePlanner"/>.</summary>
/// <param name="Keys">The schedule's keys.</param>
/// <param name="Memory">The memory that the previous decision returned.</param>
/// <param name="Now">This instance's clock.</param>
/// <param name="Uptime">This instance's monotonic clock.</param>
/// <param name="Reports">This instance's runs that have ended but may not be recorded yet, by run key.</param>
/// <param name="Jobs">The number of jobs running on this instance, including those that have lost their claim.</param>
/// <param name="MayWork">Whether this instance may start a job.</param>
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
/// <param name="StateVersion">The version of the state key, which counts its writes.</param>
/// <param name="Summary">The summary, if it exists.</param>
/// <param name="Pause">The last request to pause or resume.</param>
/// <param name="History">The outcomes, oldest occurrence first.</param>
/// <param name="Members">The members, oldest first.</param>
/// <param name="Self">This instance's member, or null if it has no member key.</param>
/// <param name="Runs">The runs whose leased keys exist, by key.</param>
/// <param name="Cancelled">The keys of the runs that an operator has cancelled.</param>
/// <param name="Trigger">The pending request for a run. An untimed trigger has a null time.</param>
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
/// <param name="IsOrderly">Whether the run ended because of a graceful shutdown.</param>
internal sealed record RunReport(EtcdScheduleRun Run, bool WasCalled = true, bool IsOrderly = false);
