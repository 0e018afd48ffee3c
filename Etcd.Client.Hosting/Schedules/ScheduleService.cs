using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Hosting;

/// <summary>
/// Runs one schedule on this instance by carrying out the decisions of <see cref="SchedulePlanner"/>. A single transaction
/// advances the state past an occurrence and creates the run's leased key, so each occurrence is claimed once.
/// </summary>
internal sealed partial class ScheduleService : WorkService, IEtcdSchedule
{
    // An instance on which the job has failed lets the others claim first, so it may never get the successful run that would make
    // it healthy again. It therefore also recovers after this many successful runs per failure.
    private const int SuccessesPerFailure = 3;

    private readonly Timetable _timetable;
    private readonly Type _jobType;
    private readonly EtcdScheduleOptions _options;
    private readonly ScheduleKeys _keys;
    private readonly ScheduleStore _store;
    private readonly SchedulePlanner _planner;
    private readonly ScheduleMetrics _metrics;
    private readonly long _created;

    // As of the last plan.
    private volatile ScheduleMemory _memory = new();
    private object? _watch;
    private DateTimeOffset _plannedAt;

    public ScheduleService(string name, Timetable timetable, Type jobType, EtcdScheduleOptions options, IServiceProvider services)
        : base($"the schedule '{name}'", new ScheduleKeys(name).All, options, services)
    {
        (Name, _timetable, _jobType, _options, _keys) = (name, timetable, jobType, options, new ScheduleKeys(name));
        (_store, _planner, _created) = (new(_keys), new(timetable, options, _keys), Time.GetTimestamp());
        _metrics = new(Meter, name, timetable, Time, () => _memory.Known);
        ShutdownGrace = GraceWithin(services.GetRequiredService<IOptions<HostOptions>>().Value.ShutdownTimeout, options);
    }

    public string Name { get; }

    private string QuotedName => WorkNames.Quote(Name);

    // The occurrence may have become due since the plan.
    protected override TimeSpan NextPlanIn =>
        _memory.Known?.State.Next is { } next && next > _plannedAt ? next - Time.GetUtcNow() : TimeSpan.MaxValue;

    protected override bool IsIdle =>
        _memory is { Concern: null, YieldingSince: null, Known.State: { Running.Count: 0 } state } && state.Next > _plannedAt;

    protected override bool HasUnrecordedResults => _reports.Count > 0;

    protected override TimeSpan ShutdownGrace { get; }

    public ValueTask<EtcdScheduleStatus?> GetStatusAsync(CancellationToken cancellationToken) =>
        Client.GetScheduleAsync(QuotedName, cancellationToken);

    public async ValueTask TriggerAsync(CancellationToken cancellationToken)
    {
        NoteUse();
        if (!await Client.TriggerScheduleAsync(QuotedName, cancellationToken).ConfigureAwait(false))
            throw NotStored();
    }

    public async ValueTask<EtcdScheduleChange> PauseAsync(CancellationToken cancellationToken) =>
        await Client.PauseScheduleAsync(QuotedName, cancellationToken).ConfigureAwait(false) ?? throw NotStored();

    public async ValueTask<EtcdScheduleChange> ResumeAsync(CancellationToken cancellationToken) =>
        await Client.ResumeScheduleAsync(QuotedName, cancellationToken).ConfigureAwait(false) ?? throw NotStored();

    public async ValueTask<EtcdScheduleChange> CancelRunAsync(DateTimeOffset? occurrence, CancellationToken cancellationToken) =>
        await Client.CancelScheduleRunAsync(QuotedName, occurrence, cancellationToken).ConfigureAwait(false) ?? throw NotStored();

