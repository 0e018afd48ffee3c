using Etcd.Configuration.Rollouts.Instance;

namespace Etcd.Configuration.Rollouts.Driver;

/// <summary>Judges the health of one service's canaries during one stage. It has no clock, and does no I/O.</summary>
/// <param name="service">The service.</param>
/// <param name="atStart">Its canaries of earlier stages, whose calls so far belong to those.</param>
internal sealed class StageJudge(string service, IEnumerable<FleetInstance> atStart)
{
    // A check that fails once or twice is flapping.
    private const int BadSamplesMin = 3;

    // Among hundreds of canaries, one always has a problem of its own.
    private const double BadShareMin = 0.1;

    // A few streams or long polls that open by chance look like requests that hang.
    private const int SlowRequestsMin = 10;

    private readonly Dictionary<string, SignalJudge> _signals = [];
    private readonly Dictionary<string, RolloutReport> _last = atStart.Select(static i => i.Health!).ToDictionary(static health => health.Provider);
    private readonly Dictionary<string, int> _badSamples = [];
    private FleetInstance[] _canaries = [];

    /// <summary>Whether a canary's health check has just become worse, so that the stage must not end yet.</summary>
    public bool IsInDoubt { get; private set; }

    public Calls Calls => Calls.Sum(_signals.Where(static s => s.Key != HostHealth.SlowHttp).Select(static s => s.Value.Canaries));

    /// <returns>Why the rollout must be aborted; null if it need not.</returns>
    public string? Observe(FleetInstance[] canaries, FleetInstance[] controls)
    {
        _canaries = canaries;
        Dictionary<string, Calls> changed = Advance(canaries, isCanary: true), unchanged = Advance(controls, isCanary: false);
        foreach (string name in changed.Keys.Union(unchanged.Keys))
        {
            if (!_signals.TryGetValue(name, out SignalJudge? judge))
                _signals[name] = judge = name == HostHealth.SlowHttp ? new SignalJudge(SlowRequestsMin) : new SignalJudge();
            if (judge.Add(changed.GetValueOrDefault(name), unchanged.GetValueOrDefault(name), Before(name)) is { } evidence)
                return Describe(name, evidence);
        }

        double controlShare = controls.Length == 0 ? 0 : (double)controls.Count(i => BadSamplesOf(i) > 0) / controls.Length;
        // A shared outage counts against no canary, not even as the beginning of a later failure.
        foreach (FleetInstance canary in controlShare >= 0.5 ? canaries : [])
            _badSamples.Remove(canary.Health!.Provider);
        FleetInstance[] bad = [.. canaries.Where(i => BadSamplesOf(i) >= BadSamplesMin)];
        IsInDoubt = IsTooMany(canaries.Count(i => BadSamplesOf(i) > 0));
        return IsTooMany(bad.Length)
            ? $"The health check '{string.Join("', '", bad[0].Health!.WorseChecks)}' became worse on {bad[0]}{(bad.Length > 1 ? $" and {bad.Length - 1} more" : "")}."
            : null;

        bool IsTooMany(int count) => count > 0 && (double)count / canaries.Length is var share && share >= BadShareMin && share > 2 * controlShare;
    }

    /// <returns>Why the stage as a whole has failed; null if it has not.</returns>
    public string? Conclude() =>
        _signals.Select(signal => signal.Value.Conclude(Before(signal.Key)) is { } evidence ? Describe(signal.Key, evidence) : null).FirstOrDefault(static r => r is not null);

    private int BadSamplesOf(FleetInstance instance) => _badSamples.GetValueOrDefault(instance.Health!.Provider);

    private Calls Before(string signal) => Calls.Sum(_canaries.Select(i => i.Health!.Signals.GetValueOrDefault(signal).Current));

    private string Describe(string signal, string evidence) => $"{signal} of {(_canaries is [var one] ? one : service)}: {evidence}.";

    /// <summary>Returns the calls of each signal in the samples that are new.</summary>
    private Dictionary<string, Calls> Advance(FleetInstance[] instances, bool isCanary)
    {
        Dictionary<string, Calls> sums = [];
        foreach (RolloutReport now in instances.Select(static i => i.Health!))
        {
            RolloutReport? last = _last.GetValueOrDefault(now.Provider);
            if (now.Sample == (last?.Sample ?? 0))
                continue;

            _last[now.Provider] = now;
            _badSamples[now.Provider] = now.WorseChecks.Count == 0 ? 0 : _badSamples.GetValueOrDefault(now.Provider) + 1;
            // A control's first sample has calls from before the stage.
            foreach ((string name, SignalReport signal) in now.Signals.Where(_ => isCanary || last is not null))
            {
                SignalReport earlier = last?.Signals.GetValueOrDefault(name) ?? default;
                sums[name] = sums.GetValueOrDefault(name) + (isCanary ? signal.Candidate - earlier.Candidate : signal.Current - earlier.Current);
            }
        }

        return sums;
    }
}
