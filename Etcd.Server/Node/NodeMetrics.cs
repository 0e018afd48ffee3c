using System.Collections.Concurrent;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>
/// The etcd_server_* metrics that cannot be read from a member's state. Each property's summary names its metric. Thread-safe.
/// </summary>
/// <param name="events">Notified of slow requests; may be null.</param>
internal sealed class NodeMetrics(IMemberEvents? events = null)
{
    private readonly ConcurrentDictionary<string, long> _promoteFailures = new(StringComparer.Ordinal);

    /// <summary>etcd_server_leader_changes_seen_total.</summary>
    public AtomicCounter LeaderChanges { get; } = new();

    /// <summary>etcd_server_leader_handovers_total.</summary>
    public AtomicCounter Handovers { get; } = new();

    /// <summary>etcd_server_fast_elections_total.</summary>
    public AtomicCounter FastElections { get; } = new();

    /// <summary>etcd_server_proposals_failed_total: timed out, or could not be proposed.</summary>
    public AtomicCounter ProposalsFailed { get; } = new();

    /// <summary>etcd_server_proposals_repeated_total.</summary>
    public AtomicCounter ProposalsRepeated { get; } = new();

    /// <summary>etcd_server_heartbeat_send_failures_total.</summary>
    public AtomicCounter HeartbeatsLate { get; } = new();

    /// <summary>etcd_server_slow_read_indexes_total.</summary>
    public AtomicCounter SlowReadIndexes { get; } = new();

    /// <summary>etcd_server_read_indexes_failed_total.</summary>
    public AtomicCounter ReadIndexesFailed { get; } = new();

    /// <summary>etcd_server_slow_apply_total.</summary>
    public AtomicCounter SlowApplies { get; } = new();

    /// <summary>etcd_debugging_server_lease_expired_total.</summary>
    public AtomicCounter LeasesExpired { get; } = new();

    /// <summary>etcd_server_learner_promote_successes.</summary>
    public AtomicCounter Promoted { get; } = new();

    /// <summary>etcd_server_learner_promote_failures, by reason.</summary>
    public IEnumerable<KeyValuePair<string, long>> PromoteFailures => _promoteFailures;

    /// <summary>etcd_server_snapshot_apply_in_progress_total.</summary>
    public AtomicCounter SnapshotsBeingApplied { get; } = new();

    /// <summary>etcd_server_apply_duration_seconds, by operation.</summary>
    public OperationDurations Applies { get; } = new(0.0001, 20);

    /// <summary>etcd_server_request_duration_seconds, by type.</summary>
    public OperationDurations Requests { get; } = new(0.001, 14);

    /// <summary>etcd_disk_backend_commit_duration_seconds: the time to commit an applied batch to the store.</summary>
    public DurationHistogram Commits { get; } = new(0.001, 14);

    /// <summary>Counts a request that exceeded the slow-request threshold.</summary>
    public void CountSlow(in SlowRequest slow)
    {
        SlowApplies.Add();
        events?.OnSlowRequest(slow);
    }

    /// <summary>Counts an attempt to promote a learner.</summary>
    /// <param name="refusal">Why it was refused; null if it succeeded.</param>
    public void CountPromotion(string? refusal)
    {
        if (refusal is null)
        {
            Promoted.Add();
        }
        else
        {
            _promoteFailures.AddOrUpdate(refusal, 1, static (_, count) => count + 1);
        }
    }
}
