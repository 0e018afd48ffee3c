using System.Globalization;

namespace Etcd.Client;

/// <summary>Builds the status of schedules and partitions from their keys. Keys that do not fit the layout are ignored.</summary>
internal static class WorkStatus
{
    public static IEnumerable<EtcdPartitionGroupStatus> PartitionGroups(IEnumerable<EtcdKeyValue> keys) =>
        from key in keys
        let path = key.Key.ToString().Split('/', 5)
        where path is [_, _, _, "members" or "owners", _]
        group key by (Group: WorkNames.Unescape(path[1]), Set: path[2]) into set
        select PartitionGroup(set.Key.Group, set.Key.Set, set.ToDictionary(static key => key.Key));

    public static IEnumerable<EtcdScheduleStatus> Schedules(IEnumerable<EtcdKeyValue> keys) =>
        from key in keys
        group key by WorkNames.Unescape(key.Key.ToString().Split('/')[1]) into schedule
        let status = Schedule(schedule.Key, schedule.ToDictionary(static key => key.Key))
        where status is not null
        select status;

    private static EtcdPartitionGroupStatus PartitionGroup(string name, string set, Dictionary<EtcdKey, EtcdKeyValue> found)
    {
        var keys = new PartitionKeys(name, set);
        PartitionMember[] members =
            [.. Leased(found, keys.Members).Select(static key => WorkJson.Read(key, WorkJson.Default.PartitionMember)).OfType<PartitionMember>()];
        // While the last instance shuts down, only its owner keys still have the partitions' names.
        IEnumerable<string> names =
            int.TryParse(set, NumberStyles.None, CultureInfo.InvariantCulture, out int count) && count <= PartitionKeys.PartitionsMax
                ? Enumerable.Range(0, count).Select(static number => number.ToString(CultureInfo.InvariantCulture))
                : members.FirstOrDefault()?.Names ?? Leased(found, keys.Owner("")).Select(static key => key.Key.ToString().Split('/', 5)[4]);
        return new EtcdPartitionGroupStatus
        {
            Name = name,
            Instances = [.. members.Select(static member => member.Instance)],
            Clash = WorkMember.FindClash(found.Values),
            Partitions = [.. names.Select(partition => Partition(partition, found.GetValueOrDefault(keys.Owner(partition))))],
        };
    }

    private static EtcdPartitionStatus Partition(string name, EtcdKeyValue? key)
    {
        if (key is null || key.Lease.IsNone)
            return new EtcdPartitionStatus { Name = name, Problem = key is null ? null : $"blocked by {key.Key}, which has no lease; delete it" };
        PartitionOwner? owner = WorkJson.Read(key, WorkJson.Default.PartitionOwner);
        return new EtcdPartitionStatus
        {
            Name = name,
            Owner = owner?.Instance ?? $"lease {key.Lease}",
            FencingRevision = key.CreateRevision,
            Problem = owner?.Problem,
        };
    }

    private static EtcdScheduleStatus? Schedule(string name, Dictionary<EtcdKey, EtcdKeyValue> found)
    {
        var keys = new ScheduleKeys(name);
        if (!found.TryGetValue(keys.State, out EtcdKeyValue? stored))
            return null;
        ScheduleState? state = WorkJson.Read(stored, WorkJson.Default.ScheduleState);
        // If the last instance crashed, none has recorded it yet.
        EtcdScheduleRun[] crashed = [.. state?.Running.Where(run => !found.ContainsKey(run.Key)).Select(static run => run.Value) ?? []];
        EtcdScheduleRun[] history = [.. crashed.Select(static run => run with { Result = EtcdRunResult.Unknown })
            .Concat(found.Values.Where(key => key.Key.StartsWith(keys.History))
                .Select(static key => WorkJson.Read(key, WorkJson.Default.EtcdScheduleRun)))
            .OfType<EtcdScheduleRun>().DistinctBy(keys.Outcome).OrderByDescending(static run => run.Occurrence).Take(ScheduleKeys.HistoryMax)];
        EtcdScheduleRun? last = crashed is [var first, ..] ? first with { Result = EtcdRunResult.Interrupted } : state?.LastRun;
        ScheduleSummary? summary = WorkJson.Read(found.GetValueOrDefault(keys.Summary), WorkJson.Default.ScheduleSummary);
        ScheduleMember[] members =
            [.. Leased(found, keys.Members).Select(static key => WorkJson.Read(key, WorkJson.Default.ScheduleMember)).OfType<ScheduleMember>()];
        return new EtcdScheduleStatus
        {
            Name = name,
            Schedule = state?.Schedule ?? "",
            Instances = [.. members.Select(static member => member.Instance)],
            IsPaused = WorkJson.Read(found.GetValueOrDefault(keys.Pause), WorkJson.Default.SchedulePause) is { IsPaused: true },
            Clash = WorkMember.FindClash(found.Values),
            History = history,
            LastSuccess = Enumerable.Max([summary?.LastSuccess, last is { Result: EtcdRunResult.Succeeded } ? last.Ended : null]),
            Running =
                [.. Leased(found, keys.Runs).Select(static key => WorkJson.Read(key, WorkJson.Default.EtcdScheduleRun)).OfType<EtcdScheduleRun>()],
            LastRun = history.FirstOrDefault(run => run.Result == EtcdRunResult.Cancelled && run.Occurrence == last?.Occurrence) ?? last,
            Repeats = state?.Repeats ?? [],
            LastOccurrence = state?.Last,
            LastSkipped = state?.LastSkipped,
            NextRun = state?.Next,
            IsTriggered = found.ContainsKey(keys.Trigger),
            Problem = state is null ? keys.Unreadable : null,
        };
    }

    private static IEnumerable<EtcdKeyValue> Leased(Dictionary<EtcdKey, EtcdKeyValue> found, EtcdKey prefix) =>
        found.Values.Where(key => key.Key.StartsWith(prefix) && !key.Lease.IsNone).OrderBy(static key => key.CreateRevision);
}
