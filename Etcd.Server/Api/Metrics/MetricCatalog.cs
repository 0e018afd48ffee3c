using Etcd.Server.Api.Maintenance;
using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Defines all metrics of a member. On /metrics they have etcd's names, types, labels and help texts, so that dashboards and alerts made
/// for etcd keep working. The most used ones also have a name in OpenTelemetry. etcd's metrics without a counterpart here (Go's runtime,
/// the v2 store) are omitted rather than shown as zero.
/// </summary>
internal sealed partial class MetricCatalog(ApiContext api)
{
    private readonly MemberMetrics _metrics = api.Metrics;

    public IEnumerable<Metric> All =>
    [
        .. Server(), .. Cluster(), .. Requests(), .. Disk(), .. Integrity(), .. Store(), .. Quota(), .. Watches(), .. Leases(), .. Peers(),
        .. Calls(), .. FairShares(), .. Health(),
    ];

    private static Metric Gauge(string name, string help, Func<double> value) => new(MetricKind.Gauge, name, help, () => [new(value())]);

    private static Metric Gauge(string name, string help, Func<IEnumerable<Sample>> samples) => new(MetricKind.Gauge, name, help, samples);

    private static Metric Counter(string name, string help, Func<double> value) => new(MetricKind.Counter, name, help, () => [new(value())]);

    private static Metric Counter(string name, string help, Func<IEnumerable<Sample>> samples) => new(MetricKind.Counter, name, help, samples);

    private static Metric Histogram(string name, string help, DurationHistogram histogram) =>
        new(MetricKind.Histogram, name, help, () => [new(histogram)]);

    private static Metric Histogram(string name, string help, Func<IEnumerable<Sample>> samples, Action<Action>? whenAdded = null) =>
        new(MetricKind.Histogram, name, help, samples) { WhenAdded = whenAdded };

    private static string Bool(bool value) => value ? "true" : "false";

    private IEnumerable<Metric> Server()
    {
        IMemberStatus status = api.Status;
        NodeMetrics node = _metrics.Node;
        return
        [
            Gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", () => status.Leader.IsNone ? 0 : 1)
                .As("etcd.server.has_leader", "1"),
            Gauge(
                "etcd_server_is_leader",
                "Whether or not this member is a leader. 1 if is, 0 otherwise.",
                () => status.Leader == status.MemberId && !status.Leader.IsNone ? 1 : 0).As("etcd.server.is_leader", "1"),
            Gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", () => status.IsLearner ? 1 : 0),
            Counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.", () => node.LeaderChanges.Value)
                .As("etcd.server.leader_changes", "{change}"),
            Gauge(
                MemberStateMetrics.Unavailable,
                MemberStateMetrics.UnavailableHelp,
                () => Outage.All.Select(outage => new Sample(status.Outage == outage ? 1 : 0, ("cause", outage.Name))))
                .As("etcd.server.unavailable", "1"),
            Counter(
                "etcd_server_leader_handovers_total",
                "The total number of leadership transfers that this member began because it was stalled or its disk was slow.",
                () => node.Handovers.Value).As("etcd.server.leader_handovers", "{transfer}"),
            Counter(
                "etcd_server_proposals_repeated_total",
                "The total number of proposals that were lost with a leader and proposed again.",
                () => node.ProposalsRepeated.Value).As("etcd.server.proposals.repeated", "{proposal}"),
            Counter(
                "etcd_server_fast_elections_total",
                "The total number of elections that this member began early because the leader refused connections.",
                () => node.FastElections.Value).As("etcd.server.fast_elections", "{election}"),
            Counter(
                "etcd_server_heartbeat_send_failures_total",
                "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
                () => node.HeartbeatsLate.Value),
            Gauge(
                "etcd_server_version",
                "Which version is running. 1 for 'server_version' label with current version.",
                () => [new(1, ("server_version", status.ServerVersion))]),
            Gauge(
                "etcd_server_id",
                "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
                () => [new(1, ("server_id", status.MemberId.ToString()))]),
            Gauge(
                "etcd_cluster_version",
                "Which version is running. 1 for 'cluster_version' label with current cluster version",
                () => status.ClusterVersion is { } version ? [new(1, ("cluster_version", version[..version.LastIndexOf('.')]))] : []),
            Counter(
                "etcd_server_learner_promote_successes",
                "The total number of successful learner promotions while this member is leader.",
                () => node.Promoted.Value),
            Counter(
                "etcd_server_learner_promote_failures",
                "The total number of failed learner promotions (likely learner not ready) while this member is leader.",
                () => node.PromoteFailures.Select(static f => new Sample(f.Value, ("Reason", f.Key)))),
            Gauge(
                "etcd_debugging_server_alarms",
                "Alarms for every member in cluster. 1 for 'server_id' label with current ID. 2 for 'alarm_type' label with type of this alarm",
                () => api.Alarms.Raised.Select(static a => new Sample(1, ("server_id", a.Member.ToString()), ("alarm_type", AlarmText.Name(a.Kind)))))
                .As("etcd.server.alarms", "{alarm}"),
            Gauge(
                "etcd_server_feature_enabled",
                "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
                () => _metrics.Features.Select(static f => new Sample(f.IsEnabled ? 1 : 0, ("name", f.Name), ("stage", f.Stage)))),
        ];
    }

