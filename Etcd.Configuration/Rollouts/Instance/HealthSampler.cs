using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Rollouts.Instance;

/// <summary>An instance's health during one rollout, before and with the candidate. One caller at a time.</summary>
/// <param name="health">The host's health; null without a host.</param>
internal sealed class HealthSampler(HostHealth? health)
{
    private readonly Dictionary<string, (Calls All, Calls Recent)> _atStart = health?.ReadSignals() ?? [];
    private Dictionary<string, (Calls All, Calls Recent)>? _atSwitch;
    private Dictionary<string, HealthStatus> _before = [];

    public HostHealth? Health => health;

    /// <summary>Records the state that later checks are compared with. Has no effect once the candidate runs.</summary>
    public async Task TakeBaselineAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        if (health is not null && _atSwitch is null)
            _before = await health.CheckAsync(timeout, cancellation).ConfigureAwait(false);
    }

    /// <summary>Call just before the candidate becomes visible.</summary>
    public void Switch()
    {
        health?.IgnoreOpenRequests();
        _atSwitch = health?.ReadSignals() ?? [];
    }

    public RolloutReport WithSignals(RolloutReport report) => report with
    {
        WasUnhealthy = _before.Count > 0,
        Signals = (health?.ReadSignals() ?? []).ToDictionary(static signal => signal.Key, signal =>
        {
            (Calls all, Calls recent) = _atStart.GetValueOrDefault(signal.Key);
            Calls atSwitch = _atSwitch is null ? signal.Value.All : _atSwitch.GetValueOrDefault(signal.Key).All;
            return new SignalReport(atSwitch - all + recent, signal.Value.All - atSwitch);
        }),
    };

    public async Task<IReadOnlyList<string>> FindWorseChecksAsync(TimeSpan timeout, CancellationToken cancellation) => health is null ? [] :
    [
        // The enum counts from Unhealthy up to Healthy.
        .. (await health.CheckAsync(timeout, cancellation).ConfigureAwait(false))
            .Where(check => check.Value < _before.GetValueOrDefault(check.Key, HealthStatus.Healthy)).Select(static check => check.Key),
    ];
}
