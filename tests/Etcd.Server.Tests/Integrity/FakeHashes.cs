using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Integrity;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Tests.Integrity;

/// <summary>Members whose hashes are what a test says. Member 1 is the one that checks.</summary>
internal sealed class FakeHashes : IHashSource
{
    public MemberId Self { get; } = new(1);

    public List<HistoryHash> Compactions { get; } = [];

    /// <summary>Its own hash, as often as it is asked for.</summary>
    public Queue<(HistoryHash Hash, long Revision)> Own { get; } = new();

    /// <summary>Its own hashes at earlier revisions.</summary>
    public Dictionary<long, HistoryHash> Earlier { get; } = [];

    /// <summary>What each other member answers for a revision.</summary>
    public SortedDictionary<ulong, Func<long, object>> Peers { get; } = [];

    /// <summary>The revisions that the others were asked for; a test may look while a check runs elsewhere.</summary>
    public ConcurrentQueue<long> Asked { get; } = [];

    public List<MemberId> Corrupt { get; } = [];

    public EtcdError? LinearizeFails { get; set; }

    public IReadOnlyList<HistoryHash> CompactionHashes => Compactions;

    public Task<(HistoryHash Hash, long Revision)> HashAsync(CancellationToken cancellation) =>
        Task.FromResult(Own.Count > 1 ? Own.Dequeue() : Own.Peek());

    public Task<HistoryHash?> HashAtAsync(long revision, CancellationToken cancellation) =>
        Task.FromResult(Earlier.TryGetValue(revision, out HistoryHash hash) ? hash : (HistoryHash?)null);

    public Task<IReadOnlyList<PeerHashResponse>> AskPeersAsync(long revision, CancellationToken cancellation)
    {
        Asked.Enqueue(revision);
        return Task.FromResult<IReadOnlyList<PeerHashResponse>>([.. Peers.Select(p => Answer(new MemberId(p.Key), p.Value(revision)))]);
    }

    public Task LinearizeAsync(CancellationToken cancellation) =>
        LinearizeFails is null ? Task.CompletedTask : Task.FromException(LinearizeFails.ToException());

    public void RaiseCorrupt(MemberId member) => Corrupt.Add(member);

    private static PeerHashResponse Answer(MemberId member, object said) => said switch
    {
        PeerHash hash => new PeerHashResponse(member, ["http://x:1"], hash),
        EtcdError error => new PeerHashResponse(member, ["http://x:1"], null, error),
        _ => new PeerHashResponse(member, ["http://x:1"], null),
    };
}
