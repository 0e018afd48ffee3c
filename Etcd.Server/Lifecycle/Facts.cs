using Etcd.Server.Archive.Writing;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle;

/// <summary>What a member has learned from its disk, its peers and its archive. Each situation has its own kind.</summary>
internal abstract record Facts;

/// <summary>It has no data, and runs with --auto-bootstrap.</summary>
/// <param name="Planned">The cluster that its flags describe; null if it only joins.</param>
/// <param name="IsWilling">Whether it has listened for unlisted members with data, and none has dialed it.</param>
/// <param name="Replies">One from each peer.</param>
/// <param name="Announced">The peers whose first start it has recorded. They were empty while it was.</param>
/// <param name="Archive">What the archive has.</param>
internal sealed record EmptyFacts(
    ulong? Planned, bool IsWilling, IReadOnlyList<FirstStartReply> Replies, IReadOnlyCollection<MemberId> Announced, ArchiveFinding Archive) : Facts
{
    /// <summary>Why the last restore failed; null if none has.</summary>
    public string? Failure { get; init; }

    /// <summary>Whether the pause after that failure still lasts.</summary>
    public bool IsBackingOff { get; init; }
}

/// <summary>It has no data, and its flags or its cluster have given it an ID.</summary>
/// <param name="Others">The number of the other voters.</param>
/// <param name="Answers">One from each of them that has responded.</param>
/// <param name="Begun">How many of those have data now, but were empty while this member was.</param>
/// <param name="MayBeNew">Whether a majority without data may found a cluster.</param>
internal sealed record UnusedIdFacts(int Others, IReadOnlyCollection<FirstStartAnswer> Answers, int Begun, bool MayBeNew) : Facts;

/// <summary>It has data, which it has not opened.</summary>
/// <param name="Verdict">The verdict against that data; usually null.</param>
/// <param name="HasSpentForce">Whether --force-new-cluster was set at the last start.</param>
internal sealed record StoredFacts(Verdict? Verdict, bool HasSpentForce) : Facts
{
    /// <summary>All that peers with data have replied to a forced start so far.</summary>
    public IReadOnlyList<FirstStartReply> WithData { get; init; } = [];

    /// <summary>What the listed peers have reported to a forced start without --auto-bootstrap.</summary>
    public IReadOnlyList<Sighting> Peers { get; init; } = [];

    /// <summary>How many peers were asked.</summary>
    public int Others { get; init; }

    /// <summary>Whether silent peers have had their time to respond.</summary>
    public bool HasListened { get; init; }
}

/// <summary>It has opened its data, or runs with it.</summary>
/// <param name="Own">The member. Until it runs, this describes the end of its log.</param>
/// <param name="Peers">What other members have reported.</param>
internal sealed record OpenFacts(MemberReport Own, IReadOnlyList<Sighting> Peers) : Facts
{
    /// <summary>Null unless it starts with other peer URLs than its data has.</summary>
    public Move? Move { get; init; }

    /// <summary>Whether it has been part of a quorum since its start.</summary>
    public bool HasServed { get; init; }

    /// <summary>Whether it has founded its cluster, or first started from a restored snapshot, within the last seconds.</summary>
    public bool IsNew { get; init; }

    /// <summary>The peers with its history. A member that was down relies on what they have seen meanwhile.</summary>
    public IEnumerable<MemberReport> Witnesses() => Peers.Select(static s => s.Report).OfType<MemberReport>().Where(peer => Histories.AreSame(Own, peer));
}

/// <summary>What is known of the peer URLs in a member's data, if its flags have others.</summary>
/// <param name="From">The URLs in its data.</param>
/// <param name="IsOccupied">Whether a member of its cluster responds there, or did at an earlier start.</param>
/// <param name="IsAlias">Whether they resolve to the addresses in the flags.</param>
/// <param name="IsConfirmed">Whether a peer knows the member by its new URLs. It may have been down during its update.</param>
internal sealed record Move(IReadOnlyList<string> From, bool IsOccupied, bool IsAlias, bool IsConfirmed);

/// <summary>It runs, and its archive has entries that its cluster lacks.</summary>
/// <param name="Surplus">Those entries.</param>
/// <param name="ServedUntil">When its cluster is last known to have served, in Unix milliseconds; null until its peers were asked.</param>
internal sealed record ArchiveFacts(ArchiveSurplus Surplus, long? ServedUntil) : Facts;

/// <summary>It runs, and after its request a peer has reached another process with its ID at its peer URL.</summary>
internal sealed record SecondProcessFacts(MemberId Peer, MemberId Self) : Facts;

/// <summary>It has withdrawn.</summary>
/// <param name="Verdict">Why.</param>
/// <param name="Own">Its data, up to the end of its log.</param>
/// <param name="Serving">The peers that have a quorum.</param>
internal sealed record WithdrawnFacts(Verdict Verdict, MemberReport Own, IReadOnlyList<MemberReport> Serving) : Facts
{
    /// <summary>Whether the deployment has grown again since the member was removed; null while no peer can tell.</summary>
    public bool? IsRetired { get; init; }
}
