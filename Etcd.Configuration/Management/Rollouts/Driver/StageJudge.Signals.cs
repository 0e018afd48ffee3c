using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Judges the calls that the instances count: their failures, their latency and their rate.</summary>
internal sealed partial class StageJudge
{
    // A few streams or long polls that happen to open look like requests that hang.
    private const int SlowRequestsMin = 10;

    // Traffic has vanished if less than this share of it is left.
    private const double TrafficShareMin = 0.2;

    private readonly Dictionary<(string Title, string Verb), TrackedSignal> _signals = [];

    /// <summary>The canaries' calls in this stage. Background work that is still running does not count as a call.</summary>
    public CallCounts CallCounts => CallCounts.Sum(_signals.Values
        .Where(tracked => tracked.Signal.IsTraffic && !IsRunningWork(tracked.Signal))
        .Select(static tracked => tracked.Trend.Canaries));

    /// <summary>Whether the service serves requests, and its canaries got no calls in this stage. A worker never lacks any.</summary>
    public bool LacksCalls => _canaries.Select(static canary => canary.Health!).Concat(_predecessors).Any(ServesCalls)
        && !_signals.Values.Any(static tracked => IsCall(tracked.Signal) && tracked.Trend.Canaries.Total > 0);

    /// <summary>Whether there were too few requests without the candidate to compare latencies.</summary>
    public bool LacksReference => JudgedSignals.Any(static tracked =>
        tracked is { Signal: { NeedsBaseline: true, Effect: Signal.Latency }, Trend.LacksReference: true });

    private IEnumerable<TrackedSignal> JudgedSignals =>
        _signals.Values.Where(tracked => !IsExpected(tracked.Signal.Effect));

    // The application's own signals count, and so do streams, which only show as slow requests. Its background work does not.
    private static bool IsCall(Signal signal) => signal is { IsTraffic: true, Work: "" } or { Title: SignalNames.SlowHttp };

    private static bool ServesCalls(RolloutReport report) => report.ServesCalls || report.Signals.ContainsKey(SignalNames.Http);

    private bool IsRunningWork(Signal signal) =>
        _canaries.Any(canary => canary.Health!.Work?.GetValueOrDefault(signal.Work) == true);

    /// <exception cref="RolloutFailedException">The canaries keep failing significantly more calls.</exception>
    private void RecordCalls(TimeSpan now, Sample[] canaries, Sample[] controls)
    {
        if (canaries.Length + controls.Length == 0)
            return;

        TrackNewSignals([.. canaries.Concat(controls).Select(static sample => sample.Latest)]);
        foreach ((Signal signal, SignalJudge judge, SignalTrend trend) in _signals.Values)
        {
            var canaryCalls = CallCounts.Sum(canaries.Select(sample => NewCanaryCalls(signal, sample)));
            var controlCalls = CallCounts.Sum(controls.Select(sample => NewControlCalls(signal, sample)));
            trend.Add(now, canaryCalls, controlCalls);
            if (signal.IsError && !IsExpected(signal.Effect))
                FailOnEvidence(signal, judge.Add(canaryCalls, controlCalls, CallsBeforeCandidate(signal)));
        }
    }

    private void TrackNewSignals(RolloutReport[] reports)
    {
        foreach (Signal signal in Signal.Of(reports).Where(signal => !_signals.ContainsKey((signal.Title, signal.Verb))))
        {
            SignalJudge judge = signal.IsTraffic ? new() : new(SlowRequestsMin);
            _signals[(signal.Title, signal.Verb)] = new(signal, judge, new SignalTrend(signal));
        }
    }

    private static CallCounts NewCanaryCalls(Signal signal, Sample sample) =>
        signal.Read(sample.Latest).Candidate - (sample.Previous is null ? default : signal.Read(sample.Previous).Candidate);

    // A control's first sample adds nothing, because it includes calls from before the stage.
    private static CallCounts NewControlCalls(Signal signal, Sample sample) =>
        signal.Read(sample.Latest).Current - signal.Read(sample.Previous ?? sample.Latest).Current;

    private List<Doubt?> JudgeTrends(FleetInstance[] controls)
    {
        double fixedShare = FindFixedShare();
        List<Doubt?> doubts = [];
        foreach ((Signal signal, _, SignalTrend trend) in JudgedSignals)
        {
            (CallCounts, CallCounts) before = (CanaryCallsBeforeRollout(signal), CallsBeforeRollout(controls, signal));
            doubts.Add(trend.FindDoubt(Subject, before, HasBaked, fixedShare));
        }

        // If the candidate fixes most requests, the clients' retries stop, and traffic is bound to drop.
        bool mayTrafficDrop = IsExpected(Signal.Traffic) || fixedShare >= 0.5;
        if (!mayTrafficDrop)
            doubts.Add(FindVanishedTraffic());
        return doubts;
    }

    /// <summary>Returns the share of requests that failed before the rollout, and succeed with the candidate.</summary>
    private double FindFixedShare()
    {
        double improvement = _signals.Values
            .Where(static tracked => tracked.Signal.Effect is Signal.Errors or SignalNames.Refused)
            .Where(static tracked => tracked.Trend.Canaries.Total > 0)
            .Sum(tracked => CanaryCallsBeforeRollout(tracked.Signal).FailureRate - tracked.Trend.Canaries.FailureRate);
        return Math.Max(0, improvement);
    }

    private Doubt? FindVanishedTraffic()
    {
        IEnumerable<IGrouping<string, CallRate>> ratesBySignal = _canaries
            .SelectMany(static canary => canary.Health!.Rates?.AsEnumerable() ?? [])
            .GroupBy(static rate => rate.Key, static rate => rate.Value);
        foreach (IGrouping<string, CallRate> rates in ratesBySignal.Where(rates => !IsExpected(rates.Key)))
        {
            double before = rates.Sum(static rate => rate.Before);
            double now = rates.Sum(static rate => rate.Now);
            if (now < TrafficShareMin * before)
                return new Doubt($"{rates.Key} of {Subject} fell from {before:0.#} to {now:0.#} per second.", Signal.Traffic);
        }

        return null;
    }

    private void FailIfStageWasWorse()
    {
        foreach ((Signal signal, SignalJudge judge, _) in JudgedSignals)
            FailOnEvidence(signal, judge.Conclude(CallsBeforeCandidate(signal)));
    }

    private void FailOnEvidence(Signal signal, string? evidence)
    {
        if (evidence is not null)
            throw new RolloutFailedException($"{signal.Title} of {Subject}: {evidence}.", EtcdSettingsFailure.Unhealthy);
    }

    /// <summary>Returns the canaries' calls up to the moment at which each switched to the candidate.</summary>
    private CallCounts CallsBeforeCandidate(Signal signal) =>
        CallCounts.Sum(_canaries.Select(static canary => canary.Health!).Concat(_predecessors).Select(report => signal.Read(report).Current));

    private CallCounts CanaryCallsBeforeRollout(Signal signal) =>
        CallsBeforeRollout(_canaries, signal) + CallCounts.Sum(_predecessors.Select(report => signal.ReadReference(report).Current));

    /// <summary>Returns the calls from before the first stage, which the candidate cannot have influenced.</summary>
    private CallCounts CallsBeforeRollout(FleetInstance[] instances, Signal signal) => CallCounts.Sum(instances
        .Select(instance => baselines.GetValueOrDefault(instance.Health!.Provider))
        .OfType<RolloutReport>()
        .Select(baseline => signal.ReadReference(baseline).Current));

    private sealed record TrackedSignal(Signal Signal, SignalJudge Judge, SignalTrend Trend);
}
