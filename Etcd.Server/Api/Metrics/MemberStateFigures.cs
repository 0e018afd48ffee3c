using System.Text.Json;
using Etcd.Server.Lifecycle;

namespace Etcd.Server.Api.Metrics;

/// <summary>The figures that a process has with or without a running member.</summary>
internal static class MemberStateFigures
{
    public const string Unavailable = "etcd_server_unavailable";
    public const string UnavailableHelp = "1 for the cause while this member refuses writes and linearizable reads, 0 otherwise.";

    public static Figure State(MemberState current) => new(
        FigureType.Gauge,
        "etcd_server_state",
        "1 for what this member's process is doing, 0 for the other states.",
        () => Enum.GetValues<MemberState>().Where(static state => state < MemberState.Starting).Select(
            state => new Sample(state == (current < MemberState.Starting ? current : MemberState.Waiting) ? 1 : 0, ("state", LabelOf(state)))));

    /// <summary>The figures of a process whose member is not running.</summary>
    public static IEnumerable<Figure> Idle(MemberState state) => state is MemberState.RolledBack or MemberState.Diverged
        ? [State(state), new(FigureType.Gauge, Unavailable, UnavailableHelp, () => [new(1, ("cause", LabelOf(state)))])]
        : [State(state)];

    private static string LabelOf(MemberState state) => JsonNamingPolicy.SnakeCaseLower.ConvertName(state.ToString());
}
