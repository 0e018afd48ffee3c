namespace Etcd.Server.Raft;

/// <summary>How a member's data disagrees with its cluster.</summary>
internal enum HistoryFault
{
    /// <summary>It lacks entries that it has acknowledged.</summary>
    RolledBack,

    /// <summary>It has committed entries that a quorum lacks, or has replaced with others.</summary>
    Diverged,
}

/// <summary>A member has proof that its data does not fit its cluster. It must stop, and keep that data.</summary>
/// <param name="fault">The kind of proof.</param>
/// <param name="evidence">The proof, for the operator.</param>
internal sealed class WrongHistoryException(HistoryFault fault, string evidence) : Exception($"{evidence}. {AdviceFor(fault)}")
{
    public HistoryFault Fault { get; } = fault;

    public string Evidence { get; } = evidence;

    private static string AdviceFor(HistoryFault fault) => fault == HistoryFault.RolledBack
        ? "The data directory was replaced by an older copy, or has lost writes, so this member must not vote again. Remove it from the cluster, "
            + "and add it with an empty data directory. With --auto-bootstrap it does that itself, once the others have a quorum"
        : "The cluster has continued without this member's newest data, for example after most members were restored from older copies. This member "
            + "has taken nothing from them: back it up. To continue with their data, replace this member with an empty one. To continue with its data, "
            + "stop all other members and delete theirs. Then, with --auto-bootstrap, run the server's \"recover --without-archive\"; without it, "
            + "start this member once with --force-new-cluster";
}
