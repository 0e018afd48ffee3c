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
/// <para>One batch is in flight at a time, and the next follows as soon as it is applied. Other writes wait for at most one batch. So
/// a batch is only as large as <see cref="Limits.LeaseRevokesPerSecond"/> requires: small on a fast cluster, and larger where a round
/// trip or an fsync takes long anyway.</para>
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
    private const ConfigureAwaitOptions WhateverTheOutcome =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    // 1 while a batch is in flight, which then owns the other fields.
    private int _busy;
    private int _expiredMax = Limits.LeaseRevokesPerBatchMin;

    // Incomplete while checkpoints are computed but not yet in the node's queue.
    private volatile Task _noted = Task.CompletedTask;

    // Snapshots for etcd 3.5 omit checkpoints. A member that installed one would not know to reset the others' on a renewal.
    private bool AllResetCheckpoints =>
        cluster.Current is { AdmitsEtcd35: false } current && current.Members.All(static member => member.HasExtensions);

    /// <summary>Call once per heartbeat interval. Thread-safe.</summary>
    public void Tick()
    {
        if (leases.ChangesCheckpoints(AllResetCheckpoints))
        {
            // The change visits every lease, which the tick's thread must not.
            pool.Post(new WorkItem(() => leases.AllowCheckpoints(AllResetCheckpoints)));
            return;
        }

        StartBatch();
    }

    /// <summary>
    /// Resets the checkpoints that renewals have found (<see cref="LeaseRenewal.HasCheckpoint"/>), in the given term or not at all.
    /// Thread-safe.
    /// </summary>
    public async Task ResetCheckpointsAsync((LeaseId Id, LeaseRenewal Renewal)[] renewed, Term term)
    {
        // The task is set before the checkpoints are computed, so a renewal that found a checkpoint sees the task here.
        await _noted;
        IEnumerable<LeaseRecord> zeros = renewed.Select(static one => new LeaseRecord(one.Id, one.Renewal.TtlSeconds, 0));
        await Task.WhenAll(zeros.Chunk(Limits.LeaseCheckpointsPerEntryMax).Select(entry => ProposeAsync(entry, term)));
        foreach ((LeaseId id, LeaseRenewal renewal) in renewed)
            leases.EndCheckpoint(id, renewal);
    }

    private void StartBatch()
    {
        Term term = node.LeasePrimaryTerm;
        if (term == default || !leases.HasDue || Interlocked.CompareExchange(ref _busy, 1, 0) != 0)
            return;

        long began = clock.GetTimestamp();
        node.CheckLeadership(error =>
        {
            if (error is null && node.LeasePrimaryTerm == term)
                _ = RunBatchAsync(term, began);
            else
                Volatile.Write(ref _busy, 0);
        });
    }

    private async Task RunBatchAsync(Term term, long began)
    {
        bool hasFailed = false;
        try
        {
            LogIndex seen = node.Applied;
            (List<LeaseId> expired, Task checkpointed) = TakeDue(term, seen);
            Task[] revokes = [.. expired.Select(lease => ProposeRevoke(lease, term, seen))];

            // Only the first revoke is timed. The time of all would grow with the batch, and so enlarge the next one.
            await revokes.FirstOrDefault(checkpointed).ConfigureAwait(WhateverTheOutcome);
            double atRate = clock.GetElapsedTime(began).TotalSeconds * Limits.LeaseRevokesPerSecond;
            _expiredMax = (int)Math.Clamp(atRate, Limits.LeaseRevokesPerBatchMin, Limits.LeaseRevokesPerBatchMax);

            await Task.WhenAll([checkpointed, .. revokes]).ConfigureAwait(WhateverTheOutcome);
            for (int i = 0; i < revokes.Length; i++)
                hasFailed |= !IsRevoked(expired[i], revokes[i]);
        }
        finally
        {
            Volatile.Write(ref _busy, 0);
        }

        // After a failure, the next tick continues.
        if (!hasFailed)
            StartBatch();
    }

    /// <summary>Takes the expired leases, and proposes the checkpoints. If these are lost, the next ones make up for it.</summary>
    private (List<LeaseId> Expired, Task Checkpointed) TakeDue(Term term, LogIndex seen)
    {
        // Waiting renewals continue synchronously here: they only put their proposal into the same queue.
        var noted = new TaskCompletionSource();
        _noted = noted.Task;
        try
        {
            (List<LeaseId> expired, List<LeaseRecord> checkpoints) = leases.TakeDue(_expiredMax);
            return (expired, checkpoints.Count > 0 ? ProposeAsync(checkpoints, term, seen) : Task.CompletedTask);
        }
        finally
        {
            noted.SetResult();
        }
    }

    private Task<ApplyOutcome> ProposeAsync(IEnumerable<LeaseRecord> checkpoints, Term term, LogIndex? seen = null) =>
        node.ProposeAsLeaderAsync(RaftCommand.Create(RaftCommandKind.LeaseCheckpoint, LeaseCommands.Checkpoint(checkpoints)), term, seen);

    private Task<ApplyOutcome> ProposeRevoke(LeaseId lease, Term term, LogIndex seen)
    {
        var command = RaftCommand.Create(RaftCommandKind.LeaseRevoke, LeaseCommands.Revoke(lease));
        if (auth?.Current is { IsEnabled: true } now)
        {
            // The lease may hold keys that no other user may delete.
            command.Identify(new AuthInfo(AuthUser.Root, now.Revision));
        }

        return node.ProposeAsLeaderAsync(command, term, seen);
    }

    /// <summary>Counts or logs the outcome of a revoke.</summary>
    private bool IsRevoked(LeaseId lease, Task revoke)
    {
        if (revoke.IsCompletedSuccessfully)
            node.Metrics.LeasesExpired.Add();

        // A client may have revoked it first.
        if (revoke.Exception?.GetBaseException() is not EtcdErrorException e || e.Error == EtcdErrors.LeaseNotFound)
            return true;

        events.OnRevokeFailed(lease, e.Error);
        return false;
    }
}