    private IEnumerable<Metric> Requests()
    {
        NodeMetrics node = _metrics.Node;
        return
        [
            Gauge(
                "etcd_server_proposals_committed_total", "The total number of consensus proposals committed.", () => api.Status.Committed.Value)
                .As("etcd.server.proposals.committed", "{proposal}"),
            Gauge("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.", () => api.Status.Applied.Value)
                .As("etcd.server.proposals.applied", "{proposal}"),
            Gauge("etcd_server_proposals_pending", "The current number of pending proposals to commit.", () => _metrics.PendingProposals())
                .As("etcd.server.proposals.pending", "{proposal}"),
            Counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.", () => node.ProposalsFailed.Value)
                .As("etcd.server.proposals.failed", "{proposal}"),
            Counter(
                "etcd_server_slow_apply_total",
                "The total number of slow apply requests (likely overloaded from slow disk).",
                () => node.SlowApplies.Value),
            Counter(
                "etcd_server_slow_read_indexes_total",
                "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
                () => node.SlowReadIndexes.Value),
            Counter("etcd_server_read_indexes_failed_total", "The total number of failed read indexes seen.", () => node.ReadIndexesFailed.Value),
            Gauge(
                "etcd_server_snapshot_apply_in_progress_total",
                "1 if the server is applying the incoming snapshot. 0 if none.",
                () => node.SnapshotsBeingApplied.Value),
            Histogram(
                "etcd_server_apply_duration_seconds",
                "The latency distributions of v2 apply called by backend.",
                () => node.Applies.All.Select(
                    static a => new Sample(a.Durations, ("version", "v3"), ("op", a.Operation), ("success", Bool(a.Succeeded)))),
                added => node.Applies.Added = added).As("etcd.server.apply.duration", "s"),
            Histogram(
                "etcd_server_request_duration_seconds",
                "Response latency distribution in seconds for each type.",
                () => node.Requests.All.Select(static r => new Sample(r.Durations, ("type", r.Operation), ("success", Bool(r.Succeeded)))),
                added => node.Requests.Added = added).As("etcd.server.request.duration", "s"),
            Histogram(
                "etcd_server_range_duration_seconds",
                "The latency distributions of txn.Range",
                () => [.. IfAny(_metrics.RefusedRanges, "false"), .. IfAny(_metrics.Ranges, "true")]),
        ];
    }

    private static IEnumerable<Sample> IfAny(DurationHistogram durations, string success) =>
        durations.Count > 0 ? [new(durations, ("success", success))] : [];

    private IEnumerable<Metric> Health()
    {
        HealthMetrics health = _metrics.Health;
        return
        [
            Counter("etcd_server_health_success", "The total number of successful health checks", () => health.Successes.Value),
            Counter("etcd_server_health_failures", "The total number of failed health checks", () => health.Failures.Value),
            Gauge(
                "etcd_server_healthcheck",
                "The result of each kind of healthcheck.",
                () => health.Last.OrderBy(c => c.Key).Select(static c => new Sample(c.Value ? 1 : 0, ("type", c.Key.Type), ("name", c.Key.Name)))),
            Counter(
                "etcd_server_healthchecks_total",
                "The total number of each kind of healthcheck.",
                () => health.Checks.OrderBy(c => c.Key).Select(static c => new Sample(
                    c.Value, ("type", c.Key.Type), ("name", c.Key.Name), ("status", c.Key.Succeeded ? "success" : "error")))),
        ];
    }
}
