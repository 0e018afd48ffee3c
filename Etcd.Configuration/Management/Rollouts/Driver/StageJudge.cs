using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Judges one service during one stage (docs/rollouts.md). The stage fails on clear evidence against the candidate. It cannot pass while there is
/// a <see cref="Doubt"/>, and a doubt that lasts ends the rollout too. It has no clock, and does no I/O.
/// </summary>
/// <param name="service">The service.</param>
/// <param name="atStart">Its canaries of earlier stages, whose calls so far belong to those.</param>
/// <param name="baselines">Each provider's report from before the first stage.</param>
/// <param name="options">The options.</param>
internal sealed class StageJudge(string service, IEnumerable<FleetInstance> atStart, IReadOnlyDictionary<string, RolloutReport> baselines, EtcdRolloutOptions options)
{
    // A check that fails once or twice is flapping.
    private const int BadSamplesMin = 3;

    // Among hundreds of canaries, one always has a problem of its own.
    private const double BadShareMin = 0.1;

    // A few streams or long polls that open by chance look like requests that hang.
    private const int SlowRequestsMin = 10;
    private const double TrafficShareMin = 0.2;

    private readonly Dictionary<(string, string), (Signal Signal, SignalJudge Judge, SignalTrend Trend)> _signals = [];
    private readonly Dictionary<string, RolloutReport> _last = atStart.Select(static i => i.Health!).ToDictionary(static health => health.Provider);
    private readonly bool _isFirstStage = !atStart.Any();
    private readonly Dictionary<string, int> _badSamples = [];
    private Dictionary<(string?, bool), TimeSpan> _doubtedSince = [];
    private TimeSpan? _bakedAt;
    private FleetInstance[] _canaries = [];

    /// <summary>Why the stage must not pass yet; null if it may.</summary>
    public Doubt? Doubt { get; private set; }

    /// <summary>The canaries' traffic. A service that just keeps running is none.</summary>
    public Calls Calls => Calls.Sum(_signals.Values
        .Where(s => s.Signal.IsTraffic && !_canaries.Any(i => i.Health!.Work?.GetValueOrDefault(s.Signal.Work) == true)).Select(static s => s.Trend.Canaries));

    public bool LacksReference => Judged.Any(static s => s.Signal is { NeedsBaseline: true, Effect: Signal.Latency } && s.Trend.LacksReference);

    private string Subject => _canaries is [var one] ? $"{one}" : service;

    private IEnumerable<(Signal Signal, SignalJudge Judge, SignalTrend Trend)> Judged => _signals.Values.Where(s => !IsExpected(s.Signal.Effect));

    /// <param name="now">The time for which the stage has been observed.</param>
    /// <param name="canaries">The instances that run the candidate.</param>
    /// <param name="controls">Those that they are compared with.</param>
    /// <param name="hasBaked">Whether only a doubt keeps the stage from ending.</param>
    /// <exception cref="RolloutFailedException">The stage has failed, or is inconclusive.</exception>
    public void Observe(TimeSpan now, FleetInstance[] canaries, FleetInstance[] controls, bool hasBaked)
    {
        (_canaries, _bakedAt) = (canaries, hasBaked ? _bakedAt ?? now : null);
        Add(now, Advance(canaries), Advance(controls));
        List<Doubt?> doubts = [JudgeChecks(controls)];
        if (canaries.Any(static i => !i.IsOlder))
        {
            double repaired = FindRepairedShare();
            doubts.AddRange(Judged.Select(s => s.Trend.Find(Subject, (BeforeRollout(canaries, s.Signal), BeforeRollout(controls, s.Signal)), hasBaked, repaired)));
            // Retries end with their cause.
            doubts.Add(IsExpected(Signal.Traffic) || repaired >= 0.5 ? null : FindVanishedTraffic());
        }

        doubts.AddRange(JudgeSymptoms(controls));
        if (hasBaked && Calls.Total < options.CallsMin)
            doubts.Add(new Doubt($"The canaries of {service} have had {Calls.Total} calls, and {options.CallsMin} are required."));

        // Without controls, a jump may be a shared spike. After a stage that has passed, that is the likelier cause.
        Weigh(now, mayEndEarly: controls.Length > 0 || _isFirstStage, [.. doubts.OfType<Doubt>().OrderBy(static doubt => !doubt.IsAttributed)]);

        foreach ((Signal signal, SignalJudge judge, _) in hasBaked ? Judged : [])
            FailOn(signal, judge.Conclude(BeforeSwitch(signal)));
    }

