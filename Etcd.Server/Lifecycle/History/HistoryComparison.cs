using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// Compares the histories in two members' reports (docs/internals/raft.md, Two histories). Pure. IDs are derived from the
/// flags, so every copy and reinstallation has the same IDs. Only committed entries show whether two members are related.
/// </summary>
internal static class HistoryComparison
{
    /// <summary>Whether both lists contain a term that begins with the same request.</summary>
    public static bool Overlap(IEnumerable<TermSpan> one, IEnumerable<TermSpan> other) =>
        one.Where(static span => span.Fingerprint != 0).IntersectBy(other.Select(Beginning), Beginning).Any();

    /// <summary>Whether two members share a past.</summary>
    public static bool AreRelated(MemberReport one, MemberReport other) =>
        Overlap(one.Spans(), other.Spans()) || (one.Lineage is not null && one.Lineage == other.Lineage);

    /// <summary>Whether the two members have committed entries that cannot be in the same log.</summary>
    public static bool Contradict(MemberReport one, MemberReport other) =>
        new CommittedTerms(one.Spans()).FindContradiction(other.Spans()) is not null || Incarnations.Contradict(one.Incarnations, other.Incarnations);

    /// <summary>Whether one member's committed log is a prefix of the other's.</summary>
    public static bool AreSame(MemberReport one, MemberReport other) =>
        AreRelated(one, other) && one.Epoch() == other.Epoch() && !Contradict(one, other);

    /// <summary>
    /// Whether a peer cannot belong to the member's cluster. A peer without a quorum that does not list the member may only be
    /// lagging. One that is unknown and of a later epoch has joined a cluster that was forced, possibly under this member's ID.
    /// </summary>
    public static bool IsForeign(MemberReport own, MemberReport peer) => peer.Cluster != own.Cluster || Contradict(own, peer)
        || (peer.HasMember(own.Member) ? own.HasMember(own.Member) && !own.HasMember(peer.Member) && peer.Epoch() > own.Epoch()
            : peer.HasQuorum || peer.HasRemoved(own.Member));

    /// <summary>Whether a peer is part of a serving quorum of the member's own cluster.</summary>
    public static bool ServesFor(MemberReport own, MemberReport peer) => peer is { HasQuorum: true, AwaitsArchive: false } && !IsForeign(own, peer);

    /// <summary>Whether a peer's data comes from a recovery or a forced start of the member's history.</summary>
    public static bool IsRecoveryOf(MemberReport own, MemberReport peer) =>
        peer.Epoch() > own.Epoch() && (AreRelated(own, peer) || peer.HasGivenUp(own));

    private static TermSpan Beginning(TermSpan span) => span with { Last = default };
}
