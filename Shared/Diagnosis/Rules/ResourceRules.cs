using System.Globalization;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Diagnosis.Rules;

/// <summary>Space, memory and disks. The thresholds are those of the alerts, where one moment's view allows it.</summary>
internal static class ResourceRules
{
    private const double NearlyFull = 0.8;
    private const long DiskBytesMin = 256 * 1024 * 1024;
    private const double SnapshotRoom = 2.1;
    private const long RevisionsMax = 10_000;

    // A bucket's bound. The median is used, because a survey sees too few syncs for the recommended p99 of 10 ms.
    private const double SyncSecondsMax = 0.032;
    private const int SyncsMin = 2;

    private const string RaiseMemory = "Or raise the memory limit of all members, one at a time: docs/sizing.md";

    public static IEnumerable<Finding> OfSpace(ClusterFacts facts)
    {
        long revision = facts.Running.Select(static e => e.Last.Revision).DefaultIfEmpty().Max();
        const string Defragment = "etcdctl defrag --cluster";
        Step compact = facts.Running.Any(e => e.Last.Metrics?.Value("etcd_debugging_mvcc_compact_revision") >= revision)
            ? new("Reclaim the space of the compacted history:", Defragment)
            : new("Discard the history, and reclaim its space:", $"etcdctl compact --physical {revision}", Defragment);
        var top = new Step("If current keys fill it, find the largest prefixes, delete keys, and diagnose again:", "etcdctl top --once");
        const string RaiseQuota = "Or restart the members with a larger --quota-backend-bytes, one at a time.";
        if (facts.Running.SelectMany(static e => e.Last.Alarms).Any(static a => a.Type == "NOSPACE"))
        {
            yield return Finding.Error(
                "no-space", "The NOSPACE alarm is raised, so puts fail. Reads and deletes work.", compact, top, new Step("Then disarm the alarm:", "etcdctl alarm disarm"));
        }
        else if (facts.Running.Any(static e => e.Last.Metrics?.Value("etcd_server_quota_reserve_in_use") > 0))
        {
            string writer = facts.Callers.MaxBy(static c => c.WrittenBytes) is { WrittenBytes: > 0 } most ? $" Lately, {CallerText.NameOf(most)} has written most." : "";
            yield return Finding.Error(
                "reserve-in-use",
                $"The store or its index has reached the reserve. Locks and leases work, but other puts fail until there is room.{writer}",
                compact,
                top,
                "To keep one user from filling it again, set --user-limits: docs/sizing.md#limits-per-user");
        }

        if (Fullest(facts, static o => (o.StoreBytes, o.QuotaBytes)) is { } store)
            yield return Finding.Warning("quota-nearly-full", $"The store of {store}.", compact, top, RaiseQuota);

        if (Fullest(facts, static o => (o.Metrics?.Value("etcd_server_memory_index_bytes"), o.Metrics?.Value("etcd_server_memory_index_limit_bytes"))) is { } index)
        {
            const string Tombstones = "A compaction keeps the keys that its own revision deleted. So keep one key, delete it last by itself, and diagnose again.";
            yield return Finding.Warning("memory-nearly-full", $"The key index of {index}. At 100%, NOSPACE is raised.", compact, top, Tombstones, RaiseMemory);
        }

        if (Fullest(facts, static o => (o.Metrics?.Value("etcd_server_memory_metadata_bytes"), o.Metrics?.Value("etcd_server_memory_metadata_limit_bytes"))) is { } users)
        {
            yield return Finding.Warning(
                "metadata-nearly-full", $"The list of users and roles of {users}.", new Step("Delete unused ones:", "etcdctl user list", "etcdctl role list"), RaiseMemory);
        }

        if (facts.Running.Where(static e => e.Last.HasLeader).Select(e => UncompactedIn(e.Last.Metrics, facts.Time)).DefaultIfEmpty().Min() is > RevisionsMax and var kept)
        {
            yield return Finding.Warning(
                "no-compaction",
                $"The store keeps {kept} revisions, and no compaction is known in the last day. It grows until it is full.",
                "Restart the members with --auto-compaction-retention 1, one at a time. That keeps one hour.",
                compact);
        }
    }

