using Etcd.Server.Lifecycle.Bootstrap;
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

    /// <summary>
    /// Whether two members share a past. A recovery from the archive alone inherits no terms, but continues the lineage.
    /// </summary>
    public static bool AreRelated(MemberReport one, MemberReport other) =>
        Overlap(one.Spans(), other.Spans()) || (one.Lineage is not null && one.Lineage == other.Lineage);

    /// <summary>Whether the two members have committed entries that cannot be in the same log.</summary>
    public static bool Contradict(MemberReport one, MemberReport other) =>
        new CommittedTerms(one.Spans()).FindContradiction(other.Spans()) is not null || Incarnations.Contradict(one.Incarnations, other.Incarnations);

    /// <summary>Whether one member's committed log is a prefix of the other's.</summary>
    public static bool AreSame(MemberReport one, MemberReport other) => AreRelated(one, other) && one.Epoch() == other.Epoch() && !Contradict(one, other);

    /// <summary>
    /// Whether a peer cannot belong to the member's cluster. A peer without a quorum that does not list the member may only be
    /// lagging.
    /// </summary>
    public static bool IsForeign(MemberReport own, MemberReport peer) =>
        Contradict(own, peer) || (!peer.HasMember(own.Member) && (peer.HasQuorum || peer.HasRemoved(own.Member)));

    /// <summary>
    /// Whether a recovery or a forced start has taken over an address in a member's deployment, and has either continued the
    /// member's history or was chosen over it.
    /// </summary>
    public static bool IsSuccessor(MemberReport later, IReadOnlyList<string> urls, MemberReport earlier) =>
        later.Epoch() > earlier.Epoch() && TakesOverAddress(later, urls, earlier) && (AreRelated(later, earlier) || later.HasGivenUp(earlier));

    /// <summary>
    /// Whether a recovery or a forced start was made at an address after another member's cluster was last seen there. A copy with
    /// the same addresses in another network fails this test, because the member that it claims to replace kept running after the
    /// copy began.
    /// </summary>
    /// <param name="later">The recovered or forced member.</param>
    /// <param name="urls">Where it runs.</param>
    /// <param name="earlier">The other member.</param>
    public static bool TakesOverAddress(MemberReport later, IReadOnlyList<string> urls, MemberReport earlier) =>
        later.Epoch() > 0 && IsForeign(earlier, later)
        && later.Members?.Any(m => m.Id == later.Member && UrlComparison.Overlap(m.Urls, urls)) == true
        && later.Since >= earlier.LastContact(urls);

    private static TermSpan Beginning(TermSpan span) => span with { Last = default };
}
