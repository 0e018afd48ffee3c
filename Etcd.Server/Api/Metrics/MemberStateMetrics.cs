using System.Text.Json;
using Etcd.Server.Lifecycle;

namespace Etcd.Server.Api.Metrics;

/// <summary>The metrics that a process exports whether or not its member is running.</summary>
internal static class MemberStateMetrics
{
    public const string Unavailable = "etcd_server_unavailable";
    public const string UnavailableHelp = "1 for the cause while this member refuses writes and linearizable reads, 0 otherwise.";

    public static Metric State(MemberState current) => new(
        MetricKind.Gauge,
        "etcd_server_state",
        "1 for what this member's process is doing, 0 for the other states.",
        () => Enum.GetValues<MemberState>().Where(static state => state < MemberState.Starting).Select(
            state => new Sample(state == (current < MemberState.Starting ? current : MemberState.Waiting) ? 1 : 0, ("state", LabelOf(state)))));

    public static Metric LastWrite(Func<long> second) => new(
        MetricKind.Gauge, "etcd_server_last_write_timestamp_seconds", "When the newest revision was written, in Unix time; 0 if unknown.",
        () => [new(second())]);

    /// <summary>The metrics of a process whose member is not running.</summary>
    /// <param name="state">The member's state.</param>
    /// <param name="withdrawn">The revision and last write of the member's data, if it has withdrawn.</param>
    public static IEnumerable<Metric> Idle(MemberState state, (long Revision, long LastWrite)? withdrawn)
    {
        yield return State(state);
        if (state is MemberState.RolledBack or MemberState.Diverged)
            yield return new(MetricKind.Gauge, Unavailable, UnavailableHelp, () => [new(1, ("cause", LabelOf(state)))]);

        if (withdrawn is not var (revision, lastWrite))
            yield break;

        yield return new(MetricKind.Gauge, "etcd_debugging_mvcc_current_revision", "The current revision of store.", () => [new(revision)]);
        yield return LastWrite(() => lastWrite);
    }

    private static string LabelOf(MemberState state) => JsonNamingPolicy.SnakeCaseLower.ConvertName(state.ToString());
}
