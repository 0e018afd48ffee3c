using Etcd.Protocol.Errors;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Peers;

/// <summary>A node's answers, as a test sets them.</summary>
internal sealed class FakePeerServices : IPeerServices
{
    public static readonly Member One = new(new MemberId(0x1234567890abcdef), ["http://127.0.0.1:2380"], false, "one", ["http://127.0.0.1:2379"]);

    public static readonly Member Learner = new(new MemberId(2), ["http://127.0.0.1:2382", "http://h:1"], true, "", []);

    /// <summary>What everything is refused with, if set.</summary>
    public EtcdError? Refusal { get; set; }

    public LeaseId? HangingLease { get; set; }

    public string? Token { get; private set; }

    public IReadOnlyList<Member> Members { get; set; } = [One, Learner];

    public string? ClusterVersion { get; set; } = "3.7.0";

    public ValueTask<IReadOnlyList<Member>> PromoteAsync(MemberId learner, string? token, CancellationToken cancellation)
    {
        Token = token;
        return Answer(Members);
    }

    public FirstStartResponse AnswerFirstStart(FirstStartRequest question) => new(IsEmpty: false, HasTakenPart: question.Start == "taken");

    public ValueTask<ReplacementResponse> ReplaceAsync(ReplacementRequest request, CancellationToken cancellation) => request.HasBegun
        ? Answer(new ReplacementResponse(0xC1, Learner, Members))
        : throw new ReplacementException("removed", isFinal: request.Urls.Count == 0);

    public ValueTask<IReadOnlyList<Member>> PromoteReplacementAsync(MemberId learner, CancellationToken cancellation) => Answer(Members);

    public ValueTask<PeerHash> HashKvAsync(long revision, CancellationToken cancellation) => Answer(new PeerHash(revision + 5, 4_000_000_000, 3, revision));

    public async Task RenewAsync(LeaseId[] ids, long[] ttls, CancellationToken cancellation)
    {
        for (int i = 0; i < ids.Length; i++)
            ttls[i] = ids[i] == HangingLease ? RenewalResult.Unknown : await Answer(ids[i].Value + 1);

        if (ids.Any(id => id == HangingLease))
            await new TaskCompletionSource().Task;
    }

    public ValueTask<PeerLease> LeaseTimeToLiveAsync(LeaseId lease, bool withKeys, CancellationToken cancellation) =>
        Answer(new PeerLease(-1, lease.Value, withKeys ? [new byte[] { 1 }, new byte[] { 2, 3 }] : []));

    public ValueTask<bool> IsDowngradeEnabledAsync(CancellationToken cancellation) => Answer(true);

    public ValueTask<PeerStateSource> StateAsync(CancellationToken cancellation) =>
        Answer(new PeerStateSource(new LogIndex(77), new Term(5), State(), new MemoryStream()) { Bytes = 4 });

    /// <summary>The last prepared state that was brought: its name, its announced size, and its bytes.</summary>
    public (PreparedStateName Name, long Bytes, byte[] Content)? Held { get; private set; }

    /// <summary>Refuses prepared states, if set.</summary>
    public RestoreException? HoldRefusal { get; set; }

    public async Task HoldStateAsync(PreparedStateName name, long bytes, IAsyncEnumerable<ReadOnlyMemory<byte>> content, CancellationToken cancellation)
    {
        var all = new MemoryStream();
        await foreach (ReadOnlyMemory<byte> piece in content.WithCancellation(cancellation))
            all.Write(piece.Span);

        Held = (name, bytes, all.ToArray());
        if (HoldRefusal is { } refusal)
            throw refusal;
    }

    /// <summary>The pieces of the state; the test may let it break off.</summary>
    public Func<IEnumerable<ReadOnlyMemory<byte>>> State { get; set; } = static () => [new byte[] { 1, 2, 3 }, new byte[] { 4 }];

    private ValueTask<T> Answer<T>(T value) =>
        Refusal is null ? ValueTask.FromResult(value) : ValueTask.FromException<T>(Refusal.ToException());
}