    private static RolloutFailedException Failure(Doubt doubt) => new(
        (doubt.IsAttributed ? "" : "Inconclusive: ") + doubt.Text + (doubt.Effect is null ? "" : $" If that is intended, expect the effect '{doubt.Effect}'."),
        doubt.IsAttributed ? EtcdSettingsFailure.Unhealthy : EtcdSettingsFailure.Inconclusive);

    private bool IsExpected(string effect) => options.ExpectedEffects.Contains(effect, StringComparer.OrdinalIgnoreCase);

    /// <summary>A spike passes within the time of its doubt. Once the stage has baked, changing doubts do not extend it either.</summary>
    private void Weigh(TimeSpan now, bool mayEndEarly, Doubt[] doubts)
    {
        Doubt = doubts.FirstOrDefault();
        _doubtedSince = doubts.SelectMany(static d => new[] { (d.Effect, d.IsAttributed), (d.Effect, false) }).Distinct()
            .ToDictionary(static kind => kind, kind => _doubtedSince.GetValueOrDefault(kind, now));
        foreach (Doubt doubt in doubts)
        {
            bool isOver = now - _bakedAt >= options.DoubtTimeout || now - _doubtedSince[(doubt.Effect, false)] >= options.DoubtTimeout
                || (doubt.IsAttributed && mayEndEarly && _bakedAt is null && now - _doubtedSince[(doubt.Effect, true)] >= options.DoubtTimeout / 2);
            if (isOver)
                throw Failure(doubt);
        }
    }

    private void Add(TimeSpan now, (RolloutReport Now, RolloutReport? Last)[] canaries, (RolloutReport Now, RolloutReport? Last)[] controls)
    {
        if (canaries.Length + controls.Length == 0)
            return;

        foreach (Signal signal in Signal.Of([.. canaries.Concat(controls).Select(static sample => sample.Now)]).Where(s => !_signals.ContainsKey((s.Title, s.Verb))))
            _signals[(signal.Title, signal.Verb)] = (signal, signal.IsTraffic ? new SignalJudge() : new SignalJudge(SlowRequestsMin), new SignalTrend(signal));
        foreach ((Signal signal, SignalJudge judge, SignalTrend trend) in _signals.Values)
        {
            var changed = Calls.Sum(canaries.Select(s => signal.Read(s.Now).Candidate - (s.Last is null ? default : signal.Read(s.Last).Candidate)));
            // A control's first sample has calls from before the stage.
            var unchanged = Calls.Sum(controls.Select(s => signal.Read(s.Now).Current - signal.Read(s.Last ?? s.Now).Current));
            trend.Add(now, changed, unchanged);
            if (signal.IsError && !IsExpected(signal.Effect))
                FailOn(signal, judge.Add(changed, unchanged, BeforeSwitch(signal)));
        }
    }

    private Doubt? JudgeChecks(FleetInstance[] controls)
    {
        FleetInstance[] others = [.. controls.Where(i => BadSamplesOf(i) > 0)];
        double controlShare = controls.Length == 0 ? 0 : (double)others.Length / controls.Length;
        if (controlShare >= 0.5)
        {
            // A shared outage is blamed on no canary, not even as the beginning of a later failure.
            Array.ForEach(_canaries, canary => _badSamples.Remove(canary.Health!.Provider));
            return _canaries.All(static i => i.IsOlder) ? null : new Doubt($"{Describe(others)} That is without the candidate.");
        }

        FleetInstance[] bad = [.. _canaries.Where(i => BadSamplesOf(i) >= BadSamplesMin)], suspect = [.. _canaries.Where(i => BadSamplesOf(i) > 0)];
        return IsTooMany(bad) ? throw new RolloutFailedException(Describe(bad), EtcdSettingsFailure.Unhealthy) : IsTooMany(suspect) ? new Doubt(Describe(suspect)) : null;

        bool IsTooMany(FleetInstance[] some) => some.Length > 0 && (double)some.Length / _canaries.Length is var share && share >= BadShareMin && share > 2 * controlShare;

        static string Describe(FleetInstance[] some) =>
            $"The health check '{string.Join("', '", some[0].Health!.WorseChecks)}' became worse on {some[0]}{(some.Length > 1 ? $" and {some.Length - 1} more" : "")}.";
    }

