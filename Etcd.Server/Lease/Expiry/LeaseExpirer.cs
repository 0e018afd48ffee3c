using Etcd.Protocol.Errors;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lease.Expiry;

/// <summary>
/// On the leader, revokes expired leases and checkpoints the remaining TTL of long ones, both through the log. Driven by the member's
/// ticks.
/// <para>A leader that was paused may have been replaced without knowing, and leases that it considers expired may have been renewed
/// elsewhere (etcd issue 15247). So before it revokes any, it confirms with a ReadIndex that it still leads, and its proposals enter
/// the log in that same term or not at all. The same holds for a restore into the running cluster, after which a lease with the same
/// id may have its full TTL.</para>
/// <para>A renewal resets the checkpoint to zero. In the log, that zero must follow any remaining TTL computed before the renewal. So
/// it is proposed only when every computed checkpoint has reached the node's queue.</para>
/// </summary>
internal sealed class LeaseExpirer(
    MemberNode node, LeaseManager leases, ClusterState cluster, AuthStore? auth, TimeProvider clock, IMemberEvents events, ICompletionScheduler pool)
{
    private readonly List<LeaseId> _expired = [];
    private readonly List<LeaseRecord> _checkpoints = [];
    private long _checkedAt;
    private int _busy;

    // Incomplete while checkpoints are computed but not yet in the node's queue.
    private volatile Task _noted = Task.CompletedTask;

    // Snapshots for etcd 3.5 omit checkpoints. A member that installed one would not know to reset the others' on a renewal.
    private bool AllResetCheckpoints =>
        cluster.Current is { AdmitsEtcd35: false } current && current.Members.All(static member => member.HasExtensions);

    /// <summary>Call once per heartbeat interval. Thread-safe.</summary>
    public void Tick()
    {
        long now = clock.GetTimestamp();
        if (clock.GetElapsedTime(Volatile.Read(ref _checkedAt), now) < TimeSpan.FromMilliseconds(Limits.LeaseTickMilliseconds))
            return;

        if (leases.ChangesCheckpoints(AllResetCheckpoints))
        {
            // The change visits every lease, which the tick's thread must not.
            pool.Post(new WorkItem(() => leases.AllowCheckpoints(AllResetCheckpoints)));
            return;
        }

        if (!leases.HasDue || Interlocked.CompareExchange(ref _busy, 1, 0) != 0)
            return;

        Volatile.Write(ref _checkedAt, now);
        Term term = node.LeasePrimaryTerm;
        if (term == default)
        {
            Volatile.Write(ref _busy, 0);
            return;
        }

        node.CheckLeadership(error => Confirmed(term, error));
    }

    /// <summary>
    /// Resets a lease's checkpoint after a renewal that found one (<see cref="LeaseRenewal.HasCheckpoint"/>), in the given term or not at
    /// all. Thread-safe.
    /// </summary>
    public async Task ResetCheckpointAsync(LeaseId lease, LeaseRenewal renewal, Term term)
    {
        // The task is set before the checkpoints are computed, so a renewal that found a checkpoint sees the task here.
        await _noted;
        await ProposeAsync([new LeaseRecord(lease, renewal.TtlSeconds, 0)], term);
        leases.EndCheckpoint(lease, renewal);
    }

    private void Confirmed(Term term, EtcdError? error)
    {
        if (error is null && node.LeasePrimaryTerm == term)
        {
            _expired.Clear();
            _checkpoints.Clear();
            LogIndex seen = node.Applied;
            Note(term, seen);
            foreach (LeaseId lease in _expired)
                Revoke(lease, term, seen);
        }

        Volatile.Write(ref _busy, 0);
    }

    private void Note(Term term, LogIndex seen)
    {
        // Waiting renewals continue synchronously here: they only put their proposal into the same queue.
        var noted = new TaskCompletionSource();
        _noted = noted.Task;
        try
        {
            leases.RunOnce(_expired, _checkpoints);
            if (_checkpoints.Count > 0)
            {
                // If this proposal is lost, the next checkpoint makes up for it.
                _ = ProposeAsync(_checkpoints, term, seen);
            }
        }
        finally
        {
            noted.SetResult();
        }
    }

    private Task<ApplyOutcome> ProposeAsync(IEnumerable<LeaseRecord> checkpoints, Term term, LogIndex? seen = null) =>
        node.ProposeAsLeaderAsync(RaftCommand.Create(RaftCommandKind.LeaseCheckpoint, LeaseCommands.Checkpoint(checkpoints)), term, seen);

    private void Revoke(LeaseId lease, Term term, LogIndex seen)
    {
        var command = RaftCommand.Create(RaftCommandKind.LeaseRevoke, LeaseCommands.Revoke(lease));
        if (auth?.Current is { IsEnabled: true } now)
        {
            // The lease may hold keys that no other user may delete.
            command.Identify(new AuthInfo(AuthUser.Root, now.Revision));
        }

        _ = node.ProposeAsLeaderAsync(command, term, seen).ContinueWith(
            (task, _) =>
            {
                if (task.IsCompletedSuccessfully)
                    node.Metrics.CountExpiredLease();

                // A client may have revoked it first.
                if (task.Exception?.GetBaseException() is EtcdErrorException e && e.Error != EtcdErrors.LeaseNotFound)
                    events.OnRevokeFailed(lease, e.Error);
            },
            null,
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
    }
}