    protected override IEnumerable<string> FindProblems()
    {
        if (_memory.Concern is { } concern)
            yield return concern;
        if (_memory.Known is not { } known)
            yield break;
        EtcdScheduleRun? ended = known.State.LastRun is { } last ? known.OutcomeOf(last) ?? last : null;
        if (ended is { Result: not (EtcdRunResult.Succeeded or EtcdRunResult.Cancelled) })
            yield return $"The last run, on {ended.Instance}, ended as {ended.Result}.";
        int failures = known.FailuresOf(Options.Instance, _memory.Joined);
        if (known.SuccessesSinceFailureOf(Options.Instance) < failures * SuccessesPerFailure)
            yield return $"The job fails on this instance ({failures} in a row), so instances with fewer failures go first.";
        if (!known.IsPaused && known.State.Running.Values.FirstOrDefault(run => known.State.LastSkipped > run.Started) is { } slow)
            yield return $"Occurrences are skipped, because the run on {slow.Instance} has not ended since {slow.Started:u}.";
    }

    protected override WorkStep? Plan()
    {
        ScheduleSnapshot found = _store.Read(View, Lease);
        Dictionary<string, RunReport> reports = CollectReports(found);
        _plannedAt = Time.GetUtcNow();
        ScheduleDecision decision = _planner.Decide(
            new(found, _memory, _plannedAt, Time.GetElapsedTime(_created), reports,
                WorkItems.Count, MayWork, WasReread: _watch != View.WatchIdentity));
        if (decision.Memory.Concern is { } concern && concern != _memory.Concern)
            WorkLog.Concern(Log, Name, concern);
        (_memory, _watch) = (decision.Memory, View.WatchIdentity);
        foreach (string key in reports.Keys.Where(_ => decision.IsSettled))
            _reports.Remove(key);
        StartAndCancel(found);

        if (FindLeftover(found) is { } leftover)
            return WorkStep.Delete(leftover);
        if (decision.Vote is { } vote)
            return new(new EtcdTxn().Then(PutLeased(_keys.Member(Lease), WorkJson.Write(WithServiceInfo(vote), WorkJson.Default.ScheduleMember))));
        if (decision.Write is not { } wanted)
            return null;
        EtcdTxn write = decision.Claim is { } run ? Claim(found, wanted, decision, run) : _store.Write(View, found, wanted, decision);
        foreach (string key in reports.Keys.Where(found.Runs.ContainsKey))
            write.Then(EtcdOp.Delete(key));
        return new(write, () => Announce(decision));
    }

    // A run must have stopped and recorded its result when the host's timeout ends. Kubernetes kills the process after the same 30 seconds.
    private static TimeSpan GraceWithin(TimeSpan hostTimeout, EtcdScheduleOptions options)
    {
        if (hostTimeout == Timeout.InfiniteTimeSpan)
            return options.ShutdownGrace;
        TimeSpan available = hostTimeout - TimeSpan.FromTicks(Math.Min(options.StopTimeout.Ticks, hostTimeout.Ticks / 2));
        return options.ShutdownGrace == Timeout.InfiniteTimeSpan || options.ShutdownGrace > available ? available : options.ShutdownGrace;
    }

    // Finds a key to delete: this instance's member key during shutdown, the cancellation request of a run that has ended, or a run
    // key that an exact restore has revived.
    private EtcdKeyValue? FindLeftover(ScheduleSnapshot found) => (IsShuttingDown ? View.Find(_keys.Member(Lease)) : null)
        ?? found.Cancelled.Except(_memory.Known!.State.Running.Keys).Select(key => View.Find(_keys.Cancel(key))).FirstOrDefault()
        ?? View.Leased(_keys.Runs).FirstOrDefault(key => key.Lease == Lease && WorkItems.GetValueOrDefault(key.Key)?.Holds(key) != true);

    private void Announce(ScheduleDecision decision)
    {
        if (decision.IsRepair)
            WorkLog.Concern(Log, Name, "Its keys were restored or deleted. This instance has written back what it knew.");
        foreach (EtcdScheduleRun outcome in decision.Outcomes)
        {
            _metrics.Count(outcome);
            if (outcome.SkipReason is { } reason)
                WorkLog.Skipped(Log, Name, outcome.Occurrence, outcome.SkippedUntil ?? outcome.Occurrence, reason);
            else if (outcome.Result == EtcdRunResult.Unknown)
                WorkLog.RunCrashed(Log, Name, outcome.Occurrence, outcome.Instance);
        }
    }

    private InvalidOperationException NotStored() => new($"No instance has taken part in the schedule '{Name}' yet.");
}
