using Etcd.Server.Archive.Writing;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The input of <see cref="LifecycleRules"/>: what a member has learned from its disk, its peers and its archive. Each
/// situation has its own subtype.
/// </summary>
internal abstract record LifecycleFacts;

/// <summary>The member has no data, and runs with --auto-bootstrap.</summary>
/// <param name="Planned">The ID of the cluster that its flags describe; null if it only joins.</param>
/// <param name="IsReadyToFound">Whether it has listened for unlisted members with data, and none has dialed it.</param>
/// <param name="Replies">One reply from each peer.</param>
/// <param name="Announced">The peers whose first start it has recorded. They were empty at the same time as this member.</param>
/// <param name="ArchiveObjection">Why the archive allows no new cluster; null if it does.</param>
internal sealed record EmptyMemberFacts(
    ulong? Planned, bool IsReadyToFound, IReadOnlyList<FirstStartReply> Replies,
    IReadOnlyCollection<MemberId> Announced, string? ArchiveObjection) : LifecycleFacts;

/// <summary>The member has no data, and its flags or its cluster have given it an ID.</summary>
/// <param name="Others">The number of the other voters.</param>
/// <param name="Answers">The responses received from those voters.</param>
/// <param name="Begun">How many of the responders have data now, but were empty at the same time as this member.</param>
/// <param name="MayBeNew">Whether a majority without data may found a cluster.</param>
internal sealed record UnusedIdFacts(int Others, IReadOnlyCollection<FirstStartResponse> Answers, int Begun, bool MayBeNew) : LifecycleFacts;

/// <summary>The member has data, but has not opened it yet.</summary>
/// <param name="HistoryVerdict">The verdict against that data; usually null.</param>
/// <param name="HasSpentForce">Whether --force-new-cluster was set at the last start.</param>
internal sealed record UnopenedDataFacts(HistoryVerdict? HistoryVerdict, bool HasSpentForce) : LifecycleFacts
{
    /// <summary>The replies that peers with data have given during a forced start so far.</summary>
    public IReadOnlyList<FirstStartReply> WithData { get; init; } = [];

    /// <summary>What the listed peers have reported to a forced start without --auto-bootstrap.</summary>
    public IReadOnlyList<ProbeResult> Peers { get; init; } = [];

    /// <summary>How many peers were asked.</summary>
    public int Others { get; init; }

    /// <summary>Whether silent peers have had enough time to respond.</summary>
    public bool HasListened { get; init; }
}

/// <summary>The member has opened its data, or is running.</summary>
/// <param name="Own">The member's own report. Until the member runs, it describes the end of the log.</param>
/// <param name="Peers">The other members' reports.</param>
internal sealed record OpenedDataFacts(MemberReport Own, IReadOnlyList<ProbeResult> Peers) : LifecycleFacts
{
    /// <summary>The change of address, if the member starts with other peer URLs than those in its data; otherwise null.</summary>
    public PeerUrlChange? PeerUrlChange { get; init; }

    /// <summary>Whether it has been part of a quorum since its start.</summary>
    public bool HasServed { get; init; }

    public bool HasLeader { get; init; }
}

/// <summary>
/// A difference between the peer URLs in a member's flags and those in its data. The member has either moved or is a copy.
/// </summary>
/// <param name="From">The URLs in its data.</param>
/// <param name="IsOccupied">Whether a member of its cluster responds there, or did at an earlier start.</param>
/// <param name="IsAlias">Whether they resolve to the addresses in the flags.</param>
/// <param name="IsConfirmed">Whether a peer knows the member by its new URLs. It may have been down during its update.</param>
internal sealed record PeerUrlChange(IReadOnlyList<string> From, bool IsOccupied, bool IsAlias, bool IsConfirmed);

/// <summary>The member is running, but does not serve until its leader has compared their data with the archive.</summary>
/// <param name="Finding">What this member has found as the leader; null if it does not lead, or is not done.</param>
/// <param name="Peers">The reports of connected members: of the leader, or of the others if the finding is an objection.</param>
/// <param name="IsOverdue">Whether the leader has taken too long. A slow archive must not keep a cluster down.</param>
internal sealed record ArchiveFacts(ArchiveFinding? Finding, IReadOnlyList<ProbeResult> Peers, bool IsOverdue) : LifecycleFacts;

/// <summary>
/// The member is running, and a peer that it contacted has reached another process with the same ID at the member's peer URL.
/// </summary>
internal sealed record SecondProcessFacts(MemberId Peer, MemberId Self) : LifecycleFacts;

/// <summary>The member has withdrawn or waits: it keeps its data, but does not serve it.</summary>
/// <param name="HistoryVerdict">The reason.</param>
/// <param name="Own">Its data, up to the end of its log.</param>
/// <param name="Peers">The other members' reports.</param>
internal sealed record WithdrawnFacts(HistoryVerdict HistoryVerdict, MemberReport Own, IReadOnlyList<ProbeResult> Peers) : LifecycleFacts
{
    /// <summary>The peers that serve with a quorum.</summary>
    public MemberReport[] Serving =>
        [.. Peers.Select(static s => s.Report).OfType<MemberReport>().Where(static peer => peer is { HasQuorum: true, AwaitsArchive: false })];

    /// <summary>The archive's objection, if the member waits because of that.</summary>
    public ArchiveFinding? Finding { get; init; }

    /// <summary>Whether the archive was read, and no longer has the writes for which the member waits.</summary>
    public bool IsArchiveSettled { get; init; }

    /// <summary>Whether all silent peers have been silent for longer than a restart takes.</summary>
    public bool AreSilentPeersDown { get; init; }

    /// <summary>Whether the deployment has grown again since the member was removed; null while no peer can tell.</summary>
    public bool? IsRetired { get; init; }
}
