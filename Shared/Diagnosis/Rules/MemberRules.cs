using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Diagnosis.Survey;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>Endpoints, quorum, and members that do not take part.</summary>
internal static class MemberRules
{
    public static IEnumerable<Finding> OfEndpoints(ClusterFacts facts)
    {
        foreach (EndpointFacts endpoint in facts.Endpoints.Where(e => !e.Last.Responds && (e.IsGiven || facts.LacksPeerReports)))
        {
            // Then it is reported as a member.
            if (facts.Running.Any() && facts.Members.Any(m => facts.Find(m) == endpoint && !facts.IsUp(m)))
                continue;

            yield return new(
                "endpoint-unreachable",
                IsError: !facts.Endpoints.Any(static e => e.Last.Responds),
                $"{endpoint.Last.Endpoint} does not respond: {endpoint.Last.Failure?.Message}",
                ["Start the member, or correct --endpoints and the TLS flags (--cacert, --cert, --key)."]);
        }

        // Without a leader, or at a learner, a failed sign-in is expected.
        foreach (Observation mute in facts.Endpoints.Select(static e => e.Last)
            .Where(static o => o is { IsRunning: true, Failure: not null, IsDenied: false, HasLeader: true, IsLearner: false, Stall: null }))
        {
            yield return Finding.Error(
                "calls-failing",
                $"{mute.Endpoint} serves metrics, but no calls: {mute.Failure!.Message}",
                "If that is a port of --listen-metrics-urls, use the client port. Otherwise check its log and its disk, and the disks of a majority.");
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
                .Select(static cluster => $"{Observation.Hex(cluster.Key)} at {string.Join(", ", cluster)}")
                .Concat(facts.DuplicateIds.Select(static twins => $"separate processes are member {Observation.Hex(twins.Key)} at {string.Join(", ", twins.Select(static o => o.Endpoint))}"));
            yield return Finding.Error(
                "different-clusters",
                $"The endpoints belong to different clusters: {string.Join("; ", clusters)}.",
                "Give each client the endpoints of one cluster only, and diagnose each cluster alone.",
                "If a member founded its own cluster by mistake, replace it: docs/cluster.md#replace-a-member");
        }
    }

    public static IEnumerable<Finding> OfQuorum(ClusterFacts facts)
    {
        if (facts.Running.Any() && !facts.HasLeader)
        {
            string[] missing = [.. facts.Missing.Select(facts.NameOf)];
            yield return Finding.Error(
                "no-quorum",
                "No member that responds has a leader, so writes and linearizable reads fail." + (missing.Length == 0 ? "" : $" Not connected: {string.Join(", ", missing)}."),
                "Start or reconnect members until a majority runs. Delete no volume.",
                "If a majority is lost for good, recover the cluster: docs/recover.md#the-quorum-is-lost");
        }
        else if (facts.HasLeader && facts.Voters > 1 && facts.FailureTolerance() is <= 0 and var tolerance)
        {
            int healthy = tolerance + (facts.Voters / 2) + 1;
            yield return Finding.Error(
                "no-failure-tolerance",
                $"{healthy} of {facts.Voters} voters are healthy. {(tolerance < 0 ? "That is no majority" : "One more failure stops the cluster")}.",
                healthy == facts.Voters ? "Add a third voter: docs/cluster.md#add-a-member" : "Do not restart or upgrade a healthy member. Fix or remove the others first.");
        }
    }

    public static IEnumerable<Finding> OfMembers(ClusterFacts facts) =>
    [
        .. facts.HasLeader ? Down(facts) : [],
        .. Learners(facts).Select(id => Finding.Warning(
            "learner",
            $"{facts.NameOf(id)} is a learner, which does not count toward the quorum.",
            new Step("Promote it, at a voter's endpoint:", $"etcdctl member promote {Observation.Hex(id)}"))),
        .. facts.Running.Select(e => OfRunning(facts, e)).OfType<Finding>(),
        .. facts.BrokenLinks.Select(link => Finding.Warning(
            "members-disconnected",
            $"{facts.NameOf(link.One)} and {facts.NameOf(link.Other)} are not connected. If the leader fails, they may be unable to elect another.",
            "Check the network and the peer certificates between them. They log the cause as 'peer became inactive'.")),
    ];

