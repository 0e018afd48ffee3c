using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Decides whether one service passes one stage of a rollout (see docs/rollouts.md). Clear evidence against the
/// candidate fails the stage immediately. Weaker evidence is a <see cref="Doubt"/>, which keeps the stage from passing
/// and ends the rollout if it lasts. This class has no clock and does no I/O.
/// </summary>
/// <param name="service">The service's name.</param>
/// <param name="earlierCanaries">The canaries of earlier stages. Their calls so far do not count for this stage.</param>
/// <param name="baselines">Each provider's report from before the first stage.</param>
/// <param name="options">The rollout's options.</param>
internal sealed partial class StageJudge(
    string service,
    IEnumerable<FleetInstance> earlierCanaries,
    IReadOnlyDictionary<string, RolloutReport> baselines,
    EtcdRolloutOptions options)
{
    // A problem must affect this share of the canaries. Among hundreds, one always has an unrelated problem.
    private const double AffectedShareMin = 0.1;

    private readonly bool _isFirstStage = !earlierCanaries.Any();
    private readonly Dictionary<string, RolloutReport> _lastReports =
        earlierCanaries.Select(static i => i.Health!).ToDictionary(static report => report.Provider);

    private Dictionary<DoubtKind, TimeSpan> _doubtedSince = [];
    private TimeSpan? _bakedAt;
    private FleetInstance[] _canaries = [];

    // The reports of the instances that the canaries replace, whose calls stand in for the canaries' own past.
    private RolloutReport[] _predecessors = [];

    /// <summary>The reason why the stage must not pass yet, or null if it may pass.</summary>
    public Doubt? Doubt { get; private set; }

    /// <summary>
    /// The symptoms that unchanged instances have had too. An instance reports on all its calls with the candidate, so the judges of
    /// later stages need them when no unchanged instance is left.
    /// </summary>
    public HashSet<(string Service, string Subject, string Effect)> SharedSymptoms { private get; init; } = [];

    private bool HasBaked => _bakedAt is not null;

    /// <summary>The name for the canaries in messages.</summary>
    private string Subject => _canaries is [var only] ? $"{only}" : service;

    /// <summary>Creates the judge for canaries that started with the candidate.</summary>
    public static StageJudge ForRestart(string service, IEnumerable<FleetInstance> predecessors, EtcdRolloutOptions options) =>
        new(service, [], new Dictionary<string, RolloutReport>(), options)
        {
            _predecessors = [.. predecessors.Where(i => i.Service == service).Select(static i => i.Health).OfType<RolloutReport>()],
        };

    /// <summary>Evaluates the instances' latest reports, and updates <see cref="Doubt"/>.</summary>
    /// <param name="now">How long the stage has been observed.</param>
    /// <param name="canaries">The instances that run the candidate.</param>
    /// <param name="controls">The unchanged instances that the canaries are compared with.</param>
    /// <param name="hasBaked">Whether the bake time is over, so that the stage passes unless there is a doubt.</param>
    /// <exception cref="RolloutFailedException">The stage has failed, or is inconclusive.</exception>
    public void Observe(TimeSpan now, FleetInstance[] canaries, FleetInstance[] controls, bool hasBaked)
    {
        _canaries = canaries;
        _bakedAt = hasBaked ? _bakedAt ?? now : null;
        RecordCalls(now, TakeNewSamples(canaries), TakeNewSamples(controls));

        Doubt[] doubts = FindDoubts(now, controls);
        TrackDoubts(now, doubts);
        // Without controls, a jump may be a spike on all instances. That is likely if an earlier stage has passed.
        bool mayFailEarly = !hasBaked && (controls.Length > 0 || _isFirstStage);
        if (doubts.FirstOrDefault(doubt => HasTimedOut(doubt, now, mayFailEarly)) is { } lasting)
            throw FailureFor(lasting);
        if (hasBaked)
            FailIfStageWasWorse();
    }

    /// <summary>Returns the samples that have not been seen yet, and notes their health checks.</summary>
    private Sample[] TakeNewSamples(FleetInstance[] instances)
    {
        Sample[] samples =
        [
            .. instances.Select(i => new Sample(i.Health!, _lastReports.GetValueOrDefault(i.Health!.Provider)))
                .Where(static sample => sample.IsNew),
        ];
        foreach ((RolloutReport report, _) in samples)
        {
            _lastReports[report.Provider] = report;
            RecordHealthChecks(report);
        }

        return samples;
    }

    /// <summary>Returns the current doubts. Those that are attributed to the candidate come first.</summary>
    private Doubt[] FindDoubts(TimeSpan now, FleetInstance[] controls)
    {
        Doubt?[] doubts =
            [JudgeHealthChecks(controls), .. JudgeTrends(controls), .. JudgeSymptoms(controls), .. JudgeRoutes(now, controls), JudgeCallCount()];
        return [.. doubts.OfType<Doubt>().OrderBy(static doubt => !doubt.IsAttributed)];
    }

    private Doubt? JudgeCallCount()
    {
        if (HasBaked && CallCounts.Total < options.CallsMin)
            return new Doubt($"The canaries of {service} have had {CallCounts.Total} calls, and {options.CallsMin} are required.");
        if (!HasBaked || !LacksCalls || options.AllowsUntried)
            return null;
        string unseen =
            string.Concat(_canaries.SelectMany(static i => i.Health!.Unseen ?? []).Distinct().Select(static signal => $" Not seen: {signal}."));
        return new Doubt($"The canaries of {service} have had no calls.{unseen}") { IsUntried = true };
    }

    /// <summary>Notes since when each kind of doubt has lasted without interruption.</summary>
    private void TrackDoubts(TimeSpan now, Doubt[] doubts)
    {
        Doubt = doubts.FirstOrDefault();
        IEnumerable<DoubtKind> kinds = doubts.Select(DoubtKind.Any)
            .Union(doubts.Where(static doubt => doubt.IsAttributed).Select(DoubtKind.Attributed));
        _doubtedSince = kinds.ToDictionary(static kind => kind, kind => _doubtedSince.GetValueOrDefault(kind, now));
    }

    /// <summary>Whether a doubt has lasted too long to be a spike.</summary>
    private bool HasTimedOut(Doubt doubt, TimeSpan now, bool mayFailEarly)
    {
        // This limit keeps a series of different doubts from extending the stage forever.
        bool isStageOverdue = now - _bakedAt >= options.DoubtTimeout;
        bool hasLasted = now - _doubtedSince[DoubtKind.Any(doubt)] >= options.DoubtTimeout;
        bool hasLastedAttributed = doubt.IsAttributed
            && now - _doubtedSince[DoubtKind.Attributed(doubt)] >= options.DoubtTimeout / 2;
        return isStageOverdue || hasLasted || (mayFailEarly && hasLastedAttributed);
    }

    private static RolloutFailedException FailureFor(Doubt doubt)
    {
        if (doubt.IsUntried)
            return new($"{doubt.Text} Send it calls during the rollout, or allow untried changes.", EtcdSettingsFailure.Untried);

        string hint = doubt.Effect is null ? "" : $" If that is intended, expect the effect '{doubt.Effect}'.";
        return doubt.IsAttributed
            ? new(doubt.Text + hint, EtcdSettingsFailure.Unhealthy)
            : new($"Inconclusive: {doubt.Text}{hint}", EtcdSettingsFailure.Inconclusive);
    }

    private bool IsExpected(string effect) => options.ExpectedEffects.Contains(effect, StringComparer.OrdinalIgnoreCase);

    /// <summary>A provider's latest report, and the previous one that this stage has seen.</summary>
    private readonly record struct Sample(RolloutReport Latest, RolloutReport? Previous)
    {
        public bool IsNew => Latest.Sample != (Previous?.Sample ?? 0);
    }

    /// <summary>The doubts that share a timer: all with the same effect, or only the attributed ones among them.</summary>
    private readonly record struct DoubtKind(string? Effect, bool IsAttributedOnly)
    {
        public static DoubtKind Any(Doubt doubt) => new(doubt.Effect, IsAttributedOnly: false);

        public static DoubtKind Attributed(Doubt doubt) => new(doubt.Effect, IsAttributedOnly: true);
    }
}
