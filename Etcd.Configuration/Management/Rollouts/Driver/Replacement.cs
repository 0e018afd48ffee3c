using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>
/// Follows how a platform replaces the instances in a rollout by restart. It does not care why an instance starts or stops, so
/// autoscaling and unrelated restarts need no rules of their own. This class has no clock and does no I/O.
/// </summary>
/// <param name="predecessors">The instances from before the program ran.</param>
/// <param name="needsAllServices">False if a service that gets no new instance may keep its old ones.</param>
internal sealed class Replacement(FleetInstance[] predecessors, bool needsAllServices)
{
    private readonly ILookup<string, string?> _buildsBefore =
        predecessors.DistinctBy(static i => (i.Service, i.Build)).ToLookup(static i => i.Service, static i => i.Build);

    private readonly Dictionary<string, int> _countsBefore = predecessors.CountBy(static i => i.Service).ToDictionary();
    private readonly Dictionary<string, (FleetInstance Instance, bool HasFailed)> _unready = [];
    private readonly HashSet<string> _oldBuilds = [];
    private Dictionary<string, Heard> _heard = [];
    private (int FewestOld, int MostReady) _best = (int.MaxValue, 0);

    /// <summary>The instances that started with the candidate.</summary>
    public FleetInstance[] New { get; private set; } = [];

    /// <summary>The instances that must be gone before the commit.</summary>
    public FleetInstance[] Old { get; private set; } = [];

    /// <summary>The builds of the services in which another build has started with the candidate.</summary>
    public IReadOnlyCollection<string> OldBuilds => _oldBuilds;

    public bool HasNewVersion => _oldBuilds.Count > 0;

    /// <summary>The new instances that have stopped reporting without stopping.</summary>
    public IReadOnlyList<string> Silent { get; private set; } = [];

    /// <summary>
    /// For each service that lacks instances, the last successor that has failed to become ready. It stays here until one does, because a
    /// platform keeps stopping and starting such an instance.
    /// </summary>
    public IEnumerable<FleetInstance> UnreadySuccessors => _unready.Values.Where(static last => last.HasFailed).Select(static last => last.Instance);

    /// <summary>The services that need a new instance, and have none.</summary>
    public IEnumerable<string> MissingServices =>
        needsAllServices ? _buildsBefore.Select(static service => service.Key).Except(New.Select(static i => i.Service)) : [];

    /// <summary>The most new instances that were ready together, up to the number of old ones.</summary>
    public int Successors => Math.Min(_best.MostReady, predecessors.Length);

    /// <summary>The latest sample of each provider that runs the candidate.</summary>
    public Dictionary<string, long> Samples => _heard.ToDictionary(static pair => pair.Key, static pair => pair.Value.Report.Sample);

    /// <summary>Reads the reports, and returns whether the replacement has got further than ever before.</summary>
    /// <exception cref="RolloutFailedException">A new instance has crashed or hangs.</exception>
    public bool Update(FleetInstance[] participants, TimeSpan waited, TimeSpan patience)
    {
        FleetInstance[] started = [.. participants.Where(static i => i.IsNew)];
        NoteUnreadySuccessors(started);
        RequireAlive(started, waited, patience);
        foreach (FleetInstance instance in started.Where(i => i.Build is not null && !_buildsBefore[i.Service].Contains(i.Build)))
            _oldBuilds.UnionWith(_buildsBefore[instance.Service].OfType<string>());

        // An old version that happened to start with the candidate proves nothing about the new one.
        New = [.. started.Where(i => !i.IsStopping && !_oldBuilds.Contains(i.Build ?? ""))];
        HashSet<string> restarted = [.. New.Select(static i => i.Service)];
        Old = [.. participants.Except(New).Where(i => needsAllServices || restarted.Contains(i.Service))];

        (int, int) before = _best;
        _best = (Math.Min(_best.FewestOld, participants.Length - New.Length), Math.Max(_best.MostReady, New.Count(static i => i.NotReady is null)));
        return _best != before;
    }

    /// <summary>Whether a service is meant to keep running. One that first appears beside others may be a job.</summary>
    public bool IsDeployed(string service) => predecessors.Length == 0 || _countsBefore.ContainsKey(service);

    private void NoteUnreadySuccessors(FleetInstance[] started)
    {
        foreach (IGrouping<string, FleetInstance> service in started.GroupBy(static i => i.Service))
        {
            FleetInstance[] ready = [.. service.Where(static i => i.NotReady is null)];
            if (ready.SelectMany(static i => i.Providers).Any(provider => _heard.GetValueOrDefault(provider) is not { Report.NotReady: null }))
                _unready.Remove(service.Key);

            // A tool has no build.
            FleetInstance? unready = service.Except(ready).FirstOrDefault(static i => i.Build is not null);
            if (unready is null || ready.Length >= _countsBefore.GetValueOrDefault(service.Key))
                continue;

            // A scale-in may stop one instance during its start. A health check that fails, or a second attempt, is a failure.
            bool hasHostStarted = unready.Health!.Work is not null;
            bool isRetry = _unready.TryGetValue(service.Key, out (FleetInstance Instance, bool HasFailed) last)
                && (last.HasFailed || !last.Instance.Providers.SequenceEqual(unready.Providers));
            _unready[service.Key] = (unready, hasHostStarted || isRetry);
        }
    }

    // A process that stops normally deletes its report. That of a crashed one stays unchanged until its lease expires.
    private void RequireAlive(FleetInstance[] started, TimeSpan waited, TimeSpan patience)
    {
        Dictionary<string, Heard> heard = [];
        foreach (FleetInstance instance in started)
        {
            foreach (RolloutReport report in instance.RolloutReports)
            {
                bool isSilent = _heard.TryGetValue(report.Provider, out Heard? last) && last.Report.Sample == report.Sample;
                heard[report.Provider] = new(instance, report, isSilent ? last!.Silence + waited : default);
            }
        }

        // Starting can take all the CPU time that a container has, so until then only the lease tells.
        Heard[] expired = [.. _heard.Values.Where(last => !heard.ContainsKey(last.Report.Provider) && last.Silence >= patience / 2)];
        Heard? lost = expired.FirstOrDefault() ?? heard.Values.FirstOrDefault(last => last.Report.NotReady is null && last.Silence > patience);
        _heard = heard;
        Silent = [.. expired.Concat(heard.Values.Where(last => last.Silence >= patience / 2)).Select(static last => $"{last.Instance}")];
        if (lost is not null)
        {
            throw new RolloutFailedException(
                $"{lost.Instance} started with the candidate, and has stopped reporting. It has crashed, hangs or is cut off.",
                EtcdSettingsFailure.Unhealthy);
        }
    }

    /// <summary>A provider, with its latest report and the time for which the driver has polled without a newer sample.</summary>
    private sealed record Heard(FleetInstance Instance, RolloutReport Report, TimeSpan Silence);
}
