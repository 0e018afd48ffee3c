using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

public sealed partial class EtcdSettingsStore
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns a report for each running provider that reads settings below the prefix, by service and instance.</summary>
    /// <remarks>For the layers of a service that reports, only its own instances count; see <see cref="EtcdRollout.OtherReaders"/>.</remarks>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<IReadOnlyList<EtcdInstanceReport>> GetInstancesAsync(CancellationToken cancellationToken = default) =>
        Counted(await ReadClaimsAsync(cancellationToken).ConfigureAwait(false));

    /// <summary>Returns a report for each running provider, whichever settings it reads.</summary>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public static Task<IReadOnlyList<EtcdInstanceReport>> GetAllInstancesAsync(IEtcdClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return ReadReportsAsync(client, null, cancellationToken);
    }

    /// <summary>Returns a report for each running provider of some services, whichever settings it reads.</summary>
    /// <exception cref="EtcdConfigurationException">No service is given, or the user may not read <c>config-status/NAME/</c> for one.</exception>
    public static Task<IReadOnlyList<EtcdInstanceReport>> GetInstancesOfAsync(
        IEtcdClient client, IReadOnlyList<string> services, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(services);
        return ReadReportsAsync(client, services, cancellationToken);
    }

    /// <summary>Returns which instances use the current settings.</summary>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<EtcdRollout> GetRolloutAsync(CancellationToken cancellationToken = default)
    {
        EtcdInstanceReport[] claims = await ReadClaimsAsync(cancellationToken).ConfigureAwait(false);
        FleetSnapshot fleet = await CompareAsync(Counted(claims), cancellationToken).ConfigureAwait(false);
        return WithEffects(WithCanaries(RolloutOf(fleet, []), fleet.Reports), fleet.EffectsOf(fleet.NotableKeys())) with
        {
            Abandoned = AbandonedIn(fleet.Reports),
            OtherReaders = Others(claims, []),
        };
    }

    /// <summary>Returns the facts that instances report about the stored values of some keys.</summary>
    /// <param name="keys">Full keys below the prefix. One that does not exist counts as deleted.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// At least one effect for each key, sorted by key. For each key, the effect that needs the most attention comes first.
    /// </returns>
    /// <exception cref="ArgumentException">A key is not below the prefix.</exception>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<IReadOnlyList<EtcdKeyEffect>> GetEffectsAsync(IEnumerable<string> keys, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        string[] all = [.. keys];
        if (all.FirstOrDefault(key => !key.StartsWith(Prefix, StringComparison.Ordinal)) is { } outside)
            throw new ArgumentException($"'{outside}' is not below '{Prefix}'.", nameof(keys));
        return (await ReadFleetAsync(cancellationToken).ConfigureAwait(false)).EffectsOf(all);
    }

    /// <summary>
    /// Waits until every instance that reads a changed key has applied or rejected the change, and returns the state then or at the timeout.
    /// For a result without changes it waits for the current settings, so repeating a rejected import fails again.
    /// To follow a staged rollout, use <c>WatchRolloutAsync</c>.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The user may not read <c>config-status/</c>.</exception>
    public async Task<EtcdRollout> WaitForPropagationAsync(EtcdSettingsResult result, TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(result);
        long start = _clock.GetTimestamp();
        var departureTracker = new DepartureTracker(_client, _clock);
        while (true)
        {
            EtcdInstanceReport[] claims = await ReadClaimsAsync(cancellationToken).ConfigureAwait(false);
            EtcdInstanceReport[] reports = Counted(claims);
            FleetSnapshot? fleet = result.Changes.Count == 0 ? await CompareAsync(reports, cancellationToken).ConfigureAwait(false) : null;
            EtcdRollout rollout = fleet is null ? RolloutOf(result, reports) : RolloutOf(fleet, result.EndedRollouts);
            departureTracker.Note(reports, rollout);
            if (rollout.Pending.Count == 0 || (timeout != Timeout.InfiniteTimeSpan && _clock.GetElapsedTime(start) >= timeout))
            {
                IEnumerable<string> keys = fleet?.NotableKeys() ?? result.Changes.Select(static change => change.Key);
                fleet ??= await CompareAsync([.. reports.Where(report => keys.Any(report.Reads))], cancellationToken).ConfigureAwait(false);
                return WithEffects(rollout, fleet.EffectsOf(keys)) with
                {
                    Abandoned = AbandonedIn(fleet.Reports),
                    Vanished = departureTracker.Vanished,
                    Stopped = departureTracker.Stopped,
                    OtherReaders = Others(claims, result.Changes),
                };
            }

            await Task.WhenAll(
                departureTracker.ReadLeasesAsync(cancellationToken), Task.Delay(PollInterval, _clock, cancellationToken)).ConfigureAwait(false);
        }
    }

    /// <summary>The reports that name a part of the prefix, including those that do not count.</summary>
    internal async Task<EtcdInstanceReport[]> ReadClaimsAsync(CancellationToken cancellation) =>
        [.. (await Reports.ReadAsync(0, cancellation).ConfigureAwait(false)).Where(report => report.ClaimsPartOf(Prefix))];

    // The last report of a process that has failed is only for its rollout.
    internal EtcdInstanceReport[] Counted(IEnumerable<EtcdInstanceReport> claims) =>
        [.. claims.Where(report => report.Overlaps(Prefix) && report.Rollout is not { IsFinal: true })];

    private EtcdInstanceReport[] Others(IEnumerable<EtcdInstanceReport> claims, IReadOnlyList<EtcdSettingChange> changes) =>
    [
        .. claims.Where(r => changes.Count == 0 ? !r.Overlaps(Prefix) : changes.Any(c => r.Claims(c.Key)) && !changes.Any(c => r.Reads(c.Key)))
            .DistinctBy(static r => (r.Service, r.Instance)),
    ];

    private static async Task<IReadOnlyList<EtcdInstanceReport>> ReadReportsAsync(
        IEtcdClient client, IReadOnlyList<string>? services, CancellationToken cancellation) =>
        await new ReportReader(client.Kv, "", services).ReadAsync(0, cancellation).ConfigureAwait(false);

    private async Task<FleetSnapshot> ReadFleetAsync(CancellationToken cancellation) =>
        await CompareAsync(await GetInstancesAsync(cancellation).ConfigureAwait(false), cancellation).ConfigureAwait(false);

    private async Task<FleetSnapshot> CompareAsync(IReadOnlyList<EtcdInstanceReport> reports, CancellationToken cancellation)
    {
        FolderSnapshot now = await FolderSnapshot.ReadAsync(_kv, Prefix, 0, cancellation).ConfigureAwait(false);
        Dictionary<long, HashSet<string>> changedSince = [];
        foreach (long revision in reports.Select(static report => report.Revision).Distinct())
            changedSince[revision] = [.. await KeysChangedAsync(revision, now, cancellation).ConfigureAwait(false)];
        return new(now, reports, changedSince, Reports.OfServices);
    }

    private static EtcdRollout WithEffects(EtcdRollout rollout, EtcdKeyEffect[] effects)
    {
        HashSet<(string, string)> waiting =
        [
            .. from effect in effects
               where effect.Effect == EtcdSettingEffect.NeedsRestart
               from r in effect.Instances
               select (r.Service, r.Instance),
        ];
        ILookup<bool, EtcdInstanceReport> waits = rollout.Applied.ToLookup(report => waiting.Contains((report.Service, report.Instance)));
        return rollout with { Applied = [.. waits[false]], NeedsRestart = [.. waits[true]], Effects = effects };
    }

    private static EtcdInstanceReport[] AbandonedIn(IEnumerable<EtcdInstanceReport> reports) =>
        [.. reports.Where(static report => report.AbandonedRolloutId is not null).DistinctBy(static r => (r.Service, r.Instance))];

    private static EtcdRollout WithCanaries(EtcdRollout rollout, IEnumerable<EtcdInstanceReport> reports)
    {
        HashSet<(string, string)> canaries = [.. from r in reports where r.Rollout?.State == CandidateState.Running select (r.Service, r.Instance)];
        ILookup<bool, EtcdInstanceReport> isCanary = rollout.Applied.ToLookup(report => canaries.Contains((report.Service, report.Instance)));
        return rollout with { Applied = [.. isCanary[false]], Canaries = [.. isCanary[true]] };
    }

    // A canary has the stored revision, but not its values.
    private static bool RunsCandidateOf(IReadOnlyList<string> rollouts, EtcdInstanceReport report) =>
        report.Rollout is { State: CandidateState.Running, Id: { } id } && rollouts.Contains(id);

    private static EtcdRollout RolloutOf(FleetSnapshot fleet, IReadOnlyList<string> ended)
    {
        ILookup<bool, EtcdInstanceReport> isBehind = fleet.Reports.Where(static report => report.Reason is null)
            .ToLookup(report => fleet.IsBehind(report) || RunsCandidateOf(ended, report));
        return ByInstance([.. isBehind[false]], [.. fleet.Reports.Where(static report => report.Reason is not null)], [.. isBehind[true]]);
    }

    private static EtcdRollout RolloutOf(EtcdSettingsResult result, IEnumerable<EtcdInstanceReport> reports)
    {
        List<EtcdInstanceReport> applied = [], rejected = [], pending = [];
        bool IsAffected(EtcdInstanceReport report) =>
            RunsCandidateOf(result.EndedRollouts, report) || result.Changes.Any(change => report.Reads(change.Key));
        foreach (EtcdInstanceReport report in reports.Where(IsAffected))
        {
            // After a restore, an instance that rejects the new data still runs a revision of the old store, which may be higher.
            bool isFromOldStore = report.RejectedRevision <= report.Revision;
            bool isApplied = !isFromOldStore && report.Revision >= result.Revision && !RunsCandidateOf(result.EndedRollouts, report);
            (isApplied ? applied : report.RejectedRevision >= result.Revision ? rejected : pending).Add(report);
        }

        return ByInstance(applied, rejected, pending);
    }

    // Each provider reports on its own. An instance counts once, with its worst state and all of its layers.
    private static EtcdRollout ByInstance(List<EtcdInstanceReport> applied, List<EtcdInstanceReport> rejected, List<EtcdInstanceReport> pending)
    {
        List<EtcdInstanceReport> failing = [.. applied.Where(static report => report.Problem is not null)];
        applied.RemoveAll(static report => report.Problem is not null);
        ILookup<(string, string), EtcdInstanceReport> worstFirst =
            failing.Concat(rejected).Concat(pending).Concat(applied).ToLookup(r => (r.Service, r.Instance));
        return new(Merge(applied), Merge(rejected), Merge(pending)) { Failing = Merge(failing) };

        EtcdInstanceReport[] Merge(List<EtcdInstanceReport> reports) =>
        [
            .. from report in reports
               let providers = worstFirst[(report.Service, report.Instance)]
               where ReferenceEquals(report, providers.First())
               select report with { Layers = [.. providers.SelectMany(provider => provider.Layers).Distinct()] },
        ];
    }

    internal async Task<IEnumerable<string>> KeysChangedAsync(long since, FolderSnapshot now, CancellationToken cancellation)
    {
        try
        {
            if (since > 0 && since < now.Revision)
                return now.KeysChangedSince(await FolderSnapshot.ReadAsync(_kv, Prefix, since, cancellation).ConfigureAwait(false));
        }
        catch (EtcdCompactedException)
        {
            // Without the history, deletions cannot be detected, but puts still can.
        }

        return now.Items.Keys.Where(key => now.ModRevisionOf(key) > since);
    }
}
