namespace Etcd.Server.Raft;

/// <summary>How a member's data disagrees with its cluster.</summary>
internal enum HistoryFault
{
    /// <summary>It lacks entries that it has acknowledged.</summary>
    RolledBack,

    /// <summary>It has committed entries that a quorum lacks, or has replaced with others.</summary>
    Diverged,

    /// <summary>The cluster has continued without it.</summary>
    Removed,

    /// <summary>The archive has committed entries that it lacks, and that no leader of its history has.</summary>
    BehindArchive,

    /// <summary>A peer at its deployment's addresses serves another history, or holds a recovery of this one.</summary>
    Rival,
}

/// <summary>
/// Thrown when a member has proof that its data conflicts with its cluster's history. The member must stop, and keep that
/// data.
/// </summary>
/// <param name="fault">The kind of conflict.</param>
/// <param name="evidence">A description for the operator.</param>
internal sealed class WrongHistoryException(HistoryFault fault, string evidence) : Exception(evidence)
{
    public HistoryFault Fault { get; } = fault;
}