    private static IEnumerable<ulong> Learners(ClusterFacts facts) => facts.Members.Count > 0
        ? facts.Members.Where(m => m.IsLearner && facts.IsUp(m)).Select(static m => m.ID)
        : facts.Running.Where(static e => e.Last is { IsLearner: true, HasLeader: true }).Select(static e => e.Last.Id);

    private static IEnumerable<Finding> Down(ClusterFacts facts)
    {
        // After a restore, the list has no client URLs for a member that still runs with its old data. So it may be one of these processes.
        bool hasOtherHistory = facts.Outsiders.Any() || facts.Endpoints.Any(static e => e.Last.IdleState is "diverged" or "rolled_back");
        bool MayRun(Member member) => hasOtherHistory && member is { Name.Length: > 0, ClientURLs.Count: 0 };
        Member[] down = facts.Members.Count > 0
            ? [.. facts.Members.Where(m => facts.Find(m) is not { Last.Responds: true } && !facts.IsUp(m) && !MayRun(m))]
            : [.. facts.Missing.Select(id => new Member { ID = id, Name = facts.NameOf(id) })];
        Member[] others = [.. facts.Members.Except(down)];

        // A shrink goes by names, and keeps only voters.
        Step[] shrink = down.Length > 1 && others.Length > 0 && others.All(m => !m.IsLearner && m.Name.Length > 0 && !m.Name.Contains(',') && facts.Members.Count(o => o.Name == m.Name) == 1)
            ? [new(
                $"If all {down.Length} members that are down are gone for good, as after scaling down, remove them together:",
                $"etcdctl member shrink --keep {ShellQuoting.Of(string.Join(',', others.Select(static m => m.Name).Order(StringComparer.Ordinal)))}")]
            : [];
        return from member in down
               let why = member.Name.Length == 0 ? $"was added at {string.Join(',', member.PeerURLs)}, but has never started" : "is down or cut off"
               let remove = new Step($"If {(shrink.Length > 0 ? "only this one" : "it")} is gone for good, remove it:", $"etcdctl member remove {Observation.Hex(member.ID)}")
               select new Finding("member-down", !member.IsLearner, $"{facts.NameOf(member.ID)} {why}.", ["Start it, or check its network.", .. shrink, remove]);
    }

    private static Finding OfLostDirectory(ClusterFacts facts, Observation member, string name)
    {
        Step[] rescue = facts.Running.Any(static e => e.Last is { IsLeader: true, Stall: null })
            ? ["Otherwise stop it, delete what is left of its data, and replace it: docs/cluster.md#replace-a-member"]
            : [
                new(
                    $"Otherwise keep it running: it may have the last copy of the data. Save that, with {member.Endpoint} as the only endpoint:",
                    "etcdctl snapshot save rescued.db"),
                "Then restore that snapshot, unless other members still have their data: docs/troubleshooting.md#a-deleted-data-directory",
            ];
        return Finding.Error(
            "data-directory-lost",
            $"The data directory of {name} was deleted, moved or replaced while it ran, so it refuses calls. Its log names the missing file.",
            ["If the directory was moved, move it back. The member then serves again by itself.", .. rescue]);
    }

    private static Finding? OfRunning(ClusterFacts facts, EndpointFacts endpoint)
    {
        (Observation member, string name) = (endpoint.Last, facts.NameOf(endpoint));
        const string Network = "Check its network and its peer certificate. The other members log the cause as 'peer became inactive'.";
        const string Disk = "Check its disk and its link to the leader. It recovers by itself.";
        return member.HasLostDirectory ? OfLostDirectory(facts, member, name)
            : member.Stall is { } cause ? Finding.Error("member-stalled", $"{name} makes no progress ({cause}), and refuses calls.", Disk)
            : !member.HasLeader
                ? (facts.HasLeader && !member.HasConflictingPeer ? Finding.Error("member-cut-off", $"{name} has no leader, but other members have one.", Network) : null)
            : facts.Lags(member) ? Finding.Warning("member-lagging", $"{name} lags by {facts.Committed - member.Applied} log entries or more.", Disk)
            : endpoint.CommitFailure is { } failure ? Finding.Error(
                "writes-failing", $"{name} has a leader, but commits nothing: {failure}", "Check the disks of a majority, and the network from this member to the leader.")
            : null;
    }
}
