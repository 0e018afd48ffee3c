using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>What a member does next.</summary>
internal enum NextStep
{
    /// <summary>Run with the data that it has.</summary>
    Resume,
    Found,
    Join,

    /// <summary>Give up its ID, set its data aside if it has any, and join as a new member.</summary>
    Replace,

    /// <summary>Make a cluster from the archive.</summary>
    Restore,

    /// <summary>Ask again.</summary>
    Wait,

    /// <summary>Keep its data, and serve nobody.</summary>
    Withdraw,
}

/// <summary>A result of <see cref="LifecycleRules"/>.</summary>
/// <param name="Step">What to do.</param>
/// <param name="Reason">What the operator must know of it; empty for an ordinary start.</param>
internal sealed record Decision(NextStep Step, string Reason = "")
{
    /// <summary>The peers that are waited for, each with the cause.</summary>
    public IReadOnlyList<string> Obstacles { get; init; } = [];

    /// <summary>What is wrong with the data of a member that withdraws. Null if only its place is wrong, which the next start judges again.</summary>
    public HistoryFault? Fault { get; init; }

    /// <summary>The peers with another history beside which a member resumes.</summary>
    public IReadOnlyList<Sighting> Rivals { get; init; } = [];

    /// <summary>Whether a member that resumes obeys --force-new-cluster.</summary>
    public bool Forces { get; init; }
}
