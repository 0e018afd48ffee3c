using System.Diagnostics.Metrics;

namespace Etcd.Client.Hosting;

/// <summary>
/// Claims the occurrences of a schedule. One transaction advances the state past an occurrence and creates the run's leased key, so each is claimed
/// once. etcd has no clock that clients can read, so the instances vote: an occurrence is due once most of them have written that they reached it.
/// </summary>
internal sealed partial class Schedule : WorkService, IEtcdSchedule
{
    // Bounds the runs that a hung job piles up, and with them the state's size.
    private const int OverlappingRunsMax = 32;

    private readonly Timetable _timetable;
    private readonly Type _jobType;
    private readonly EtcdScheduleOptions _options;
    private readonly ScheduleKeys _keys;
    private readonly KeyValuePair<string, object?> _tag;
    private readonly Counter<long> _results;
    private readonly Counter<long> _skips;
    private readonly Histogram<double> _durations;

    // As of the last plan.
    private ScheduleState? _state;
    private string? _concern;
    private long? _missedSince;

    // The occurrence that this instance was ready for in time.
    private DateTimeOffset? _awaited;

    public Schedule(string name, Timetable timetable, Type jobType, EtcdScheduleOptions options, IServiceProvider services)
        : base($"the schedule '{name}'", new ScheduleKeys(name).All, options, services)
    {
        (Name, _timetable, _jobType, _options, _keys) = (name, timetable, jobType, options, new ScheduleKeys(name));
        _tag = new("etcd.schedule.name", name);
        _results = Meter.CreateCounter<long>("etcd.client.schedule.runs", "{run}", "Runs whose result this instance recorded.");
        _skips = Meter.CreateCounter<long>("etcd.client.schedule.skips", "{skip}", "Times that this instance skipped one or more occurrences.");
        _durations = Meter.CreateHistogram(
            "etcd.client.schedule.run.duration",
            unit: "s",
            description: "Duration of this instance's runs.",
            advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.1, 1, 10, 60, 300, 1800, 3600, 14400] });
        Meter.CreateObservableGauge("etcd.client.schedule.overdue", MeasureOverdue, "s", "How long the next occurrence has been due.");
    }

    public string Name { get; }

    protected override TimeSpan NextPlanIn => _state?.Next - Time.GetUtcNow() is { Ticks: > 0 } left ? left : TimeSpan.MaxValue;

    // A dead instance keeps its vote until its lease expires. Waiting for that must not make an occurrence count as missed.
    private TimeSpan LatenessMax => _options.MissedAfter + (_awaited is not null && _awaited == _state?.Next ? 2 * Options.TimeToLive : default);

    public ValueTask<EtcdScheduleStatus?> GetStatusAsync(CancellationToken cancellationToken) => Client.GetScheduleAsync(Name, cancellationToken);

    public async ValueTask TriggerAsync(CancellationToken cancellationToken)
    {
        if (!await Client.TriggerScheduleAsync(Name, cancellationToken).ConfigureAwait(false))
            throw new InvalidOperationException($"No instance has taken part in the schedule '{Name}' yet.");
    }

    protected override IEnumerable<string> FindProblems()
    {
        if (_concern is not null)
            yield return _concern;
        if (_state?.LastRun is { Result: not EtcdRunResult.Succeeded } last)
            yield return $"The last run, on {last.Instance}, ended as {last.Result}.";
        if (_state?.Running.Values.FirstOrDefault(run => _state.LastSkipped > run.Started) is { } slow)
            yield return $"Occurrences are skipped, because the run on {slow.Instance} has not ended since {slow.Started:u}.";
    }

    protected override WorkStep? Plan()
    {
        DateTimeOffset now = Time.GetUtcNow();
        EtcdKeyValue[] runs = View.Leased(_keys.Runs);
        StartClaimed(runs);
        EtcdKeyValue? stored = View.Find(_keys.State);
        _state = WorkJson.Read(stored, WorkJson.Default.ScheduleState);
        if (stored is not null && _state is null)
            throw new WorkBlockedException(_keys.Unreadable);
        if (Finish(runs, now) is { } finish)
            return finish;

        EtcdKeyValue? self = View.Find(_keys.Member(Lease));
        if (!MayWork)
            return IsLeaving && self is not null ? WorkStep.Delete(self) : null;
        if (self is not null && now >= _state?.Next && now - _state.Next <= _options.MissedAfter && Works.Count == 0 && runs is [])
            _awaited = _state.Next;
        if (Vote(self, now) is { } vote)
        {
            // After an outage, the other voters may not be back yet.
            _missedSince = self is null ? null : _missedSince;
            return vote;
        }

        ScheduleMember[] members = [.. View.Leased(_keys.Members).Select(static key => WorkJson.Read(key, WorkJson.Default.ScheduleMember)).OfType<ScheduleMember>()];
        DateTimeOffset agreed = AgreedTime(members, now);
        _missedSince = agreed - _state?.Next > LatenessMax ? _missedSince ?? Time.GetTimestamp() : null;
        // During a deployment, the timetable in effect applies while any instance has it. Following both would run the job at the times of both.
        string ruling = members.FirstOrDefault(member => member.Schedule == _state?.Schedule, members[0]).Schedule;
        NoteConcern(ruling, agreed, now);
        if (ruling != _timetable.Text)
            return null;
        return Define(runs, now) ?? RecordCrash(_state!) ?? Advance(_state!, runs.Length, agreed, now);
    }

    /// <summary>The latest time that this instance and more than half of all have reached.</summary>
    private static DateTimeOffset AgreedTime(ScheduleMember[] members, DateTimeOffset now) =>
        Min(now, members.Select(static member => member.Reached).OrderDescending().ElementAt(members.Length / 2));

    private static DateTimeOffset Min(DateTimeOffset a, DateTimeOffset b) => a < b ? a : b;

    private static DateTimeOffset Max(DateTimeOffset a, DateTimeOffset? b) => b > a ? b.Value : a;

    // While an occurrence waits, the vote is kept fresh, so that its lateness and any later occurrences show. A clock that was set back withdraws it.
    private WorkStep? Vote(EtcdKeyValue? self, DateTimeOffset now)
    {
        if (self?.Lease == Lease && WorkJson.Read(self, WorkJson.Default.ScheduleMember) is { Reached: var reached } && reached <= now)
        {
            bool isStale = reached < _state?.Next || _timetable.After(reached) <= now || now - reached > _options.MissedAfter / 2;
            if (_state is null || now < _state.Next || !isStale)
                return null;
        }

        var member = new ScheduleMember(Options.Instance, _timetable.Text, now);
        return new(new EtcdTxn().Then(PutLeased(_keys.Member(Lease), WorkJson.Write(member, WorkJson.Default.ScheduleMember))));
    }

    // A new timetable starts from now, and keeps an occurrence that is already due.
    private WorkStep? Define(EtcdKeyValue[] runs, DateTimeOffset now)
    {
        ScheduleState state = _state ?? new(_timetable.Text, _timetable.After(now), []);
        // A restore rewinds the state, but keeps the keys of the runs in progress.
        foreach (EtcdKeyValue key in runs.Where(key => !state.Running.ContainsKey(key.Key.ToString())))
        {
            if (WorkJson.Read(key, WorkJson.Default.EtcdScheduleRun) is { } run)
                state = Including(state, run) with { Running = new(state.Running) { [key.Key.ToString()] = run } };
        }

        // Any instance may move the next occurrence closer, in case a fast clock set it. That never goes back to a claimed one.
        DateTimeOffset next = _timetable.After(Max(now, state.Last));
        if (next < state.Next || (state.Schedule != _timetable.Text && state.Next > now))
            state = state with { Next = next };
        state = state with { Schedule = _timetable.Text };
        return state == _state ? null : new(Write(state));
    }

    private WorkStep? Advance(ScheduleState state, int running, DateTimeOffset agreed, DateTimeOffset now)
    {
        bool isBusy = running >= RunsMax;
        // The job of a lost claim may still be running here.
        bool mayStart = !isBusy && Works.Count < RunsMax;
        if (mayStart && state.Repeats is [var repeat, .. var later])
            return Claim(state with { Repeats = later }, NewRun(repeat.Occurrence, now) with { IsTriggered = repeat.IsTriggered, IsRepeat = repeat.IsRepeat });

        EtcdKeyValue? trigger = mayStart ? View.Find(_keys.Trigger) : null;
        // A waiting occurrence lets a trigger go first, or a job that is always behind would starve it.
        if ((trigger is null || _options.Overlap != EtcdOverlapPolicy.Wait) && IsDue(state, agreed))
            return TakeOccurrence(state, agreed, now, isBusy, mayStart);
        if (trigger is null)
            return null;
        WorkStep step = Claim(state, NewRun(now, now) with { IsTriggered = true });
        step.Transaction.If(EtcdCompare.ModRevision(trigger.Key).EqualTo(trigger.ModRevision)).Then(EtcdOp.Delete(trigger.Key));
        return step;
    }

    // To a fast clock, the future looks missed. So a missed occurrence waits for a TTL, in which instances that restart or reconnect can outvote it.
    private bool IsDue(ScheduleState state, DateTimeOffset agreed) =>
        _missedSince is { } since ? Time.GetElapsedTime(since) >= Options.TimeToLive : state.Next <= agreed;

    private WorkStep? TakeOccurrence(ScheduleState state, DateTimeOffset agreed, DateTimeOffset now, bool isBusy, bool mayStart)
    {
        DateTimeOffset latest = _timetable.Latest(state.Next, agreed);
        ScheduleState after = state with { Last = latest, Next = _timetable.After(latest) };
        if (isBusy && _options.Overlap != EtcdOverlapPolicy.Wait)
            return new(Write(after with { LastSkipped = latest }), () => Skipped(state.Next, latest, "overlap"));
        if (_options.Missed == EtcdMissedPolicy.Skip && agreed - latest > LatenessMax)
            return new(Write(after with { LastSkipped = latest }), () => Skipped(state.Next, latest, "missed"));
        if (!mayStart)
            return null;
        if (latest == state.Next)
            return Claim(after, NewRun(latest, now));
        DateTimeOffset skipped = _timetable.Latest(state.Next, latest.AddTicks(-1));
        return Claim(after with { LastSkipped = skipped }, NewRun(latest, now)) with { Committed = () => Skipped(state.Next, skipped, "missed") };
    }

    /// <summary>The state with a run's occurrence marked as claimed, which it is unless the state was restored or deleted.</summary>
    private ScheduleState Including(ScheduleState state, EtcdScheduleRun run) => run.IsTriggered || run.Occurrence <= state.Last
        ? state
        : state with { Last = run.Occurrence, Next = Max(_timetable.After(run.Occurrence), state.Next) };

    private EtcdTxn Write(ScheduleState state) => new EtcdTxn()
        .If(EtcdCompare.ModRevision(_keys.State).EqualTo(View.Find(_keys.State)?.ModRevision ?? 0))
        .Then(EtcdOp.Put(_keys.State, WorkJson.Write(state, WorkJson.Default.ScheduleState)));

    private void Skipped(DateTimeOffset first, DateTimeOffset last, string reason)
    {
        _skips.Add(1, _tag, new("etcd.schedule.reason", reason));
        WorkLog.Skipped(Log, Name, first, last, reason);
    }

    private void NoteConcern(string ruling, DateTimeOffset agreed, DateTimeOffset now)
    {
        string? concern = null;
        if (ruling != _timetable.Text)
            concern = $"This instance has {_timetable.Text}, but {ruling} applies until the older instances have stopped.";
        else if (_state?.Last - now > _options.MissedAfter)
            concern = $"An occurrence in the future has been claimed. If this instance's clock is right, delete the key {_keys.State}.";
        else if (_state is not null && now - _state.Next - Options.TimeToLive > _options.MissedAfter && agreed < _state.Next)
            concern = "The next occurrence is overdue, but most instances have not reached it. Check their clocks and logs.";
        else if (_state is { Running.Count: > 0 } && now - _state.Next > _options.MissedAfter && _options.Overlap == EtcdOverlapPolicy.Wait)
            concern = "The next occurrence is overdue, because the previous run has not ended.";
        else if (_missedSince is not null)
            concern = $"Occurrences were missed. The policy applies after {Options.TimeToLive}, unless other instances' clocks disagree.";
        if (concern is not null && concern != _concern)
            WorkLog.Concern(Log, Name, concern);
        _concern = concern;
    }

    private IEnumerable<Measurement<double>> MeasureOverdue()
    {
        lock (Gate)
            return _state is null ? [] : [new(Math.Max(0, (Time.GetUtcNow() - _state.Next).TotalSeconds), _tag)];
    }
}
