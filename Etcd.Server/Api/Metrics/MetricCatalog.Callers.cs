using Etcd.Server.Admission;

namespace Etcd.Server.Api.Metrics;

/// <content>Fair-share metrics. Each one lists only its heaviest callers, which bounds the label cardinality.</content>
internal sealed partial class MetricCatalog
{
    public const int CallersPerMetric = 10;

    /// <summary>Whether labels have aliases instead of user names and client addresses.</summary>
    public bool HidesCallers { get; init; }

    private string Shown(string caller) => HidesCallers ? CallerAlias.Of(caller) : caller;

    private IEnumerable<Metric> FairShares() =>
    [
        Gauge("etcd_server_saturated", "1 if heavy callers are held back because light ones are slow.", () => api.Admission.IsSaturated ? 1 : 0)
            .As("etcd.server.saturated", "1"),
        Gauge("etcd_server_quota_reserve_in_use", "1 if the store is so full that only small leased writes are admitted.", () => api.Reserve.IsInUse ? 1 : 0)
            .As("etcd.server.quota.reserve_in_use", "1"),
        CallerCounter("calls", "Calls", "{call}", static c => c.Calls),
        CallerCounter("written_bytes", "Bytes written", "By", static c => c.WrittenBytes),
        CallerCounter("delayed", "Calls that waited for their turn", "{call}", static c => c.Waits),
        CallerCounter("refused", "Refusals and evictions", "{refusal}", static c => c.Refusals),
        CallerCounter("reported", "Calls beyond a limit that is only reported", "{call}", static c => c.Reports),
        CallerGauge("watches", "Open watches", "{watch}", static c => c.Watches),
        CallerGauge("leases", "Leases granted through this member", "{lease}", static c => c.Leases),
        CallerGauge("connections", "Open connections", "{connection}", static c => c.Connections),
    ];

    private Metric CallerCounter(string name, string help, string unit, Func<CallerUsage, (long Total, double PerSecond)> count) =>
        Counter($"etcd_server_caller_{name}_total", $"{help}, for the heaviest callers.", () => Heaviest(count)).As($"etcd.server.caller.{name}", unit);

    private Metric CallerGauge(string name, string help, string unit, Func<CallerUsage, int> held) =>
        Gauge($"etcd_server_caller_{name}", $"{help}, for the heaviest callers.", () => Heaviest(c => (held(c), 0))).As($"etcd.server.caller.{name}", unit);

    private IEnumerable<Sample> Heaviest(Func<CallerUsage, (long Total, double PerSecond)> count) => api.Admission.Usage()
        .Where(caller => count(caller).Total > 0)
        .OrderByDescending(caller => (count(caller).PerSecond, count(caller).Total))
        .Take(CallersPerMetric)
        .Select(caller => new Sample(count(caller).Total, ("caller", Shown(caller.Name)), ("kind", caller.IsUser ? "user" : "address")));
}
