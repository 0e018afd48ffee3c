using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>
/// Rules for processes that do not participate in the cluster, or run with a diverged history. Advice that loses data comes only
/// after both sides are described.
/// </summary>
internal static class HistoryRules
{
    private const string Choose = "docs/recover.md#two-histories";

    public static IEnumerable<Finding> Of(ClusterFacts facts) =>
        facts.Endpoints.Where(static e => e.Last.IdleState is not null).Select(e => Idle(facts, e)).Concat(Conflict(facts));

    private static Finding Idle(ClusterFacts facts, EndpointFacts endpoint)
    {
        (string name, string state) = (facts.NameOf(endpoint), endpoint.Last.IdleState!);
        Step[] steps = !facts.HasLeader ? [Side(name, endpoint.Last), .. Recovery()] :
        [
            Side(name, endpoint.Last),
            ServingSide(facts),
            $"To keep the serving members' data, and lose the writes that only {name} has, stop it, delete its volume, and start it.",
            $"To keep its data instead: {Choose}",
        ];
        return state switch
        {
            "removed" => Finding.Warning(
                "member-removed",
                $"{name} has the data of a member that was removed.",
                facts.HasLeader ? ["If you have removed it on purpose, stop it for good. Otherwise choose one side.", .. steps] : steps),
            "rolled_back" or "diverged" =>
                Finding.Error("wrong-history", $"{name} does not serve, because its history differs from the cluster's ({state}).", steps),
            _ => Finding.Warning(
                "member-waiting",
                $"{name} has not founded or joined a cluster yet ({state}).",
                ["Its log says what it waits for.", .. facts.HasLeader || state == "recovering" ? [] : Recovery()]),
        };
    }

    private static IEnumerable<Finding> Conflict(ClusterFacts facts)
    {
        EndpointFacts[] outsiders = [.. facts.Outsiders];
        EndpointFacts[] witnesses = [.. facts.Running.Where(static e => e.Last.HasConflictingPeer)];
        if (outsiders.Length + witnesses.Length == 0)
            yield break;

        Step[] sides = outsiders.Length > 0
            ? [.. outsiders.Select(e => Side(facts.NameOf(e), e.Last)), ServingSide(facts)]
            : [.. witnesses.Select(e => Side(facts.NameOf(e), e.Last)), "Their logs name the other side, and show its data."];
        yield return Finding.Error(
            "history-conflict",
            outsiders.Length > 0
                ? $"The cluster serves without {string.Join(", ", outsiders.Select(facts.NameOf))}, where another history or a removed member runs."
                : "Members with different histories run in this deployment, and refuse each other.",
            [.. sides, "If you are restoring a snapshot on each host, continue.", $"Otherwise delete no volume until you have chosen one side: {Choose}"]);
    }

    // An idle member lists no others, so the cluster may well serve at endpoints that were not given.
    private static Step[] Recovery() =>
    [
        "No member that responds serves, so keep all volumes. Start the other members, and diagnose again with all endpoints.",
        new("If a cluster with --auto-bootstrap has served before and still does not, run this at a member. It only shows what each choice may lose:",
            "etcd recover"),
    ];

    private static Step ServingSide(ClusterFacts facts) =>
        Side("The serving cluster", facts.Running.Select(static e => e.Last).Where(static o => o.HasLeader).MaxBy(static o => o.Revision));

    // The time of a side's last write is not shown: a clock that was once ahead would make a stale side look newer.
    private static Step Side(string name, Observation? seen) => seen is { Revision: > 0 } ? $"{name} has revision {seen.Revision}." : $"{name} does not report its revision.";
}
