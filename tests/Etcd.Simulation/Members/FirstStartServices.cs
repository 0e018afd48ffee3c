using Etcd.Protocol.Errors;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Simulation.Members;

/// <summary>The peer port of a process without data. It answers questions about first starts, and nothing else.</summary>
internal sealed class FirstStartServices(Func<FirstStartRequest, FirstStartResponse> answer) : IPeerServices
{
    IReadOnlyList<Member> IPeerServices.Members => [];

    string? IPeerServices.ClusterVersion => null;

    FirstStartResponse IPeerServices.AnswerFirstStart(FirstStartRequest question) => answer(question);

    ValueTask<ReplacementResponse> IPeerServices.ReplaceAsync(ReplacementRequest request, CancellationToken cancellation) => NotStarted<ReplacementResponse>();

    ValueTask<IReadOnlyList<Member>> IPeerServices.PromoteReplacementAsync(MemberId learner, CancellationToken cancellation) => NotStarted<IReadOnlyList<Member>>();

    ValueTask<IReadOnlyList<Member>> IPeerServices.PromoteAsync(MemberId learner, string? token, CancellationToken cancellation) => NotStarted<IReadOnlyList<Member>>();

    ValueTask<PeerHash> IPeerServices.HashKvAsync(long revision, CancellationToken cancellation) => NotStarted<PeerHash>();

    Task IPeerServices.RenewAsync(LeaseId[] ids, long[] ttls, CancellationToken cancellation) => NotStarted<long>().AsTask();

    ValueTask<PeerLease> IPeerServices.LeaseTimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation) => NotStarted<PeerLease>();

    ValueTask<bool> IPeerServices.IsDowngradeEnabledAsync(CancellationToken cancellation) => NotStarted<bool>();

    ValueTask<PeerStateSource> IPeerServices.StateAsync(CancellationToken cancellation) => NotStarted<PeerStateSource>();

    Task IPeerServices.HoldStateAsync(PreparedStateName name, long bytes, IAsyncEnumerable<ReadOnlyMemory<byte>> content, CancellationToken cancellation) =>
        NotStarted<bool>().AsTask();

    private static ValueTask<T> NotStarted<T>() => ValueTask.FromException<T>(EtcdErrors.Stopped.ToException());
}
