using Etcd.Configuration;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>Whether the data is intact, backed up, and accepted by the applications.</summary>
internal static class DataRules
{
    // The leader archives every second, and audits every 20.
    private const double ArchiveLagSecondsMax = 15;
    private const double RestorableAgeSecondsMax = 300;

    private const string CopyFirst = "Copy the data directories first: each side may have writes that the other lacks.";

    public static IEnumerable<Finding> OfIntegrity(ClusterFacts facts)
    {
        foreach (ulong member in facts.Running.SelectMany(static e => e.Last.Alarms).Where(static a => a.Type == "CORRUPT").Select(static a => a.Member).Distinct())
        {
            yield return Finding.Error(
                "corrupt",
                $"The CORRUPT alarm is raised{(member == 0 ? "" : $" for {facts.NameOf(member)}")}, so writes fail.",
                "Copy the data directories first.",
                member == 0 || facts.Members.Count == 1
                    ? "Restore a backup: docs/troubleshooting.md#corruption"
                    : "Replace that member: docs/cluster.md#replace-a-member. But the alarm names whoever differs from the leader. If the finding 'diverged', "
                        + "or 'etcdctl endpoint hashkv --cluster', shows that the leader is the odd one out, replace the leader instead.",
                new Step("Then disarm the alarm:", "etcdctl alarm disarm"));
        }

        // Hashes come first, because they can name a majority.
        if (OfHashes(facts).Concat(OfBounds(facts)).FirstOrDefault() is { } diverged)
            yield return diverged;
    }

    public static IEnumerable<Finding> OfArchive(ClusterFacts facts)
    {
        if (HasArchiveConflict(facts))
        {
            yield return Finding.Error(
                "archive-conflict",
                "The archive has another history, with writes that the cluster lacks. A copy or a second site has written them, or the volumes were rolled back.",
                new Step("The cluster serves and backs up its own data. Compare both sides. ARCHIVE is the members' --archive:", "etcdutl archive list ARCHIVE -w table"),
                new Step("Stop the side that you give up, and name the other:", "etcdutl archive keep ARCHIVE --timeline TIMELINE"),
                "Until then, the members wait after all of them have restarted: docs/recover.md#the-archive-has-other-writes");
        }

        string[] without = [.. facts.Running.Where(static e => e.HasArchive == false).Select(facts.NameOf)];
        if (without.Length > 0 && facts.Running.Any(static e => e.HasArchive == true))
        {
            yield return Finding.Warning(
                "archive-not-everywhere",
                $"Backups stop while a member without --archive leads: {string.Join(", ", without)}.",
                "Restart those members with the same --archive as the others, one at a time.");
        }

        // A leader without its data directory has its own finding, and the archive is not at fault.
        if (facts.Running.FirstOrDefault(static e => e.Last is { IsLeader: true, HasLostDirectory: false }) is not { Last.Metrics: { } metrics } leader)
            yield break;

        var snapshot = new Step("Save a snapshot meanwhile:", "etcdctl snapshot save backup.db");
        string check = $"The log of {facts.NameOf(leader)} names the cause. For a denied request, see docs/backup.md#s3-permissions";
        if (metrics.Value("etcd_server_archive_lag_seconds") is > ArchiveLagSecondsMax and var lag)
            yield return Finding.Warning("archive-failing", $"The archive lags by {lag:0} s.", check, snapshot);
        else if (metrics.Value("etcd_server_archive_restorable_age_seconds") > RestorableAgeSecondsMax)
            yield return Finding.Warning("archive-failing", "No recent point in the archive is known to be restorable.", check, snapshot);

        if (metrics.Value("etcd_server_archive_delete_failing") > 0)
            yield return Finding.Warning("archive-cannot-delete", "Nothing in the archive expires, because deletes fail.", check, "This clears with the next delete that works, or when the leader restarts.");
    }

    public static IEnumerable<Finding> OfSettings(ClusterFacts facts) =>
        from report in facts.Instances
        where (report.Reason ?? report.Problem) is not null
        group report by (report.Service, IsRejected: report.Reason is not null) into service
        let count = service.DistinctBy(static r => r.Instance).Count()
        let instances = $"{count} instance{(count == 1 ? "" : "s")} of {service.Key.Service}"
        let folders = FoldersOf(service)
        let fix = new Step("Find the change, and correct it or undo it with 'etcdctl config revert':", [.. folders.Select(static f => $"etcdctl config history {ShellQuoting.Of(f)}")])
        select (service.Key.IsRejected
            ? Finding.Warning("settings-rejected", $"{instances} rejected revision {service.Max(static r => r.RejectedRevision)} of the settings. Later changes are not applied either.", fix)
            : Finding.Error("settings-failing", $"The options of {instances} fail with the current settings.", fix))
            with
        { Quote = service.First().Reason ?? service.First().Problem };

    private static IEnumerable<Finding> OfHashes(ClusterFacts facts)
    {
        foreach (IGrouping<(long, long), EndpointFacts> comparable in facts.Running.Where(static e => e.Hash is not null)
            .GroupBy(static e => (e.Hash!.HashRevision, e.Hash.CompactRevision)))
        {
            string[][] sides = [.. comparable.GroupBy(static e => e.Hash!.Hash, facts.NameOf).Select(static g => g.ToArray()).OrderByDescending(static g => g.Length)];
            if (sides.Length == 1)
                continue;

            yield return Finding.Error(
                "diverged",
                $"The members have different data at revision {comparable.Key.Item1}: {string.Join(" against ", sides.Select(static side => string.Join(", ", side)))}.",
                CopyFirst,
                2 * sides[0].Length > facts.Voters
                    ? $"Then replace {string.Join(", ", sides.Skip(1).SelectMany(static side => side))}: docs/cluster.md#replace-a-member"
                    : comparable.Count() < facts.Voters ? "Not all voters were compared. Start the others, and diagnose again before you replace any."
                    : "No side has a majority, so choose which data to keep: docs/recover.md#two-histories");
        }
    }

    /// <summary>
    /// A linearizable read sees all that an earlier one saw. So in one history neither bound ever falls, however busy the cluster is. Status
    /// cannot tell that, because it does not read the revision and the applied index together.
    /// </summary>
    private static IEnumerable<Finding> OfBounds(ClusterFacts facts) =>
        from pair in facts.Bounds.Zip(facts.Bounds.Skip(1))
        let one = pair.First
        let next = pair.Second
        let difference = next.Revision < one.Revision ? $"is at revision {one.Revision}, but {facts.NameOf(next.Member)} at {next.Revision}"
            : next.Compacted < one.Compacted ? $"is compacted to revision {one.Compacted}, but {facts.NameOf(next.Member)} to {next.Compacted}"
            : null
        where difference is not null
        select Finding.Error(
            "diverged",
            $"After the same log entries, {facts.NameOf(one.Member)} {difference}. They may have been restored from different snapshots.",
            CopyFirst,
            "Then stop all members, and restore all of them from the same snapshot: docs/backup.md#snapshots",
            "Or, to keep the writes since, choose one member's data: docs/recover.md#two-histories");

    private static bool HasArchiveConflict(ClusterFacts facts) =>
        facts.Running.SelectMany(static e => e.Last.Metrics?["etcd_server_origin_timestamp_seconds"] ?? []).Any(static s => s["origin"] == "archive_conflict");

    private static IEnumerable<string> FoldersOf(IEnumerable<EtcdInstanceReport> reports) =>
        reports.SelectMany(static r => r.Layers).Select(static layer => layer[..(layer.LastIndexOf('/') + 1)]).Where(static f => f.Length > 0).Distinct();
}
