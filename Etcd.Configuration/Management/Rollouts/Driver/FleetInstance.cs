using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>A process that reads a changed key, through one provider or several.</summary>
internal sealed class FleetInstance(string rollout, IReadOnlyList<EtcdInstanceReport> reports)
{
    public string Service => reports[0].Service;

    public string Name => reports[0].Instance;

    public IEnumerable<string> Layers => reports.SelectMany(static r => r.Layers);

    public IReadOnlyList<RolloutReport> RolloutReports { get; } = [.. reports.Select(static r => r.Rollout).OfType<RolloutReport>()];

    public IEnumerable<string> Providers => RolloutReports.Select(static part => part.Provider);

    public string? Obstacle => RolloutReports.Count < reports.Count
        ? "incomplete report"
        : RolloutReports.Select(static p => p.Obstacle).FirstOrDefault(static o => o is not null);

    /// <summary>
    /// Whether the instance claims to read another service's keys, but has not proved that by responding to the
    /// candidate. It does not take part until it does.
    /// </summary>
    public bool IsUnproven => RolloutReports.Any(static part => part.Provider.Length == 0 && part.Obstacle is not null);

    public bool IsInAnotherRollout => RolloutReports.Any(part => part.Id is not null && part.Id != rollout);

    /// <summary>Whether all its providers started with the candidate.</summary>
    public bool IsNew => RolloutReports.Count == reports.Count && RolloutReports.All(part => part.StartedWith == rollout);

    /// <summary>Why a new instance is not ready yet; null if it is.</summary>
    public string? NotReady => RolloutReports.Select(static part => part.NotReady).FirstOrDefault(static reason => reason is not null);

    public string? Build => Health?.Build;

    public string? Refusal =>
        RolloutReports.FirstOrDefault(part => part.Id == rollout && part.State == CandidateState.Refused) is { } part
            ? part.Reason ?? ""
            : null;

    public EtcdRolloutRole Role => Refusal is not null ? EtcdRolloutRole.Refused
        : Health?.State == CandidateState.Running ? EtcdRolloutRole.Canary
        : Obstacle is not null ? EtcdRolloutRole.Outside
        : RolloutReports.Any(part => part.Id != rollout) ? EtcdRolloutRole.Pending
        : EtcdRolloutRole.Current;

    /// <summary>The report with the instance's health. All providers of a process report the same health.</summary>
    public RolloutReport? Health =>
        field ??= RolloutReports.Where(part => part.Id == rollout).MinBy(static part => part.State != CandidateState.Running);

    public bool WasUnhealthy => Health?.WasUnhealthy == true || reports.Any(static r => (r.Reason ?? r.Problem) is not null);

    public CallCounts CallCounts => CallCounts.Sum(
        Health?.Signals.Where(static s => s.Key != SignalNames.SlowHttp)
            .Select(s => Role == EtcdRolloutRole.Canary ? s.Value.Candidate : s.Value.Current) ?? []);

    /// <summary>Whether the candidate changes a value that the instance uses.</summary>
    public bool IsAffected => RolloutReports.Any(static part => !part.IsUnaffected);

    public bool IsStopping => RolloutReports.Any(static part => part.IsStopping);

    /// <summary>Why this instance, which must read a candidate's key, has not tried it; InEffect if it has.</summary>
    public EtcdSettingEffect EffectOf(string key) => reports.Where(report => report.Reads(key))
        .Select(report => report.Rollout?.Untried is { } untried
            ? untried.GetValueOrDefault(key, untried.GetValueOrDefault("", EtcdSettingEffect.InEffect))
            : EtcdSettingEffect.Unknown)
        .MaxBy(KeyFacts.Precedence);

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
                .Where(report => report.Rollout is not { IsFinal: true } final || final.Id == rollout)
                .Select(report => WithProof(report, rollout, keys))
                .GroupBy(static report => (report.Service, report.Instance, report.Rollout?.Process))
                .Select(group => new FleetInstance(rollout, [.. group])),
        ];
    }

    public EtcdRolloutInstance Describe() => new(Service, Name, Role)
    {
        Problem = Refusal ?? Obstacle ?? (Health is { WorseChecks: [_, ..] worse } ? $"Failing health checks: {string.Join(", ", worse)}" : null),
        Calls = CallCounts.Total,
        Failures = CallCounts.Failed,
    };

    public override string ToString() => $"{Service} {Name}";

    // The rollout's ID is random, so repeating it proves permission to read the candidate. Nothing else in an unproven
    // report is trusted, not even its provider ID.
    private static EtcdInstanceReport WithProof(EtcdInstanceReport report, string rollout, IReadOnlyList<string> keys)
    {
        if (rollout.Length > 0 && report.Rollout?.Id == rollout)
            return report with { Owners = null };
        if (keys.Any(report.Reads))
            return report;

        string obstacle = $"the settings belong to {report.OtherOwnerOf(keys.First(report.Claims))}, and it has not responded to the candidate";
        return report with { Rollout = new("") { Process = report.Rollout?.Process, Obstacle = obstacle } };
    }
}
