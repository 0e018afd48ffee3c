using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>The next step in a member's lifecycle.</summary>
internal enum LifecycleStep
{
    /// <summary>Run with the existing data.</summary>
    Resume,
    Found,
    Join,

    /// <summary>Give up the member's ID, move any data aside, and join as a new member.</summary>
    Replace,

    /// <summary>Gather the facts again later.</summary>
    Wait,

    /// <summary>Keep the data, but do not serve it.</summary>
    Withdraw,
}

/// <summary>A result of <see cref="LifecycleRules"/>.</summary>
/// <param name="Step">What to do.</param>
/// <param name="Reason">An explanation for the operator; empty for an ordinary start.</param>
internal sealed record LifecycleDecision(LifecycleStep Step, string Reason = "")
{
    /// <summary>The peers that are waited for, each with the cause.</summary>
    public IReadOnlyList<string> Obstacles { get; init; } = [];

    /// <summary>
    /// The fault in the data of a member that withdraws. Null if only the member's address is at fault, which the next start
    /// evaluates again.
    /// </summary>
    public HistoryFault? Fault { get; init; }

    /// <summary>The peers that have a different history, although this member resumes.</summary>
    public IReadOnlyList<ProbeResult> ConflictingPeers { get; init; } = [];

    /// <summary>Whether a member that resumes obeys --force-new-cluster.</summary>
    public bool Forces { get; init; }
}
