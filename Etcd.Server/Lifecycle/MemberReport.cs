using Etcd.Server.Archive.Reading;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The status that a member reports to its peers and to <c>recover</c>. IDs and positions are plain numbers, as on the wire.
/// </summary>
/// <param name="Condition">The member's lifecycle state.</param>
internal sealed record MemberReport(MemberState Condition)
{
    public const int TermsMax = 4096;

    public ulong Member { get; init; }

    public ulong Cluster { get; init; }

    /// <summary>
    /// Whether the member has just completed a linearizable read. If so, the report does not describe its stored log.
    /// </summary>
    public bool HasQuorum { get; init; }

    /// <summary>Its term. For a recovery, that of the last entry in its log.</summary>
    public ulong Term { get; init; }

    /// <summary>The last entry that it has applied. Before it runs and for a recovery, the last one in its log.</summary>
    public ulong Index { get; init; }

    /// <summary>The writes in its log that <see cref="Revision"/> does not include.</summary>
    public ulong Unapplied { get; init; }

    public long Revision { get; init; }

    /// <summary>The time of its last write, in Unix seconds; zero if unknown.</summary>
    public long LastWrite { get; init; }

    /// <summary>For a recovery: no entry after this index changes keys, users or roles. Null if unknown.</summary>
    public ulong? LastChange { get; init; }

    /// <summary>The lineage of its log in the archive; null if it knows none.</summary>
    public string? Lineage { get; init; }

    public IReadOnlyList<ReportedMember>? Members { get; init; }

    public IReadOnlyList<ulong>? Removed { get; init; }

    /// <summary>The corruption in the member's data, if its state is <see cref="MemberState.Damaged"/>.</summary>
    public string? Damage { get; init; }

    /// <summary>Why its last recovery failed; null if none has.</summary>
    public string? Failure { get; init; }

    /// <summary>Its newest committed terms, as in <see cref="TermsFile.Format"/>.</summary>
    public string? Terms { get; init; }

    /// <summary>The incarnations that it knows, as in <see cref="Peers.PeerHeaders.Incarnations"/>.</summary>
    public string? Incarnations { get; init; }

    /// <summary>Whether its cluster has yet to serve, because its data is being compared with the archive.</summary>
    public bool AwaitsArchive { get; init; }

    /// <inheritdoc cref="StartRecords.Accepted"/>
    public IReadOnlyList<string>? Accepted { get; init; }

    /// <summary>Whether it has withdrawn because the archive has writes that it lacks.</summary>
    public bool IsBehindArchive { get; init; }

    public ulong Epoch() => new Term(Term).Epoch;

    public List<TermSpan> Spans() => TermsFile.Parse(Terms ?? "");

    /// <summary>The upper bound of the member's revision, reached if every unapplied write in its log creates a revision.</summary>
    public long RevisionMax() => Revision + (long)Unapplied;

    /// <summary>
    /// Identifies the exact data that this report describes, for a recovery: the member's incarnation, and the end of its log.
    /// </summary>
    public string DataName() => $"{OwnIncarnation()}:{Term}:{Index}";

    /// <summary>Whether this member's recovery examined the other member's data, which has applied nothing since.</summary>
    public bool HasGivenUp(MemberReport other) => other.OwnIncarnation() is { } name && (Accepted ?? []).Any(accepted =>
        accepted.Split(':') is [var incarnation, _, var index] && incarnation == name
            && ulong.TryParse(index, out ulong last) && other.Index <= last);

    /// <summary>Describes the member's data for an operator who must choose between two histories.</summary>
    public string DescribeData() => $"revision {(Unapplied > 0 ? $"{RevisionMax()} at most" : Revision)}, "
        + (LastWrite > 0 ? $"last write at {ArchivePoint.TimeText(LastWrite)} by its own clock" : "time of the last write unknown");

    public ReportedMember[] Voters() => [.. (Members ?? []).Where(static m => !m.IsLearner)];

    public bool IsSoleVoter() => Voters() is [var only] && only.Id == Member;

    public bool HasMember(ulong id) => Members?.Any(m => m.Id == id) == true;

    public bool HasMemberAt(IEnumerable<string> urls) => Members?.Any(m => UrlComparison.Overlap(m.Urls, urls)) == true;

    public bool HasRemoved(ulong id) => Removed?.Contains(id) == true;

    private string? OwnIncarnation() => Incarnations?.Split(',')[0];
}

/// <summary>A member of the cluster, as a reporting member knows it.</summary>
internal sealed record ReportedMember(ulong Id, string Name, IReadOnlyList<string> Urls, bool IsLearner);
