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

    /// <summary>They have parted, and the peer's has more changes of the members. At most one of two rivals is the newer.</summary>
    NewerRival,
}

/// <summary>Compares the reports of two members (docs/internals/raft.md, Two quorums). Pure.</summary>
internal static class Histories
{
    /// <param name="own">The member.</param>
    /// <param name="peer">The peer.</param>
    /// <param name="foundsUnasked">Whether the member may have founded its cluster only because nobody responded.</param>
    public static Kinship Compare(MemberReport own, MemberReport peer, bool foundsUnasked)
    {
        List<TermSpan> ours = TermsFile.Parse(own.Terms ?? ""), theirs = TermsFile.Parse(peer.Terms ?? "");
        // A member that is still catching up with its own addition knows too little.
        if (peer.Cluster != own.Cluster || peer.Member == own.Member || !own.HasMember(own.Member) || !peer.HasMember(peer.Member) || theirs is not [.., var newest])
            return Kinship.None;

        ulong epoch = new Term(own.Term).Epoch;
        if (newest.Term.Epoch != epoch)
            return newest.Term.Epoch > epoch && !peer.HasMember(own.Member) ? Kinship.Successor : Kinship.None;

        // A cluster that was restored from a snapshot has the old IDs, but no entry in common, and none at index 1.
        bool isRelated = epoch > 0 || (foundsUnasked && ours is [{ First.Value: 1 }, ..])
            || ours.Where(static span => span.Fingerprint != 0).IntersectBy(theirs.Select(Beginning), Beginning).Any();
        if (!isRelated)
            return Kinship.None;

        bool isRemoved = peer.HasRemoved(own.Member);
        if (isRemoved != own.HasRemoved(peer.Member))
            return isRemoved ? Kinship.Remover : Kinship.None;

        // Of two members of one history, the later one knows the earlier.
        bool areStrangers = !peer.HasMember(own.Member) && !own.HasMember(peer.Member);
        return !areStrangers && new CommittedTerms(ours).FindContradiction(theirs) is null ? Kinship.Same
            : RankOf(peer).CompareTo(RankOf(own)) > 0 ? Kinship.NewerRival
            : Kinship.Rival;
    }

    private static TermSpan Beginning(TermSpan span) => span with { Last = default };

    /// <summary>The count grows with each addition, promotion and removal. The IDs only break a tie.</summary>
    private static (int Changes, ulong Ids) RankOf(MemberReport report) => (
        report.Members!.Count + report.Voters().Length + (3 * (report.Removed?.Count ?? 0)),
        report.Voters().Aggregate(0UL, static (all, m) => all ^ m.Id));
}
