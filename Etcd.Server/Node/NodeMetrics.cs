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
    private long _leaderChanges;
    private long _handovers;
    private long _fastElections;
    private long _proposalsFailed;
    private long _proposalsRepeated;
    private long _heartbeatsLate;
    private long _slowReadIndexes;
    private long _readIndexesFailed;
    private long _slowApplies;
    private long _leasesExpired;
    private long _promoted;
    private int _snapshotsBeingApplied;

    /// <summary>etcd_server_leader_changes_seen_total.</summary>
    public long LeaderChanges => Volatile.Read(ref _leaderChanges);

    /// <summary>etcd_server_leader_handovers_total.</summary>
    public long Handovers => Volatile.Read(ref _handovers);

    /// <summary>etcd_server_fast_elections_total.</summary>
    public long FastElections => Volatile.Read(ref _fastElections);

    /// <summary>etcd_server_proposals_failed_total: timed out, or could not be proposed.</summary>
    public long ProposalsFailed => Volatile.Read(ref _proposalsFailed);

    /// <summary>etcd_server_proposals_repeated_total.</summary>
    public long ProposalsRepeated => Volatile.Read(ref _proposalsRepeated);

    /// <summary>etcd_server_heartbeat_send_failures_total.</summary>
    public long HeartbeatsLate => Volatile.Read(ref _heartbeatsLate);

    /// <summary>etcd_server_slow_read_indexes_total.</summary>
    public long SlowReadIndexes => Volatile.Read(ref _slowReadIndexes);

    /// <summary>etcd_server_read_indexes_failed_total.</summary>
    public long ReadIndexesFailed => Volatile.Read(ref _readIndexesFailed);

    /// <summary>etcd_server_slow_apply_total.</summary>
    public long SlowApplies => Volatile.Read(ref _slowApplies);

    /// <summary>etcd_debugging_server_lease_expired_total.</summary>
    public long LeasesExpired => Volatile.Read(ref _leasesExpired);

    /// <summary>etcd_server_learner_promote_successes.</summary>
    public long Promoted => Volatile.Read(ref _promoted);

    /// <summary>etcd_server_learner_promote_failures, by reason.</summary>
    public IEnumerable<KeyValuePair<string, long>> PromoteFailures => _promoteFailures;

    /// <summary>etcd_server_snapshot_apply_in_progress_total.</summary>
    public int SnapshotsBeingApplied => Volatile.Read(ref _snapshotsBeingApplied);

    /// <summary>etcd_server_apply_duration_seconds, by operation.</summary>
    public OperationDurations Applies { get; } = new(0.0001, 20);

    /// <summary>etcd_server_request_duration_seconds, by type.</summary>
    public OperationDurations Requests { get; } = new(0.001, 14);

    /// <summary>etcd_disk_backend_commit_duration_seconds: the time to commit an applied batch to the store.</summary>
    public DurationHistogram Commits { get; } = new(0.001, 14);

    internal void CountLeaderChange() => Interlocked.Increment(ref _leaderChanges);

    internal void CountHandover() => Interlocked.Increment(ref _handovers);

    internal void CountFastElection() => Interlocked.Increment(ref _fastElections);

    internal void CountFailedProposals(int count) => Interlocked.Add(ref _proposalsFailed, count);

    internal void CountRepeatedProposal() => Interlocked.Increment(ref _proposalsRepeated);

    internal void CountSlowReadIndex() => Interlocked.Increment(ref _slowReadIndexes);

    internal void CountFailedReadIndex() => Interlocked.Increment(ref _readIndexesFailed);

    internal void CountExpiredLease() => Interlocked.Increment(ref _leasesExpired);

    internal void BeginSnapshot() => Interlocked.Increment(ref _snapshotsBeingApplied);

    internal void EndSnapshot() => Interlocked.Decrement(ref _snapshotsBeingApplied);

    /// <summary>Counts heartbeats that the leader sent too late.</summary>
    /// <param name="peers">The number of receivers.</param>
    public void CountLateHeartbeats(int peers) => Interlocked.Add(ref _heartbeatsLate, peers);

    /// <summary>Counts a request that exceeded the slow-request threshold.</summary>
    public void CountSlow(in SlowRequest slow)
    {
        Interlocked.Increment(ref _slowApplies);
        events?.OnSlowRequest(slow);
    }

    /// <summary>Counts an attempt to promote a learner.</summary>
    /// <param name="refusal">Why it was refused; null if it succeeded.</param>
    public void CountPromotion(string? refusal)
    {
        if (refusal is null)
        {
            Interlocked.Increment(ref _promoted);
        }
        else
        {
            _promoteFailures.AddOrUpdate(refusal, 1, static (_, count) => count + 1);
        }
    }
}
