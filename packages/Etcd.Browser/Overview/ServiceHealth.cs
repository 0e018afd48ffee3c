using Etcd.Browser.Permissions;
using Etcd.Browser.Settings;
using Etcd.Browser.Settings.Rollouts;
using Etcd.Browser.Work;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Ctl.Work;

namespace Etcd.Browser.Overview;

/// <summary>A service's health, from its reports, rollouts and schedules.</summary>
/// <param name="Name">The service, or the prefix of its schedules' names.</param>
/// <param name="Reports">The reports of its running instances.</param>
/// <param name="Rollouts">The running rollouts of settings that it reads.</param>
/// <param name="Schedules">The schedules whose names start with its name.</param>
internal sealed record ServiceHealth(string Name, EtcdInstanceReport[] Reports, EtcdRolloutProgress[] Rollouts, EtcdScheduleStatus[] Schedules)
{
    public int Instances => Reports.DistinctBy(static r => r.Instance).Count();

    public int Rejecting =>
        Reports.Where(static r => (r.Reason ?? r.Problem ?? r.AbandonedRolloutId) is not null).DistinctBy(static r => r.Instance).Count();

    public IEnumerable<string> PausedJobs => Schedules.Where(static s => s.IsPaused).Select(static s => $"{s.Name}: paused");

    public IEnumerable<string> FailedJobs(DateTimeOffset now) =>
        from schedule in Schedules
        let problem = ProblemOf(schedule, now)
        where problem is not null
        select $"{schedule.Name}: {problem}";

    public static async Task<ServiceHealth[]> ReadAsync(IEtcdClient client, Access access, CancellationToken cancellationToken)
    {
        List<EtcdInstanceReport> reports = [];
        if (access.ReportingServices is null)
            reports.AddRange(await EtcdSettingsStore.GetAllInstancesAsync(client, cancellationToken));
        else if (access.ReportingServices.Count > 0)
            reports.AddRange(await EtcdSettingsStore.GetInstancesOfAsync(client, access.ReportingServices, cancellationToken));

        EtcdRolloutProgress[] rollouts =
            await FindRolloutsAsync(client, access, [.. reports.SelectMany(static r => r.Layers).Distinct()], cancellationToken);
        ILookup<string, EtcdInstanceReport> reportsOf = reports.ToLookup(static r => r.Service);
        ILookup<string, EtcdScheduleStatus> schedulesOf =
            (await new WorkReader(client, access.Readable).ReadSchedulesAsync(cancellationToken)).ToLookup(static s => s.Name.Split('/')[0]);
        return
        [
            .. from name in reportsOf.Select(static g => g.Key).Union(schedulesOf.Select(static g => g.Key)).Order(StringComparer.Ordinal)
               let own = rollouts.Where(rollout => rollout.Instances.Any(instance => instance.Service == name))
               select new ServiceHealth(name, [.. reportsOf[name]], [.. own], [.. schedulesOf[name]]),
        ];
    }

    private static string? ProblemOf(EtcdScheduleStatus schedule, DateTimeOffset now) => schedule switch
    {
        { Instances: [] } => "no instance, so nothing runs",
        _ when ScheduleText.LastRunOf(schedule) is { Result: EtcdRunResult.Failed or EtcdRunResult.TimedOut } last => ScheduleText.OutcomeOf(last),
        _ => ScheduleText.ProblemOf(schedule, now) ?? schedule.Clash,
    };

    private static async Task<EtcdRolloutProgress[]> FindRolloutsAsync(
        IEtcdClient client, Access access, string[] layers, CancellationToken cancellationToken)
    {
        // Usually there is no candidate, which one count per root shows. The reader needs several calls per layer.
        long candidates = 0;
        foreach (string root in layers.Where(static l => l.Contains('/')).Select(static l => l[..(l.IndexOf('/') + 1)]).Distinct())
        {
            foreach (EtcdRange range in access.Readable.Within(EtcdRange.Prefix(Layers.CandidatesOf(root))))
                candidates += await client.Kv.CountAsync(range, null, cancellationToken);
        }

        if (candidates == 0)
            return [];

        var reader = new RolloutReader(client, layers) { ReportingServices = access.ReportingServices };
        await reader.ReadAsync(cancellationToken);
        return [.. reader.Rollouts.Select(static rollout => rollout.Progress).Where(static progress => !progress.HasEnded)];
    }
}
