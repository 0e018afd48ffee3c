using Etcd.Server.Lifecycle.Bootstrap;

namespace Etcd.Server.Lifecycle;

/// <summary>What a member tells its peers and <c>recover</c> of itself. IDs and positions are plain numbers, as they are sent.</summary>
/// <param name="Condition">What it is doing.</param>
internal sealed record MemberReport(MemberState Condition)
{
    public ulong Member { get; init; }

    public ulong Cluster { get; init; }

    /// <summary>Whether it has just completed a linearizable read. Its log is not described then.</summary>
    public bool HasQuorum { get; init; }

    /// <summary>Its term. For a recovery, that of the last entry in its log.</summary>
    public ulong Term { get; init; }

    /// <summary>The last entry that it has applied. Before it runs and for a recovery, the last one in its log.</summary>
    public ulong Index { get; init; }

    /// <summary>The entries in its log that <see cref="Revision"/> does not include.</summary>
    public ulong Unapplied { get; init; }

    public long Revision { get; init; }

    /// <summary>The lineage of its log in the archive; null if it knows none.</summary>
    public string? Lineage { get; init; }

    public IReadOnlyList<ReportedMember>? Members { get; init; }

    public IReadOnlyList<ulong>? Removed { get; init; }

    /// <summary>What is wrong with its data, if <see cref="MemberState.Damaged"/>.</summary>
    public string? Damage { get; init; }

    /// <summary>Why its last recovery failed; null if none has.</summary>
    public string? Failure { get; init; }

    /// <summary>Its newest committed terms, as in <see cref="History.TermsFile.Format"/>.</summary>
    public string? Terms { get; init; }

    /// <summary>Whether it has withdrawn because the archive has writes that it lacks.</summary>
    public bool IsBehindArchive { get; init; }

    public ReportedMember[] Voters() => [.. (Members ?? []).Where(static m => !m.IsLearner)];

    public bool HasMember(ulong id) => Members?.Any(m => m.Id == id) == true;

    public bool HasMemberAt(IEnumerable<string> urls) => Members?.Any(m => UrlComparison.Overlap(m.Urls, urls)) == true;

    public bool HasRemoved(ulong id) => Removed?.Contains(id) == true;
}

/// <summary>A member of the cluster, as a reporting member knows it.</summary>
internal sealed record ReportedMember(ulong Id, string Name, IReadOnlyList<string> Urls, bool IsLearner);
