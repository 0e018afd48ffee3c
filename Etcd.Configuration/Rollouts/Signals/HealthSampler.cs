using Etcd.Configuration.Formats;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Rollouts;

/// <summary>An instance's health during one rollout, before and with the candidate. One caller at a time.</summary>
/// <param name="health">The host's health; null without a host.</param>
internal sealed class HealthSampler(HostHealth? health)
{
    // Call rates are compared only for this many samples, because traffic also varies with the time of day.
    private const int RateSamplesMax = 300;
    private const int SymptomsMax = 8;

    // A new process compiles its code, and fills its caches and connection pools.
    private const int WarmUpSeconds = 30;

    private readonly SignalSplit _signals = new(health?.Signals);
    private readonly SignalSplit _details = new(health?.Details);
    private Dictionary<string, int> _running = health?.Work.ReadRunning() ?? [];
    private RouteComparison _routes = new(health?.Routes.Read() ?? []);
    private long _errorsSince = health?.Errors.Now ?? 0;
    private Dictionary<string, long>? _steadyRates;
    private Dictionary<string, int> _runningAtSwitch = [];
    private int _rateSamples;
    private string[] _failedBefore = [];
    private HostBaseline? _predecessors;

    // A connection that fails once looks like a value that a library refuses, so these are only named.
    private string[] _errorsAtStart = [];

    // See HostBaseline.Checks.
    private IReadOnlyDictionary<string, int> _before = new Dictionary<string, int>();

    public HostHealth? Health => health;

    /// <summary>A background service that has failed with the candidate; usually null.</summary>
    public string? FailedWorker => _steadyRates is null ? null : health?.FailedWorkers.Except(_failedBefore).FirstOrDefault();

    private bool LacksPastErrors => _predecessors is { HasAllErrors: false };

    /// <summary>Creates the sampler of a host that has had the candidate from its start.</summary>
    /// <param name="health">The host's health.</param>
    /// <param name="usual">The baseline of the instances that it replaces; null if there were none.</param>
    public static HealthSampler SinceStart(HostHealth health, HostBaseline? usual)
    {
        var past = HostBaseline.Merge(usual is null ? [] : [usual]);
        var sampler = new HealthSampler(health) { _steadyRates = [], _errorsSince = 0, _predecessors = past, _before = past.Checks! };
        sampler._routes = new([], past.Routes!, WarmUpSeconds);
        sampler._errorsAtStart = past.HasAllErrors ? [.. health.Errors.FindUnknownTo(past).Take(SymptomsMax)] : [];
        sampler._signals.CountAllAsCandidate();
        sampler._details.CountAllAsCandidate();
        (sampler._runningAtSwitch, sampler._running) = (sampler._running, sampler._running.ToDictionary(static work => work.Key, static _ => 0));
        return sampler;
    }

    /// <summary>What is usual here, for the instances that replace this one.</summary>
    public HostBaseline DescribeBaseline() => HostBaseline.Merge(health is null ? [] :
        [new(_before, health.Errors.Describe(), health.SeesErrors ? health.Errors.Now : 0, RouteComparison.Describe(health.Routes.Read()))]);

