using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Chooses the canaries and controls of a rollout, and notices when a canary is gone.</summary>
internal sealed class CanarySet
{
    // This is enough for a comparison. Each control runs its health checks and writes a report per interval.
    private const int ControlsMax = 20;

    // A canary that stops within its first samples has probably stopped because of the candidate.
    private const int SamplesBeforeScaleIn = 3;

    private readonly Dictionary<string, Chosen> _chosen = [];
    private readonly HashSet<string> _scaledIn = [];

    // For each service, how many more of its canaries may be scaled in during this stage.
    private Dictionary<string, int> _scaleInsAllowed = [];

    /// <summary>The providers that were told to run the candidate.</summary>
    public string[] Providers => [.. _chosen.Keys, .. _scaledIn];

    public HashSet<string> Controls { get; private set; } = [];

    public int Count => _chosen.Count;

    /// <summary>The latest sample of each canary's providers.</summary>
    public Dictionary<string, long> Samples => _chosen.ToDictionary(static c => c.Key, static c => c.Value.Report.Sample);

    public bool Has(FleetInstance instance) => instance.Providers.Any(_chosen.ContainsKey);

    /// <summary>
    /// Adds canaries up to a stage's size, from the instances whose values change. It prefers those that are most
    /// likely to reveal a problem: healthy ones that use the changed keys and have traffic.
    /// </summary>
    /// <param name="participants">The instances that take part.</param>
    /// <param name="stage">The stage.</param>
    /// <param name="replaces">Whether the new canaries replace stopped ones within the same stage.</param>
    public FleetInstance[] Choose(IEnumerable<FleetInstance> participants, EtcdRolloutStage stage, bool replaces)
    {
        List<FleetInstance> added = [];
        HashSet<string> controls = [];
        Dictionary<string, int> scaleInsAllowed = [];
        foreach (IGrouping<string, FleetInstance> service in participants.Where(IsEligible).GroupBy(static i => i.Service))
        {
            FleetInstance[] free = [.. service.Where(i => i.Role == EtcdRolloutRole.Current && !Has(i)).OrderBy(Rank)];
            int size = stage.SizeFor(service.Count()), missing = Math.Max(0, size - service.Count(Has));
            added.AddRange(free.Take(missing));
            controls.UnionWith(free.Skip(missing).Take(ControlsMax).SelectMany(static i => i.Providers));
            // The limit keeps a candidate that shuts down its hosts from being passed to one instance after another.
            scaleInsAllowed[service.Key] = Math.Max(1, size / 2);
        }

        foreach (FleetInstance instance in added)
        {
            foreach (RolloutReport report in instance.RolloutReports)
                _chosen[report.Provider] = new Chosen(instance, report, report.Sample);
        }

        if (added.Count > 0)
            (Controls, _scaleInsAllowed) = (controls, replaces ? _scaleInsAllowed : scaleInsAllowed);
        return [.. added];
    }

    /// <summary>Chooses only controls, for a rollout whose canaries are yet to start.</summary>
    public void ChooseControls(IEnumerable<FleetInstance> participants) =>
        Controls = [.. participants.GroupBy(static i => i.Service)
            .SelectMany(static service => service.Take(ControlsMax)).SelectMany(static i => i.Providers)];

    /// <summary>Reads the canaries' reports, and returns the instances that were scaled in.</summary>
    /// <exception cref="RolloutFailedException">A canary is gone for another reason.</exception>
    public List<FleetInstance> Update(IEnumerable<FleetInstance> fleet, TimeSpan waited, TimeSpan patience)
    {
        List<FleetInstance> left = [];
        ILookup<string, RolloutReport> reports = fleet.SelectMany(static i => i.RolloutReports).ToLookup(static part => part.Provider);
        foreach ((string provider, Chosen canary) in _chosen.ToArray().Where(c => !_scaledIn.Contains(c.Key)))
        {
            if (reports[provider].FirstOrDefault() is { IsStopping: false } report)
            {
                bool hasNewSample = report.Sample != canary.Report.Sample && report.State == CandidateState.Running;
                TimeSpan silence = hasNewSample ? default : canary.Silence + waited;
                _chosen[provider] = silence <= patience ? canary with { Report = report, Silence = silence }
                    : throw Gone($"{canary.Instance} has not reported for {patience.TotalSeconds:0.#} s. It has crashed, hangs or is cut off.");
                continue;
            }

            // Only an application with a host deletes its report promptly, and only when it shuts down without a
            // failure.
            bool isGraceful = canary.Report is { Work: not null, WorseChecks.Count: 0 } && canary.Silence < patience / 2
                && canary.Report.Sample - canary.FirstSample >= SamplesBeforeScaleIn;
            if (!isGraceful || !TryCountScaleIn(canary.Instance.Service))
                throw Gone($"{canary.Instance} stopped while it ran the candidate.");

            left.Add(canary.Instance);
            _scaledIn.UnionWith(canary.Instance.Providers.Where(_chosen.Remove));
        }

        return left;
    }

    private bool IsEligible(FleetInstance instance) =>
        instance.IsAffected && !instance.IsStopping && !instance.Providers.Any(_scaledIn.Contains);

    /// <summary>Returns a sort key. The instances with the lowest keys make the best canaries.</summary>
    private static (bool, int, bool, int?) Rank(FleetInstance instance)
    {
        int untriedKeys = instance.RolloutReports.Sum(static report => report.Untried?.Count ?? 0);
        int? runningWork = instance.Health!.Work?.Count(static work => work.Value);
        return (instance.WasUnhealthy, untriedKeys, instance.CallCounts.Total == 0, -runningWork);
    }

    private bool TryCountScaleIn(string service) =>
        (_scaleInsAllowed[service] = _scaleInsAllowed.GetValueOrDefault(service) - 1) >= 0;

    private static RolloutFailedException Gone(string reason) => new(reason, EtcdSettingsFailure.Unhealthy);

    /// <summary>A provider, with its latest report and the time for which the driver has polled without a newer sample.</summary>
    private sealed record Chosen(FleetInstance Instance, RolloutReport Report, long FirstSample, TimeSpan Silence = default);
}
