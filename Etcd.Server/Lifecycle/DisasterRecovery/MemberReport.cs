namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>What a member's process is doing. The names are sent to peers.</summary>
internal enum MemberCondition
{
    /// <summary>It is opening its data, and cannot tell yet.</summary>
    Starting,
    Empty,

    /// <summary>It takes part in its cluster, with or without a quorum.</summary>
    Running,

    /// <summary>It has withdrawn, and joins again by itself once the others have a quorum.</summary>
    RolledBack,

    /// <summary>It has withdrawn, and stays idle.</summary>
    Diverged,
    Removed,

    /// <summary>Its data is damaged, so no cluster is made from it.</summary>
    Damaged,
    Recovering,
}

/// <summary>A member's response to <see cref="RecoverCommand"/>. IDs and positions are plain numbers, as they are sent.</summary>
/// <param name="Condition">What it is doing.</param>
internal sealed record MemberReport(MemberCondition Condition)
{
    public ulong Member { get; init; }

    public ulong Cluster { get; init; }

    /// <summary>Whether it has just completed a linearizable read. Its log is not described then.</summary>
    public bool HasQuorum { get; init; }

    /// <summary>The term of the last entry in its log.</summary>
    public ulong Term { get; init; }

    /// <summary>The last entry in its log, committed or not.</summary>
    public ulong Index { get; init; }

    /// <summary>The entries in its log that <see cref="Revision"/> does not include.</summary>
    public ulong Unapplied { get; init; }

    public long Revision { get; init; }

    /// <summary>The lineage of its log in the archive; null if it knows none.</summary>
    public string? Lineage { get; init; }

    public IReadOnlyList<ReportedMember>? Members { get; init; }

    public IReadOnlyList<ulong>? Removed { get; init; }

    /// <summary>What is wrong with its data, if <see cref="MemberCondition.Damaged"/>.</summary>
    public string? Damage { get; init; }

    /// <summary>Why its last recovery failed; null if none has.</summary>
    public string? Failure { get; init; }
}

/// <summary>A member of the cluster, as a reporting member knows it.</summary>
internal sealed record ReportedMember(ulong Id, string Name, IReadOnlyList<string> Urls, bool IsLearner);
