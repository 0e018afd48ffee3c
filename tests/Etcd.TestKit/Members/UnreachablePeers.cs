using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.TestKit.Members;

/// <summary>Other members that never answer; tests override single calls.</summary>
internal class UnreachablePeers : IPeerCalls
{
    public virtual Task<long[]> RenewAsync(IReadOnlyList<string> leaderUrls, LeaseId[] leases, CancellationToken cancellation) =>
        NobodyAsync<long[]>();

    public virtual Task<PeerLease> LeaseTimeToLiveAsync(
        IReadOnlyList<string> leaderUrls, LeaseId lease, bool withKeys, CancellationToken cancellation) => NobodyAsync<PeerLease>();

    public virtual Task<IReadOnlyList<Member>> PromoteAsync(
        IReadOnlyList<string> leaderUrls, MemberId learner, string? token, CancellationToken cancellation) => NobodyAsync<IReadOnlyList<Member>>();

    public virtual Task<PeerHash> HashKvAsync(IReadOnlyList<string> urls, long revision, CancellationToken cancellation) => NobodyAsync<PeerHash>();

    public virtual Task<PeerMembers> MembersAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => NobodyAsync<PeerMembers>();

    public virtual Task<PeerVersions> VersionAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => NobodyAsync<PeerVersions>();

    public virtual Task<bool> IsDowngradeEnabledAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => NobodyAsync<bool>();

    public virtual Task<PeerState> StateAsync(IReadOnlyList<string> urls, CancellationToken cancellation) => NobodyAsync<PeerState>();

    public virtual Task<FirstStartResponse> AskFirstStartAsync(IReadOnlyList<string> urls, FirstStartRequest question, CancellationToken cancellation) =>
        NobodyAsync<FirstStartResponse>();

    public virtual Task<ReplacementResponse> ReplaceAsync(IReadOnlyList<string> urls, ReplacementRequest request, CancellationToken cancellation) =>
        NobodyAsync<ReplacementResponse>();

    public virtual Task PromoteReplacementAsync(IReadOnlyList<string> leaderUrls, MemberId learner, CancellationToken cancellation) => NobodyAsync<bool>();

    public virtual Task HoldStateAsync(IReadOnlyList<string> urls, PreparedStateName name, long bytes, Func<Stream> open, CancellationToken cancellation) =>
        NobodyAsync<bool>();

    private static Task<T> NobodyAsync<T>() => Task.FromException<T>(new PeerCallException("nobody answers"));
}
