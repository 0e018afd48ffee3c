using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>A process that reads a changed key, through one provider or several.</summary>
internal sealed class FleetInstance(string rollout, IReadOnlyList<EtcdInstanceReport> reports)
{
    public string Service => reports[0].Service;

    public string Name => reports[0].Instance;

    public IEnumerable<string> Layers => reports.SelectMany(static r => r.Layers);

    public IReadOnlyList<RolloutReport> Parts { get; } = [.. reports.Select(static r => r.Rollout).OfType<RolloutReport>()];

    public IEnumerable<string> Providers => Parts.Select(static part => part.Provider);

    public string? Obstacle => Parts.Count < reports.Count ? "earlier release" : Parts.Select(static p => p.Obstacle).FirstOrDefault(static o => o is not null);

    /// <summary>Whether it claims another service's keys, and has not responded to the candidate. Until it does, it is outside.</summary>
    public bool IsUnproven => Parts.Any(static part => part.Provider.Length == 0 && part.Obstacle is not null);

    public bool IsInAnotherRollout => Parts.Any(part => part.Id is not null && part.Id != rollout);

    public string? Refusal => Parts.FirstOrDefault(part => part.Id == rollout && part.State == CandidateState.Refused) is { } part ? part.Reason ?? "" : null;

    public EtcdRolloutRole Role => Refusal is not null ? EtcdRolloutRole.Refused
        : Health?.State == CandidateState.Running ? EtcdRolloutRole.Canary
        : Obstacle is not null ? EtcdRolloutRole.Outside
        : Parts.Any(part => part.Id != rollout) ? EtcdRolloutRole.Pending
        : EtcdRolloutRole.Current;

    /// <summary>The providers of one process report the same health, so one speaks for it.</summary>
    public RolloutReport? Health => field ??= Parts.Where(part => part.Id == rollout).MinBy(static part => part.State != CandidateState.Running);

    public bool WasUnhealthy => Health?.WasUnhealthy == true || reports.Any(static r => (r.Reason ?? r.Problem) is not null);

    public Calls Calls => Calls.Sum(
        Health?.Signals.Where(static s => s.Key != SignalNames.SlowHttp).Select(s => Role == EtcdRolloutRole.Canary ? s.Value.Candidate : s.Value.Current) ?? []);

    /// <summary>Whether the candidate changes a value that it sees.</summary>
    public bool IsAffected => Parts.Any(static part => !part.IsUnaffected);

    /// <summary>Whether it runs release 0.2.0, which reports only 5xx, requests that hang, its own signals and health checks.</summary>
    public bool IsOlder => Health is { Details: null };

    public bool IsStopping => Parts.Any(static part => part.IsStopping);

    /// <summary>What a key of the candidate does here. The instance must read the key.</summary>
    public EtcdSettingEffect EffectOf(string key) => reports.Where(report => report.Reads(key))
        .Select(report => report.Rollout?.Untried is { } untried
            ? untried.GetValueOrDefault(key, untried.GetValueOrDefault("", EtcdSettingEffect.InEffect))
            : EtcdSettingEffect.Unknown)
        .MaxBy(Finding.Precedence);

    public bool Reads(string key) => reports.Any(report => report.Reads(key));

    /// <summary>Groups the reports that read one of the keys.</summary>
    public static FleetInstance[] Of(IEnumerable<EtcdInstanceReport> reports, string rollout, IReadOnlyList<string> keys)
    {
        // Thousands of instances share a few lists of layers.
        var isAffected = new Dictionary<string, bool>();
        return
        [
            .. reports.Where(report => string.Join('\n', report.Layers) is var layers
                    && (isAffected.TryGetValue(layers, out bool reads) ? reads : isAffected[layers] = keys.Any(report.Claims)))
                .Select(report => WithObstacle(WithProof(report, rollout, keys), keys))
                .GroupBy(static report => (report.Service, report.Instance, report.Rollout?.Process))
                .Select(group => new FleetInstance(rollout, [.. group])),
        ];
    }

    public EtcdRolloutInstance Describe() => new(Service, Name, Role)
    {
        Problem = Refusal ?? Obstacle ?? (Health is { WorseChecks: [_, ..] worse } ? $"Failing health checks: {string.Join(", ", worse)}" : null),
        Calls = Calls.Total,
        Failures = Calls.Failed,
    };

    public override string ToString() => $"{Service} {Name}";

    // The ID is random, so only who may read the candidate can repeat it. Nothing else of an unproven report is believed, not even its provider.
    private static EtcdInstanceReport WithProof(EtcdInstanceReport report, string rollout, IReadOnlyList<string> keys)
    {
        if (rollout.Length > 0 && report.Rollout?.Id == rollout)
            return report with { Owners = null };
        if (keys.Any(report.Reads))
            return report;

        string obstacle = $"the settings belong to {report.OtherOwnerOf(keys.First(report.Claims))}, and it has not responded to the candidate";
        return report with { Rollout = new("") { Process = report.Rollout?.Process, Obstacle = obstacle } };
    }

    // Whatever it says about the rollout, it has seen only a part of the candidate.
    private static EtcdInstanceReport WithObstacle(EtcdInstanceReport report, IReadOnlyList<string> keys) => report.Rollout is { } part
        && part.DeniedLayers?.FirstOrDefault(layer => layer is [.., '/'] && keys.Any(key => RolloutKeys.Covers(layer, key))) is { } denied
            ? report with { Rollout = new(part.Provider) { Process = part.Process, Obstacle = $"no permission to read '{RolloutKeys.Mirror(denied)}'" } }
            : report;
}
