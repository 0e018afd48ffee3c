using System.Text.Json;

namespace Etcd.Server.Api.Metrics;

/// <summary>What a member's process is doing. The labels of <c>etcd_server_state</c> are these names in snake case.</summary>
internal enum MemberState
{
    /// <summary>It takes part in its cluster, with or without a leader.</summary>
    Running,

    /// <summary>It has no data, and waits to found or join a cluster.</summary>
    Waiting,

    /// <summary>It builds a new cluster from its data or from the archive.</summary>
    Recovering,

    /// <summary>Its ID was removed or replaced.</summary>
    Removed,

    /// <summary>It lacks entries that it has acknowledged.</summary>
    RolledBack,

    /// <summary>It has committed entries that a quorum lacks.</summary>
    Diverged,
}

/// <summary>The figures that a process has with or without a running member.</summary>
internal static class MemberStateFigures
{
    public const string Unavailable = "etcd_server_unavailable";
    public const string UnavailableHelp = "1 for the cause while this member refuses writes and linearizable reads, 0 otherwise.";

    public static Figure State(MemberState current) => new(
        FigureType.Gauge,
        "etcd_server_state",
        "1 for what this member's process is doing, 0 for the other states.",
        () => Enum.GetValues<MemberState>().Select(state => new Sample(state == current ? 1 : 0, ("state", LabelOf(state)))));

    /// <summary>The figures of a process whose member is not running.</summary>
    public static IEnumerable<Figure> Idle(MemberState state) => state is MemberState.RolledBack or MemberState.Diverged
        ? [State(state), new(FigureType.Gauge, Unavailable, UnavailableHelp, () => [new(1, ("cause", LabelOf(state)))])]
        : [State(state)];

    private static string LabelOf(MemberState state) => JsonNamingPolicy.SnakeCaseLower.ConvertName(state.ToString());
}