    private IEnumerable<Doubt> JudgeSymptoms(FleetInstance[] controls)
    {
        IEnumerable<IGrouping<(string, string, bool), (FleetInstance Instance, Symptom Symptom)>> found =
            from instance in _canaries
            from symptom in instance.Health!.Symptoms ?? []
            where symptom is not null && !IsExpected(symptom.Effect) && (!symptom.IsTentative || _bakedAt is not null)
            group (instance, symptom) by (symptom.Subject, symptom.Effect, symptom.IsObjection);
        foreach ((FleetInstance instance, Symptom symptom) in found.Where(same => same.Count() >= BadShareMin * _canaries.Length)
            .Select(static same => same.MinBy(static one => one.Symptom.IsTentative)))
        {
            var doubt = new Doubt(
                $"{symptom.Subject} of {instance}: {symptom.Evidence}.",
                symptom.Effect,
                IsAttributed: !symptom.IsTentative
                    && !controls.Any(i => i.Health!.Symptoms?.Any(other => (other?.Subject, other?.Effect) == (symptom.Subject, symptom.Effect)) == true));
            yield return symptom.IsObjection ? throw Failure(doubt with { IsAttributed = true }) : doubt;
        }
    }

    private double FindRepairedShare() => Math.Max(0, _signals.Values
        .Where(static s => s.Signal.Effect is Signal.Errors or SignalNames.Refused && s.Trend.Canaries.Total > 0)
        .Sum(s => BeforeRollout(_canaries, s.Signal).FailureRate - s.Trend.Canaries.FailureRate));

    private Doubt? FindVanishedTraffic() => (
        from rate in _canaries.SelectMany(static i => i.Health!.Rates?.AsEnumerable() ?? [])
        where !IsExpected(rate.Key)
        group rate.Value by rate.Key into rates
        let before = rates.Sum(static r => r.Before)
        let now = rates.Sum(static r => r.Now)
        where now < TrafficShareMin * before
        select new Doubt($"{rates.Key} of {Subject} fell from {before:0.#} to {now:0.#} per second.", Signal.Traffic)).FirstOrDefault();

    private int BadSamplesOf(FleetInstance instance) => _badSamples.GetValueOrDefault(instance.Health!.Provider);

    private Calls BeforeSwitch(Signal signal) => Calls.Sum(_canaries.Select(i => signal.Read(i.Health!).Current));

    private Calls BeforeRollout(FleetInstance[] instances, Signal signal) =>
        Calls.Sum(instances.Select(i => baselines.GetValueOrDefault(i.Health!.Provider) is { } report ? signal.ReadReference(report).Current : default));

    private void FailOn(Signal signal, string? evidence)
    {
        if (evidence is not null)
            throw new RolloutFailedException($"{signal.Title} of {Subject}: {evidence}.", EtcdSettingsFailure.Unhealthy);
    }

    /// <summary>Returns the samples that are new, each with the one before it.</summary>
    private (RolloutReport Now, RolloutReport? Last)[] Advance(FleetInstance[] instances)
    {
        (RolloutReport Now, RolloutReport? Last)[] samples =
            [.. instances.Select(i => (Now: i.Health!, Last: _last.GetValueOrDefault(i.Health!.Provider))).Where(static s => s.Now.Sample != (s.Last?.Sample ?? 0))];
        foreach ((RolloutReport now, _) in samples)
            (_last[now.Provider], _badSamples[now.Provider]) = (now, now.WorseChecks.Count == 0 ? 0 : _badSamples.GetValueOrDefault(now.Provider) + 1);
        return samples;
    }
}
