using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Lease;
using Etcd.Server.Lease.Renewals;
using Etcd.Server.LiveRestore;
using Etcd.Server.Membership;
using Etcd.Server.Membership.Changes;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Hashes;

namespace Etcd.Server.Peers.Services;

/// <summary>Handles the requests of other members, except raft messages. Any thread.</summary>
/// <param name="node">The node.</param>
/// <param name="cluster">The members.</param>
/// <param name="store">The store.</param>
/// <param name="leases">Renews leases and returns their remaining time.</param>
/// <param name="changes">Changes the membership.</param>
/// <param name="replacement">Answers members without data.</param>
/// <param name="auth">Checks the user on whose behalf another member asks.</param>
/// <param name="restoreCoordinator">Takes prepared states.</param>
internal sealed class PeerServices(
    MemberNode node,
    ClusterState cluster,
    MvccStore store,
    LeaseRouter leases,
    MemberChanges changes,
    MemberReplacement replacement,
    CallerAuth auth,
    RestoreCoordinator restoreCoordinator) : IPeerServices
{
    public required AdmissionControl Admission { private get; init; }

    public required LeaseManager Leases { private get; init; }

    private SlotPool KeyLists => field ??= new SlotPool("/leases/internal", Admission.Budget.CallsPerMethod);

    /// <inheritdoc/>
    public IReadOnlyList<Member> Members => cluster.Current.Members;

    /// <inheritdoc/>
    public string? ClusterVersion => cluster.Current.Version;

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<Member>> PromoteAsync(MemberId learner, string? token, CancellationToken cancellation)
    {
        await auth.RequireAdminAsync(token, cancellation);
        return await changes.PromoteHereAsync(learner, cancellation);
    }

    /// <inheritdoc/>
    public FirstStartResponse AnswerFirstStart(FirstStartRequest question) => replacement.Answer(question);

    /// <inheritdoc/>
    public async ValueTask<ReplacementResponse> ReplaceAsync(ReplacementRequest request, CancellationToken cancellation) =>
        await replacement.RunAsync(request, cancellation);

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<Member>> PromoteReplacementAsync(MemberId learner, CancellationToken cancellation) =>
        await changes.PromoteHereAsync(learner, cancellation);

    /// <inheritdoc/>
    public async ValueTask<PeerHash> HashKvAsync(long revision, CancellationToken cancellation)
    {
        HashResult result;
        try
        {
            result = await store.HashKvAsync(revision, readsValues: false, cancellation);
        }
        catch (StoreException)
        {
            throw EtcdErrors.Corrupt.ToException();
        }

        return result.Status switch
        {
            ReadStatus.Ok => new PeerHash(result.CurrentRevision, result.Hash.Hash, result.Hash.CompactRevision, result.Hash.Revision),
            ReadStatus.Compacted => throw EtcdErrors.Compacted.ToException(),
            _ => throw EtcdErrors.FutureRevision.ToException(),
        };
    }

    /// <inheritdoc/>
    public async Task RenewAsync(LeaseId[] ids, long[] ttls, CancellationToken cancellation)
    {
        if (node.LeadsIn == default)
            (await leases.RelayRenewalsAsync(ids, cancellation)).CopyTo(ttls, 0);
        else if (!await leases.RenewHereAsync(ids, ttls, null, cancellation))
            throw EtcdErrors.LessorNotPrimary.ToException();
    }

    /// <inheritdoc/>
    public IDisposable? ReserveKeysOf(LeaseId lease)
    {
        Reservation memory = Admission.Open(KeyLists) ?? throw EtcdErrors.TooManyRequests.ToException();
        if (memory.Add(MemoryUse.Work, Leases.BytesToListKeys(lease)) is not { } refusal)
            return memory;

        memory.Dispose();
        throw refusal.ToException();
    }

    /// <inheritdoc/>
    public async ValueTask<PeerLease> LeaseTimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation)
    {
        if (node.LeadsIn == default)
            throw EtcdErrors.LessorNotPrimary.ToException();

        LeaseTimeToLive known = await leases.TimeToLiveHereAsync(lease, withKeys, cancellation);
        return known.Status switch
        {
            LeaseStatus.Ok => new PeerLease(known.RemainingSeconds, known.GrantedSeconds, known.Keys),
            LeaseStatus.NotFound => throw EtcdErrors.LeaseNotFound.ToException(),
            _ => throw EtcdErrors.LessorNotPrimary.ToException(),
        };
    }

    /// <inheritdoc/>
    public async ValueTask<bool> IsDowngradeEnabledAsync(CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        return cluster.Current.Downgrade is { IsEnabled: true };
    }

    /// <inheritdoc/>
    public async ValueTask<PeerStateSource> StateAsync(CancellationToken cancellation)
    {
        // Check before the linearizable read too: a member under repair may not apply anything, so the read would time out.
        RefuseIfCorrupt();
        await node.LinearizeAsync(cancellation);
        RefuseIfCorrupt();
        var state = (StateExport)await node.ExportAsync();
        return new PeerStateSource(state.Index, state.Term, state.Chunks(), state) { Bytes = store.SizeInUseBytes };
    }

    /// <inheritdoc/>
    public Task HoldStateAsync(PreparedStateName name, long bytes, IAsyncEnumerable<ReadOnlyMemory<byte>> content, CancellationToken cancellation) =>
        restoreCoordinator.HoldAsync(name, bytes, content, cancellation);

    private void RefuseIfCorrupt()
    {
        if (store.IsCorrupt)
            throw EtcdErrors.Corrupt.ToException();
    }
}