    public static IEnumerable<Finding> OfMembers(ClusterFacts facts)
    {
        foreach (EndpointFacts endpoint in facts.Running)
        {
            if (endpoint is not { First.Metrics: { } first, Last.Metrics: { } last } || endpoint.First.Id != endpoint.Last.Id)
                continue;

            string name = facts.NameOf(endpoint);
            if (last["etcd_disk_free_bytes"].FirstOrDefault(s => s.Value < Math.Max(DiskBytesMin, s["directory"] == "data" ? SnapshotRoom * endpoint.Last.StoreBytes : 0)) is { } free)
            {
                yield return Finding.Warning(
                    "disk-nearly-full",
                    $"{name} has {Size(free.Value)} free for its {free["directory"]} directory. The WAL needs 256 MiB, and a snapshot 2.1 times the store.",
                    "Enlarge the volume, or delete other files on it. Never delete files in the directory 'member'.");
            }

            if (SlowMedianSync(first, last) is { } seconds)
            {
                yield return Finding.Warning(
                    "slow-disk",
                    $"Most WAL syncs of {name} take over {seconds * 1000:0} ms. They should take under 10 ms.",
                    "Look for other users of that disk. Give the member a faster one, or move its WAL: docs/cluster.md#move-the-wal-to-its-own-disk");
            }

            string[] reasons = [.. Increases(first, last, "etcd_server_refusals_total").Where(static s => s.Value > 0).Select(static s => s["reason"])];
            if (reasons.Length > 0)
            {
                yield return Finding.Warning(
                    "refusing-clients",
                    $"{name} is refusing calls at its limits: {string.Join(", ", reasons)}.",
                    "Find 'a client has reached a limit' in its log, which names the client and has advice: docs/reference/limits.md",
                    new Step("See who is refused:", "etcdctl top --once"));
            }

            string[] over = [.. Increases(first, last, "etcd_server_caller_reported_total").Where(static s => s.Value > 0).Select(static s => s["caller"])];
            if (over.Length > 0)
            {
                yield return Finding.Warning(
                    "over-limit",
                    $"On {name}, these callers exceed a limit that is only reported: {string.Join(", ", over)}.",
                    "Find 'a limit that is only reported' in its log. Fix the caller or raise the limit before you enforce it: docs/sizing.md#limits-per-user",
                    new Step("See them by name:", "etcdctl top --once"));
            }
        }
    }

    public static string Size(double bytes) => bytes < 1 << 20
        ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1024:0} KiB")
        : string.Create(CultureInfo.InvariantCulture, $"{bytes / (1 << 20):0.#} MiB");

    /// <summary>Describes the member that uses the largest share of a limit; null unless that one is nearly full.</summary>
    private static string? Fullest(ClusterFacts facts, Func<Observation, (double? Used, double? Limit)> read) => (
        from endpoint in facts.Running
        let use = read(endpoint.Last)
        where use.Limit > 0 && use.Used >= NearlyFull * use.Limit
        orderby use.Used / use.Limit descending
        select $"{facts.NameOf(endpoint)} uses {100 * use.Used / use.Limit:0}% of its {Size(use.Limit!.Value)}").FirstOrDefault();

    private static long UncompactedIn(MetricsPage? metrics, DateTimeOffset now) =>
        metrics?.Value("etcd_debugging_mvcc_current_revision") is not { } current || metrics.Value("etcd_server_auto_compaction_enabled") > 0
        || metrics.Value("etcd_debugging_mvcc_db_compaction_last") > now.AddDays(-1).ToUnixTimeSeconds()
            ? 0
            : (long)(current - Math.Max(0, metrics.Value("etcd_debugging_mvcc_compact_revision") ?? 0));

    /// <summary>The highest bucket bound that most syncs during the survey exceeded; null if they were fast.</summary>
    private static double? SlowMedianSync(MetricsPage first, MetricsPage last)
    {
        MetricsPage.Sample[] buckets = [.. Increases(first, last, "etcd_disk_wal_fsync_duration_seconds_bucket")];
        double syncs = buckets.LastOrDefault()?.Value ?? 0;
        return syncs < SyncsMin ? null : buckets.LastOrDefault(b => b.Bound >= SyncSecondsMax && b.Value < syncs / 2)?.Bound;
    }

    private static IEnumerable<MetricsPage.Sample> Increases(MetricsPage first, MetricsPage last, string name) =>
        last[name].Select(now => now with { Value = now.Value - (first[name].FirstOrDefault(before => before.Labels == now.Labels)?.Value ?? 0) });
}
