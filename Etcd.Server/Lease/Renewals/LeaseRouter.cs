using Etcd.Protocol.Errors;
using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lease.Renewals;

/// <summary>
/// Routes lease renewals and TTL queries. The leader serves them from its lease manager, after a ReadIndex confirms its leadership
/// (etcd issue 15247). Other members forward them to the leader. Thread-safe.
/// </summary>
internal sealed class LeaseRouter(MemberNode node, LeaseManager leases, IPeerCalls calls, LeaderForwarder leader) : ILeaseRenewals
{
    private static readonly LeaseTimeToLive Unknown = new(LeaseStatus.NotFound, -1, 0, []);

    /// <inheritdoc/>
    public Task<long[]> RenewAsync(LeaseId[] ids, Action? recheck, CancellationToken cancellation) => leader.AskAsync(
        LeaderCallKind.Relayed,
        async stop =>
        {
            long[] ttls = new long[ids.Length];
            return (await RenewHereAsync(ids, ttls, recheck, stop), ttls);
        },
        (urls, stop) => calls.RenewAsync(urls, ids, stop),
        leader.Now,
        cancellation);

    /// <inheritdoc/>
    public async Task<LeaseTimeToLive> TimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation) =>
        await leader.AskAsync(
            LeaderCallKind.Idempotent,
            async stop =>
            {
                LeaseTimeToLive known = await TimeToLiveHereAsync(lease, withKeys, stop);
                return (known.Status != LeaseStatus.NotPrimary, known);
            },
            async (urls, stop) =>
            {
                try
                {
                    PeerLease found = await calls.LeaseTimeToLiveAsync(urls, lease, withKeys, stop);
                    return new LeaseTimeToLive(LeaseStatus.Ok, found.RemainingSeconds, found.GrantedSeconds, found.Keys);
                }
                catch (EtcdErrorException e) when (e.Error == EtcdErrors.LeaseNotFound)
                {
                    return Unknown;
                }
            },
            leader.Now,
            cancellation);

    /// <summary>
    /// Renews leases if this member keeps the lease times. A renewal waits for apply only if that may change its result, so that a slow
    /// disk or an expensive entry does not expire leases.
    /// </summary>
    /// <param name="ids">The leases.</param>
    /// <param name="ttls">Receives each TTL or <see cref="RenewalResult.Gone"/> as soon as it is final.</param>
    /// <param name="recheck">As for <see cref="RenewAsync"/>.</param>
    /// <param name="cancellation">Stops the wait.</param>
    /// <returns>False if this member is not the primary. Fails like a linearizable read or the check.</returns>
    public async Task<bool> RenewHereAsync(LeaseId[] ids, long[] ttls, Action? recheck, CancellationToken cancellation)
    {
        Task confirmed = node.ConfirmLeaderAsync(cancellation);
        // On a lossy link the quorum may take seconds, and a renewal that has arrived in time must not expire meanwhile.
        if (!confirmed.IsCompleted && node.LeasePrimaryTerm != default)
            Array.ForEach(ids, leases.Extend);

        await confirmed;
        List<int> ready = new(ids.Length);
        List<int> afterApply = [];
        for (int i = 0; i < ids.Length; i++)
        {
            // The order matters: once an entry is no longer pending, its effect is visible in the leases.
            bool needsApply = node.LeasePrimaryTerm == default || node.MayRevokeLease(ids[i]) || !leases.Exists(ids[i]);
            (needsApply ? afterApply : ready).Add(i);
        }

        if (ready.Count > 0 && !await ResetTtlsAsync(ids, ready, ttls, cancellation))
            return false;

        if (afterApply.Count == 0)
            return true;

        await node.LinearizeAsync(cancellation);
        recheck?.Invoke();
        return await ResetTtlsAsync(ids, afterApply, ttls, cancellation);
    }

    /// <summary>The remaining time of a lease if this member keeps the lease times; else NotPrimary.</summary>
    public async Task<LeaseTimeToLive> TimeToLiveHereAsync(LeaseId lease, bool withKeys, CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        LeaseTimeToLive known = leases.TimeToLive(lease, withKeys);
        // A member that has just lost leadership still knows the leases, but its answer may be outdated.
        return node.LeasePrimaryTerm != default ? known : known with { Status = LeaseStatus.NotPrimary };
    }

    /// <summary>Passes on the renewals of a member that cannot reach the leader. One attempt: that member retries.</summary>
    /// <returns>As <see cref="RenewAsync"/>. Fails with LessorNotPrimary if this member reaches no leader either.</returns>
    public async Task<long[]> RelayRenewalsAsync(LeaseId[] ids, CancellationToken cancellation)
    {
        try
        {
            // This cannot loop: a former leader only knows leaders of later terms.
            if (leader.Leader is { } current)
                return await calls.RenewAsync(current.PeerUrls, ids, cancellation);
        }
        catch (PeerCallException)
        {
            // As if there were no leader.
        }

        throw EtcdErrors.LessorNotPrimary.ToException();
    }

    /// <summary>Renews the leases at the given positions, after leadership was confirmed.</summary>
    /// <returns>False if this member is not the primary.</returns>
    private async ValueTask<bool> ResetTtlsAsync(LeaseId[] ids, List<int> positions, long[] ttls, CancellationToken cancellation)
    {
        Term term = node.LeasePrimaryTerm;
        if (term == default)
            return false;

        List<(int At, LeaseRenewal Renewal)> checkpointed = [];
        List<int> expired = [];
        foreach (int at in positions)
        {
            LeaseRenewal renewal = leases.Renew(ids[at]);
            if (renewal.Status == LeaseStatus.NotPrimary)
                return false;

            if (renewal.Status == LeaseStatus.ExpiredPending)
                expired.Add(at);
            else if (renewal.HasCheckpoint)
                checkpointed.Add((at, renewal));
            else
                ttls[at] = renewal.Status == LeaseStatus.Ok ? renewal.TtlSeconds : RenewalResult.Gone;
        }

        // Otherwise the next leader would start with the remaining time from before these renewals.
        if (checkpointed.Count > 0 && !await TryResetCheckpointsAsync([.. checkpointed.Select(one => (ids[one.At], one.Renewal))], term))
            return false;

        foreach ((int at, LeaseRenewal renewal) in checkpointed)
            ttls[at] = renewal.TtlSeconds;

        foreach (int at in expired)
        {
            if (await WaitForEndAsync(ids[at], cancellation) != LeaseEnd.Revoked)
                return false;

            ttls[at] = RenewalResult.Gone;
        }

        return true;
    }

    /// <summary>
    /// Proposed in the term of the renewals or not at all: a later leader has already started with the checkpoints and must be asked itself.
    /// </summary>
    private async Task<bool> TryResetCheckpointsAsync((LeaseId Id, LeaseRenewal Renewal)[] renewed, Term term)
    {
        try
        {
            await node.ResetCheckpointsAsync(renewed, term);
            return true;
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.NotLeader)
        {
            return false;
        }
    }

    private async Task<LeaseEnd> WaitForEndAsync(LeaseId lease, CancellationToken cancellation)
    {
        TaskCompletionSource<LeaseEnd> ended = TaskSource.New<LeaseEnd>();
        using IDisposable waiting = leases.NotifyEnd(lease, end => ended.TrySetResult(end));
        return await ended.Task.WaitAsync(cancellation);
    }
}