    /// <summary>Records the state that later checks are compared with. Has no effect once the candidate runs.</summary>
    public async Task TakeBaselineAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (health is null || _steadyRates is not null)
            return;
        Dictionary<string, HealthStatus> failing = await health.CheckAsync(timeout, cancellation).ConfigureAwait(false);
        _before = failing.Select(static check => (Hash: HostBaseline.HashOf(check.Key), (int)check.Value))
            .DistinctBy(static check => check.Hash).ToDictionary();
    }

    /// <summary>Call just before the candidate becomes visible.</summary>
    public void Switch()
    {
        health?.IgnoreOpenRequests();
        _signals.Switch();
        _details.Switch();
        (_routes, _errorsSince) = (new(health?.Routes.Read() ?? []), health?.Errors.Now ?? 0);
        _runningAtSwitch = health?.Work.ReadRunning() ?? [];
        _failedBefore = health?.FailedWorkers ?? [];
        _steadyRates = (health?.Signals.ReadSeconds() ?? []).Select(static s => (s.Key, Rate: SteadyRateOf(s.Value)))
            .Where(static s => s.Rate > 0 && s.Key != SignalNames.SlowHttp).ToDictionary();
    }

    /// <summary>
    /// Call this when the candidate is no longer visible. It discards what was measured with the candidate, which says nothing
    /// about the next settings.
    /// </summary>
    public void SwitchBack()
    {
        health?.IgnoreOpenRequests();
        health?.Routes.Restore(_routes.Start);
        health?.Errors.ForgetSince(_errorsSince);
    }

    public RolloutReport WithSignals(RolloutReport report)
    {
        health?.Flush();
        Dictionary<string, long[]>? seconds = health?.Signals.ReadSeconds();
        Symptom[] symptoms = FindSymptoms();
        SuspectRoute[] suspects = [.. _routes.FindSuspects().Take(SymptomsMax)];
        HostEndpoints.Listing? endpoints = health?.Endpoints;
        string[] unseen = _steadyRates is null ? [] : [.. FindUnseen()];
        return report with
        {
            WasUnhealthy = _before.Count > 0,
            // Read the details first: they are counted after their requests, and must not outnumber them.
            Details = ReadDetails(),
            Signals = _signals.Read(),
            Rates = _steadyRates is null || ++_rateSamples > RateSamplesMax ? null
                : _steadyRates.ToDictionary(static rate => rate.Key, rate => new CallRate(rate.Value, seconds![rate.Key].Take(5).Average())),
            Symptoms = symptoms.Length == 0 ? null : symptoms,
            SuspectRoutes = suspects.Length == 0 ? null : suspects,
            ServesCalls = endpoints?.ServesCalls == true,
            QuietRoutes = _steadyRates is null ? null : _routes.FindQuiet(endpoints?.Routes ?? []),
            Unseen = unseen.Length == 0 ? null : unseen,
            Work = health?.Work.ReadRunning().ToDictionary(static work => work.Key, static work => work.Value > 0),
            IsStopping = health?.IsStopping == true && FailedWorker is null,
        };
    }

    public async Task<IReadOnlyList<string>> FindWorseChecksAsync(TimeSpan timeout, CancellationToken cancellation) => health is null ? [] :
    [
        // The enum counts from Unhealthy up to Healthy.
        .. (await health.CheckAsync(timeout, cancellation).ConfigureAwait(false))
            .Where(check => (int)check.Value < _before.GetValueOrDefault(HostBaseline.HashOf(check.Key), (int)HealthStatus.Healthy))
            .Select(static check => check.Key),
    ];

    // Neither a burst nor traffic that has just stopped can be expected to continue. The median ignores a burst, and the most
    // recent seconds, enough for about ten calls, show whether the traffic has stopped.
    private static long SteadyRateOf(long[] newestFirst) => newestFirst.Order().ElementAt(newestFirst.Length / 2) is > 0 and var median
        ? Math.Min(median, (long)(2 * newestFirst.Take((int)Math.Clamp(10 / median, 1, 5)).Average()))
        : 0;

    private Symptom[] FindSymptoms()
    {
        if (health is null)
            return [];
        Symptom[] logged = LacksPastErrors ? [] : health.Errors.FindNewSince(_errorsSince, _predecessors);
        IEnumerable<Symptom> all = logged.Concat(_routes.FindWorse(health.Routes.Read(), health.Errors.Now));
        return [.. all.OrderBy(static s => s.IsTentative).GroupBy(static s => s.Effect).SelectMany(static same => same.Take(SymptomsMax))];
    }

    private IEnumerable<string> FindUnseen() => health switch
    {
        null => ["health checks, requests and logged errors, because its source is not registered with a host"],
        { SeesErrors: true } when LacksPastErrors => [.. health.Unseen, "logged errors, because it is not known which ones are usual"],
        _ => health.Unseen.Concat(_errorsAtStart.Select(static logger => $"a new error that {logger} logged during the start")),
    };

    // A service that keeps running never has a result. It counts as one success, or a single restart would be a failure rate of 100%.
    private Dictionary<string, SignalReport> ReadDetails()
    {
        Dictionary<string, SignalReport> details = _details.Read();
        foreach ((string work, int count) in _running)
        {
            (CallCounts current, CallCounts candidate) = details.GetValueOrDefault(work);
            details[work] = new(current + new CallCounts(count, 0), candidate + new CallCounts(_runningAtSwitch.GetValueOrDefault(work), 0));
        }

        return details;
    }

    /// <summary>Divides counts into those before and with the candidate.</summary>
    private sealed class SignalSplit(EtcdRolloutSignals? signals)
    {
        private Dictionary<string, (CallCounts All, CallCounts Recent)> _atStart = signals?.Read() ?? [];
        private Dictionary<string, (CallCounts All, CallCounts Recent)>? _atSwitch;

        public void Switch() => _atSwitch = signals?.Read() ?? [];

        public void CountAllAsCandidate() => (_atStart, _atSwitch) = ([], []);

        public Dictionary<string, SignalReport> Read() => (signals?.Read() ?? []).ToDictionary(static signal => signal.Key, signal =>
        {
            (CallCounts all, CallCounts recent) = _atStart.GetValueOrDefault(signal.Key);
            CallCounts atSwitch = _atSwitch is null ? signal.Value.All : _atSwitch.GetValueOrDefault(signal.Key).All;
            return new SignalReport(atSwitch - all + recent, signal.Value.All - atSwitch);
        });
    }
}
