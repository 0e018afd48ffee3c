using Etcd.Protocol.Errors;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;

namespace Etcd.Server.Integrity;

/// <summary>Input of the integrity checks: this member's store, the other members, and the log. Any thread.</summary>
internal interface IHashSource
{
    MemberId Self { get; }

    /// <summary>The hashes that the last compactions left on this member, oldest first.</summary>
    IReadOnlyList<HistoryHash> CompactionHashes { get; }

    /// <summary>The hash of this member's history up to the current revision.</summary>
    /// <returns>The hash, and the store's revision.</returns>
    Task<(HistoryHash Hash, long Revision)> HashAsync(CancellationToken cancellation);

    /// <summary>The hash of this member's history up to an earlier revision; null if that revision is compacted or in the future.</summary>
    Task<HistoryHash?> HashAtAsync(long revision, CancellationToken cancellation);

    /// <summary>The hashes of the other members' history up to a revision, in the order of their ids.</summary>
    Task<IReadOnlyList<PeerHashResponse>> AskPeersAsync(long revision, CancellationToken cancellation);

    /// <summary>Completes when everything committed before the call is applied here. Faults as a linearizable read does.</summary>
    Task LinearizeAsync(CancellationToken cancellation);

    /// <summary>Proposes a CORRUPT alarm; does not wait for it.</summary>
    /// <param name="member">The corrupt member; none if it is unknown.</param>
    void RaiseCorrupt(MemberId member);
}

/// <summary>Another member's response to a hash request.</summary>
/// <param name="Member">The member.</param>
/// <param name="Urls">Its peer URLs.</param>
/// <param name="Hash">Its hash; null if it returned no hash.</param>
/// <param name="Refusal">Its error, if it refused.</param>
internal sealed record PeerHashResponse(MemberId Member, IReadOnlyList<string> Urls, PeerHash? Hash, EtcdError? Refusal = null);
