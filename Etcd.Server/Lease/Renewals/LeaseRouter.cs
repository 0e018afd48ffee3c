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
    public async Task<long> RenewAsync(LeaseId lease, Func<ValueTask>? check, CancellationToken cancellation)
    {
        long began = leader.Now;
        // Fast path for the common case: on the leader, a renewal that needs no log entry needs no timers either.
        if (node.LeadsIn != default)
        {
            try
            {
                (LeaseRenewal renewal, _) = await ResetTtlAsync(lease, check, cancellation);
                if (renewal is { Status: LeaseStatus.Ok or LeaseStatus.NotFound, HasCheckpoint: false })
                    return renewal.TtlSeconds;
            }
            catch (EtcdErrorException e) when (LeaderForwarder.IsNoLeaderError(e.Error))
            {
                // Continue as if this member had not led.
            }
        }

        return await leader.AskAsync(
            LeaderCallKind.Relayed,
            async stop =>
            {
                (LeaseStatus status, long ttl) = await RenewHereAsync(lease, check, stop);
                return (status != LeaseStatus.NotPrimary, ttl);
            },
            async (urls, stop) =>
            {
                if (check is not null)
                    await check();

                try
                {
                    return await calls.RenewAsync(urls, lease, stop);
                }
                catch (EtcdErrorException e) when (e.Error == EtcdErrors.LeaseNotFound)
                {
                    return 0;
                }
            },
            began,
            cancellation);
    }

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

    /// <summary>Renews a lease if this member keeps the lease times.</summary>
    /// <returns>Ok with the TTL; NotFound or NotPrimary with zero. Fails like a linearizable read or the check.</returns>
    public async Task<(LeaseStatus Status, long Ttl)> RenewHereAsync(LeaseId lease, Func<ValueTask>? check, CancellationToken cancellation)
    {
        (LeaseRenewal renewal, Term term) = await ResetTtlAsync(lease, check, cancellation);
        switch (renewal.Status)
        {
            case LeaseStatus.Ok when renewal.HasCheckpoint:
                // Otherwise the next leader would start with the remaining time from before this renewal.
                bool isForgotten = await ResetCheckpointAsync(lease, renewal, term);
                return isForgotten ? (LeaseStatus.Ok, renewal.TtlSeconds) : (LeaseStatus.NotPrimary, 0);
            case LeaseStatus.Ok:
                return (LeaseStatus.Ok, renewal.TtlSeconds);
            case LeaseStatus.ExpiredPending:
                LeaseEnd end = await WaitForEndAsync(lease, cancellation);
                return (end == LeaseEnd.Revoked ? LeaseStatus.NotFound : LeaseStatus.NotPrimary, 0);
            default:
                return (renewal.Status, 0);
        }
    }

    /// <summary>The remaining time of a lease if this member keeps the lease times; else NotPrimary.</summary>
    public async Task<LeaseTimeToLive> TimeToLiveHereAsync(LeaseId lease, bool withKeys, CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        LeaseTimeToLive known = leases.TimeToLive(lease, withKeys);
        // A member that has just lost leadership still knows the leases, but its answer may be outdated.
        return node.LeasePrimaryTerm != default ? known : known with { Status = LeaseStatus.NotPrimary };
    }

    /// <summary>Passes on the renewal of a member that cannot reach the leader. One attempt: that member retries.</summary>
    /// <returns>The TTL. Fails with LeaseNotFound, or with LessorNotPrimary if this member reaches no leader either.</returns>
    public async Task<long> RelayRenewalAsync(LeaseId lease, CancellationToken cancellation)
    {
        try
        {
            // This cannot loop: a former leader only knows leaders of later terms.
            if (leader.Leader is { } current)
                return await calls.RenewAsync(current.PeerUrls, lease, cancellation);
        }
        catch (PeerCallException)
        {
            // As if there were no leader.
        }

        throw EtcdErrors.LessorNotPrimary.ToException();
    }

    /// <summary>
    /// Waits for apply only if that may change the result, so that a slow disk or an expensive entry does not expire leases.
    /// </summary>
    private async ValueTask<(LeaseRenewal Renewal, Term Term)> ResetTtlAsync(
        LeaseId lease, Func<ValueTask>? check, CancellationToken cancellation)
    {
        if (check is not null)
            await check();

        Task confirmed = node.ConfirmLeaderAsync(cancellation);
        // On a lossy link the quorum may take seconds, and a renewal that has arrived in time must not expire meanwhile.
        if (!confirmed.IsCompleted && node.LeasePrimaryTerm != default)
            leases.Extend(lease);

        await confirmed;
        // The order matters: once an entry is no longer pending, its effect is visible in the leases.
        if (node.LeasePrimaryTerm == default || node.MayRevokeLease(lease) || !leases.Exists(lease))
        {
            await node.LinearizeAsync(cancellation);
            if (check is not null)
                await check();
        }

        Term term = node.LeasePrimaryTerm;
        return (term == default ? new LeaseRenewal(LeaseStatus.NotPrimary, 0) : leases.Renew(lease), term);
    }

    /// <summary>
    /// Proposed in the term of the renewal or not at all: a later leader has already started with the checkpoint and must be asked itself.
    /// </summary>
    private async Task<bool> ResetCheckpointAsync(LeaseId lease, LeaseRenewal renewal, Term term)
    {
        try
        {
            await node.ForgetCheckpointAsync(lease, renewal, term);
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
