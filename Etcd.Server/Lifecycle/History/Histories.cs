using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle.History;

/// <summary>What a peer's history is to a member's.</summary>
internal enum Kinship
{
    /// <summary>It proves nothing: it is of another cluster, or an operator has given it up.</summary>
    None,

    /// <summary>One of them may be the beginning of the other.</summary>
    Same,

    /// <summary>It has removed the member.</summary>
    Remover,

    /// <summary>An operator has chosen it later, and it lacks the member.</summary>
    Successor,

    /// <summary>They have parted.</summary>
    Rival,

    /// <summary>They have parted, and the peer's has a later epoch, or more changes of the members. At most one of two rivals is the newer.</summary>
    NewerRival,
}

/// <summary>Compares the reports of two members (docs/internals/raft.md, Two quorums). Pure.</summary>
internal static class Histories
{
    public static Kinship Compare(MemberReport own, MemberReport peer)
    {
        List<TermSpan> ours = TermsOf(own), theirs = TermsOf(peer);
        if (peer.Cluster != own.Cluster || peer.Member == own.Member || !peer.HasMember(peer.Member) || theirs is not [.., var newest])
            return Kinship.None;

        // A member that has not caught up with its own addition has nothing to compare. A peer with a quorum has applied that addition.
        if (!own.HasMember(own.Member))
            return peer.HasQuorum && !peer.HasMember(own.Member) ? Kinship.Remover : Kinship.None;

        ulong epoch = new Term(own.Term).Epoch;
        bool isChosenLater = newest.Term.Epoch > epoch;
        if (isChosenLater && !peer.HasMember(own.Member))
            return peer.HasQuorum || !BeginsWithRestore(ours) ? Kinship.Successor : Kinship.None;

        if (newest.Term.Epoch < epoch)
            return Kinship.None;

        // Without an entry in common, the member may have been restored, or the peer may be left over from an earlier cluster with the same IDs.
        bool isRelated = ours.Where(static span => span.Fingerprint != 0).IntersectBy(theirs.Select(Beginning), Beginning).Any()
            || (peer.HasQuorum && (epoch > 0 || ours is [{ First.Value: 1 }, ..]));
        if (!isRelated)
            return Kinship.None;

        bool isRemoved = peer.HasRemoved(own.Member);
        if (isRemoved != own.HasRemoved(peer.Member))
            return isRemoved ? Kinship.Remover : Contradict(own, peer) ? Kinship.Rival : Kinship.None;

        // Of two members of one history, the later one knows the earlier.
        bool areStrangers = !peer.HasMember(own.Member) && !own.HasMember(peer.Member);
        return !areStrangers && !Contradict(own, peer) ? Kinship.Same
            : isChosenLater || RankOf(peer).CompareTo(RankOf(own)) > 0 ? Kinship.NewerRival
            : Kinship.Rival;
    }

    public static bool Contradict(MemberReport one, MemberReport other) =>
        new CommittedTerms(TermsOf(one)).FindContradiction(TermsOf(other)) is not null;

    /// <summary>
    /// Whether a record of terms may be that of a cluster that was restored from a snapshot. Such a log lacks its first entries, one for each
    /// member. It has the founders' IDs again, which a member of the earlier cluster may know as removed.
    /// </summary>
    public static bool BeginsWithRestore(IReadOnlyList<TermSpan> terms) => terms is [] or [{ First.Value: > 1 and <= 10 }, ..];

    private static List<TermSpan> TermsOf(MemberReport report) => TermsFile.Parse(report.Terms ?? "");

    private static TermSpan Beginning(TermSpan span) => span with { Last = default };

    /// <summary>The count grows with each addition, promotion and removal. The IDs only break a tie.</summary>
    private static (int Changes, ulong Ids) RankOf(MemberReport report) => (
        report.Members!.Count + report.Voters().Length + (3 * (report.Removed?.Count ?? 0)),
        report.Voters().Aggregate(0UL, static (all, m) => all ^ m.Id));
}
