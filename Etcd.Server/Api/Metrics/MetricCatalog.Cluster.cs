using Etcd.Server.Lifecycle;
using Etcd.Server.Membership;

namespace Etcd.Server.Api.Metrics;

/// <content>Metrics of the cluster as this member sees it. They have no counterpart in etcd.</content>
internal sealed partial class MetricCatalog
{
    private IEnumerable<Metric> Cluster() =>
    [
        MemberStateMetrics.State(MemberState.Running),
        Gauge(
            "etcd_cluster_voters",
            "The number of voting members, whether or not they run.",
            () => api.Status.Members.Count(static m => !m.IsLearner))
            .As("etcd.server.cluster.voters", "{member}"),
        Gauge(
            "etcd_cluster_failure_tolerance",
            "How many more voters may fail: those that this member is connected to, minus the quorum. Negative without a quorum.",
            FailureTolerance).As("etcd.server.cluster.failure_tolerance", "{member}"),
        Gauge(
            "etcd_cluster_member_connected",
            "1 for each member that this member is connected to, itself included; 0 for the others.",
            () => api.Status.Members.Select(m => new Sample(IsConnected(m) ? 1 : 0, ("member_id", m.Id.ToString()), ("member_name", m.Name))))
            .As("etcd.server.cluster.member_connected", "1"),
        Gauge(
            "etcd_server_origin_timestamp_seconds",
            "When the leader last found another history in the archive, in Unix time. It checks every 15 s, and the series ends with the conflict.",
            () => _metrics.ArchiveConflict() is { } second ? [new Sample(second, ("origin", "archive_conflict"))] : []),
        Gauge(
            "etcd_server_conflicting_peers",
            "The members at this deployment's peer URLs that run with another history.",
            () => _metrics.ConflictingPeers()),
        MemberStateMetrics.LastWrite(() => api.Reads.Store.Times.LastSecond),
    ];

    /// <summary>The other members cannot see that a member is stalled, so it excludes itself. Use the lowest value in the cluster.</summary>
    private double FailureTolerance()
    {
        Member[] voters = [.. api.Status.Members.Where(static m => !m.IsLearner)];
        bool isStalled = api.Status.Outage is { IsStall: true };
        return voters.Count(m => IsConnected(m) && !(isStalled && m.Id == api.Status.MemberId)) - ((voters.Length / 2) + 1);
    }

    private bool IsConnected(Member member) => member.Id == api.Status.MemberId || _metrics.IsConnected(member.Id);
}
