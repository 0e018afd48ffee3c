using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Chooses the canaries and controls of a rollout, and notices when a canary is gone.</summary>
internal sealed class Canaries
{
    // Enough for a comparison. Each one runs its health checks and writes a report per interval.
    private const int ControlsMax = 20;

    // A canary that stops within its first samples has probably stopped because of the candidate.
    private const int SamplesBeforeScaleIn = 3;

    private readonly Dictionary<string, Chosen> _chosen = [];
    private readonly HashSet<string> _left = [];

    // For each service, how many more of its canaries may be scaled in during this stage.
    private Dictionary<string, int> _spare = [];

    /// <summary>The providers that were told to run the candidate.</summary>
    public string[] Providers => [.. _chosen.Keys, .. _left];

    public HashSet<string> Controls { get; private set; } = [];

    public int Count => _chosen.Count;

    /// <summary>The latest sample of each canary's providers.</summary>
    public Dictionary<string, long> Samples => _chosen.ToDictionary(static c => c.Key, static c => c.Value.Report.Sample);

    public bool Has(FleetInstance instance) => instance.Providers.Any(_chosen.ContainsKey);

    /// <summary>Adds canaries up to a stage's size, among the instances whose values change. Those that can show most go first.</summary>
    /// <param name="participants">The instances that take part.</param>
    /// <param name="stage">The stage.</param>
    /// <param name="replaces">Whether they replace canaries within the stage.</param>
    public FleetInstance[] Choose(IEnumerable<FleetInstance> participants, EtcdRolloutStage stage, bool replaces)
    {
        List<FleetInstance> added = [];
        HashSet<string> controls = [];
        Dictionary<string, int> spare = [];
        foreach (IGrouping<string, FleetInstance> service in participants.Where(i => i.IsAffected && !i.IsStopping && !i.Providers.Any(_left.Contains)).GroupBy(static i => i.Service))
        {
            FleetInstance[] free = [.. service.Where(i => i.Role == EtcdRolloutRole.Current && !Has(i)).OrderBy(static i => (
                i.WasUnhealthy, i.IsOlder, i.Parts.Sum(static p => p.Untried?.Count ?? 0), i.Calls.Total == 0, -i.Health!.Work?.Count(static w => w.Value)))];
            int size = stage.SizeFor(service.Count()), missing = Math.Max(0, size - service.Count(Has));
            added.AddRange(free.Take(missing));
            controls.UnionWith(free.Skip(missing).Take(ControlsMax).SelectMany(static i => i.Providers));
            // A candidate that shuts its hosts down must not be handed on from one to the next.
            spare[service.Key] = Math.Max(1, size / 2);
        }

        foreach ((FleetInstance instance, RolloutReport part) in added.SelectMany(static i => i.Parts, static (i, part) => (i, part)))
            _chosen[part.Provider] = new Chosen(instance, part, part.Sample);
        if (added.Count > 0)
            (Controls, _spare) = (controls, replaces ? _spare : spare);
        return [.. added];
    }

    /// <summary>Reads the canaries' reports, and returns the instances that were scaled in.</summary>
    /// <exception cref="RolloutFailedException">A canary is gone for another reason.</exception>
    public List<FleetInstance> Update(IEnumerable<FleetInstance> fleet, TimeSpan waited, TimeSpan patience)
    {
        List<FleetInstance> left = [];
        ILookup<string, RolloutReport> reports = fleet.SelectMany(static i => i.Parts).ToLookup(static part => part.Provider);
        foreach ((string provider, Chosen canary) in _chosen.ToArray().Where(c => !_left.Contains(c.Key)))
        {
            if (reports[provider].FirstOrDefault() is { IsStopping: false } report)
            {
                TimeSpan silence = report.Sample != canary.Report.Sample && report.State == CandidateState.Running ? default : canary.Silence + waited;
                _chosen[provider] = silence <= patience ? canary with { Report = report, Silence = silence }
                    : throw Gone($"{canary.Instance} has not reported for {patience.TotalSeconds:0.#} s. It has crashed, hangs or is cut off.");
                continue;
            }

            // Only a host deletes its report in time, and only if nothing has failed.
            bool isGraceful = canary.Report is { Work: not null, WorseChecks.Count: 0 } && canary.Silence < patience / 2
                && canary.Report.Sample - canary.FirstSample >= SamplesBeforeScaleIn;
            if (!isGraceful || (_spare[canary.Instance.Service] = _spare.GetValueOrDefault(canary.Instance.Service) - 1) < 0)
                throw Gone($"{canary.Instance} stopped while it ran the candidate.");

            left.Add(canary.Instance);
            _left.UnionWith(canary.Instance.Providers.Where(_chosen.Remove));
        }

        return left;
    }

    private static RolloutFailedException Gone(string reason) => new(reason, EtcdSettingsFailure.Unhealthy);

    /// <summary>A provider, with its latest report and the time for which the driver has polled without a newer sample.</summary>
    private sealed record Chosen(FleetInstance Instance, RolloutReport Report, long FirstSample, TimeSpan Silence = default);
}
