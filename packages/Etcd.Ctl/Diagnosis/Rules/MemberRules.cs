using Etcd.Ctl.Diagnosis.Survey;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>Endpoints, quorum, and members that do not take part.</summary>
internal static class MemberRules
{
    public static IEnumerable<Finding> OfEndpoints(ClusterFacts facts)
    {
        foreach (EndpointFacts endpoint in facts.Endpoints.Where(static e => e is { IsGiven: true, Last.Responds: false }))
        {
            if (facts.Members.Any(m => facts.Find(m) == endpoint && !facts.IsUp(m)))
                continue;

            yield return new(
                "endpoint-unreachable",
                IsError: !facts.Endpoints.Any(static e => e.Last.Responds),
                $"{endpoint.Last.Endpoint} does not respond: {endpoint.Last.Silence}",
                ["Start the member, or correct --endpoints and the TLS flags (--cacert, --cert, --key)."]);
        }

        if (facts.Endpoints.FirstOrDefault(static e => e.Last.IsDenied) is { } denied)
        {
            yield return Finding.Warning(
                "access-denied", $"Only metrics could be read: {denied.Last.Failure!.Message}", "Run this again with root's password: --user root.");
        }

        if (facts.HasSeveralClusters)
        {
            IEnumerable<string> clusters = facts.Endpoints.Select(static e => e.Last).Where(static o => o.Status is not null)
                .GroupBy(static o => o.Status!.Header.ClusterId, static o => o.Endpoint)
                .Select(static cluster => $"{Observation.Hex(cluster.Key)} at {string.Join(", ", cluster)}");
            yield return Finding.Error(
                "different-clusters",
                $"The endpoints belong to different clusters: {string.Join("; ", clusters)}.",
                "Give each client the endpoints of one cluster only, and diagnose each cluster alone.",
                "If a member founded its own cluster by mistake, replace it: docs/members.md#replace-a-member");
        }
    }

    public static IEnumerable<Finding> OfQuorum(ClusterFacts facts)
    {
        Member[] voters = [.. facts.Members.Where(static m => !m.IsLearner)];
        if (facts.Running.Any() && !facts.HasLeader)
        {
            string[] missing = [.. MissingIn(facts).Select(facts.NameOf)];
            yield return Finding.Error(
                "no-quorum",
                "No member that responds has a leader, so writes and linearizable reads fail." + (missing.Length == 0 ? "" : $" Not connected: {string.Join(", ", missing)}."),
                "Start or reconnect members until a majority runs. Delete no volume.",
                "If a majority is lost for good, recover the cluster: docs/members.md#recover-from-quorum-loss");
        }
        else if (facts.HasLeader && voters.Length > 1 && facts.FailureTolerance() <= 0)
        {
            yield return Finding.Error(
                "no-failure-tolerance",
                $"{voters.Count(facts.IsUp)} of {voters.Length} voters are healthy. One more failure stops the cluster.",
                voters.All(facts.IsUp) ? "Add a third voter: docs/members.md" : "Do not restart or upgrade a healthy member. Fix or remove the others first.");
        }
    }

    public static IEnumerable<Finding> OfMembers(ClusterFacts facts) =>
    [
        .. facts.Endpoints.Where(static e => e.Last.IdleState is not null).Select(e => Idle(facts.NameOf(e), e.Last.IdleState!)),
        .. facts.Members.Select(m => facts.HasLeader ? OfListed(facts, m) : null).OfType<Finding>(),
        .. facts.Running.Select(e => OfRunning(facts, e)).OfType<Finding>(),
        .. BrokenLinks(facts),
    ];

    // Without credentials there is no member list, but this server's metrics name all members.
    private static IEnumerable<ulong> MissingIn(ClusterFacts facts) => facts.Members.Select(static m => m.ID)
        .Concat(facts.Running.SelectMany(static e => e.Last.Metrics?["etcd_cluster_member_connected"] ?? []).Select(static s => Observation.IdOf(s["member_id"])))
        .Except(facts.Running.SelectMany(static e => e.Last.Connected.Append(e.Last.Id)));

    private static Finding Idle(string name, string state) => state switch
    {
        "removed" => Finding.Warning(
            "member-removed", $"{name} has the data of a member that was removed.", "To make it a member again, stop it, delete its volume, and start it. Otherwise stop it for good."),
        "rolled_back" or "diverged" => Finding.Error(
            "wrong-history",
            $"{name} does not serve, because its history differs from the cluster's ({state}).",
            "Keep its volume, which may have the newest data. Its log says what to do: docs/volumes.md"),
        _ => Finding.Warning(
            "member-waiting", $"{name} has not founded or joined a cluster yet ({state}).", "Start the other members. If they run, its log says what it waits for."),
    };

    private static Finding? OfListed(ClusterFacts facts, Member member)
    {
        (string name, string id) = (facts.NameOf(member.ID), Observation.Hex(member.ID));
        var remove = new Step("If it is gone for good, remove it:", $"etcdctl member remove {id}");
        if (facts.Find(member) is not { Last.Responds: true } && !facts.IsUp(member))
        {
            string why = member.Name.Length == 0 ? $"was added at {string.Join(',', member.PeerURLs)}, but has never started" : "is down or cut off";
            return new("member-down", !member.IsLearner, $"{name} {why}.", ["Start it, or check its network.", remove]);
        }

        return member.IsLearner && facts.IsUp(member)
            ? Finding.Warning("learner", $"{name} is a learner, which does not count toward the quorum.", new Step("Promote it:", $"etcdctl member promote {id}"))
            : null;
    }

    private static Finding? OfRunning(ClusterFacts facts, EndpointFacts endpoint)
    {
        (Observation member, string name) = (endpoint.Last, facts.NameOf(endpoint));
        const string Network = "Check its network and its peer certificate. The other members log the cause as 'peer became inactive'.";
        const string Disk = "Check its disk and its link to the leader. It recovers by itself.";
        return member.Stall is { } cause ? Finding.Error("member-stalled", $"{name} makes no progress ({cause}), and refuses calls.", Disk)
            : !member.HasLeader ? (facts.HasLeader ? Finding.Error("member-cut-off", $"{name} has no leader, but other members have one.", Network) : null)
            : facts.Lags(member) ? Finding.Warning("member-lagging", $"{name} lags by {facts.Committed - member.Applied} log entries or more.", Disk)
            : endpoint.CommitFailure is { } failure ? Finding.Error(
                "writes-failing", $"{name} has a leader, but commits nothing: {failure}", "Check the disks of a majority, and the network from this member to the leader.")
            : null;
    }

    private static IEnumerable<Finding> BrokenLinks(ClusterFacts facts)
    {
        EndpointFacts[] members = [.. facts.Running.Where(static e => e.Last is { HasLeader: true, Metrics: not null })];
        return from one in members
               from other in members
               where one.Last.Id < other.Last.Id && (Misses(one, other) || Misses(other, one))
               select Finding.Warning(
                   "members-disconnected",
                   $"{facts.NameOf(one)} and {facts.NameOf(other)} are not connected. If the leader fails, they may be unable to elect another.",
                   "Check the network and the peer certificates between them. They log the cause as 'peer became inactive'.");

        static bool Misses(EndpointFacts one, EndpointFacts other) =>
            one.First.Metrics is not null && !one.First.Connected.Concat(one.Last.Connected).Contains(other.Last.Id);
    }
}
