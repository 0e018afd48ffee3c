using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>A check without a rollout. It has no status and no record, so it needs no access to the history.</summary>
internal sealed partial class RolloutDriver
{
    public async Task<EtcdRolloutProgress> RunCheckAsync(EtcdSettingsPlan plan, string author, CancellationToken cancellation)
    {
        _plan = plan.Narrow(await FolderSnapshot.ReadAsync(client.Kv, _prefix, 0, cancellation).ConfigureAwait(false));
        _progress =
            _progress with { Id = RolloutKeys.CheckIdPrefix + _progress.Id, Author = author, Keys = [.. _plan.Changes.Select(static c => c.Key)] };
        IReadOnlyList<EtcdInstanceReport> reports = await store.ReadClaimsAsync(cancellation).ConfigureAwait(false);
        if (_plan.Changes.Count == 0)
            return End(await JudgeStoredAsync(_plan.Basis, store.Counted(reports), cancellation).ConfigureAwait(false));

        _fleet = FleetInstance.Of(reports, _progress.Id, _progress.Keys);
        DescribeFleet();
        EtcdSession lease = await client.Leases.CreateSessionAsync(options.Patience, cancellation).ConfigureAwait(false);
        await using (lease.ConfigureAwait(false))
        {
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(lease.LostToken, cancellation);
            var candidate = new Candidate(_progress.Id, "", CandidateChanges()) { Interval = options.Interval, Patience = options.Patience };
            try
            {
                await CollectVerdictsAsync(
                    new(client.Kv, lease.LeaseId, candidate, ScopesOf, options.CheckTimeout), reports, linked.Token).ConfigureAwait(false);
                return End(_progress with { Phase = EtcdRolloutPhase.Checked });
            }
            catch (Exception e) when (e is RolloutFailedException or EtcdSettingsConflictException or EtcdException or OperationCanceledException)
            {
                End(RolloutRecords.Aborted(_progress, ReasonOf(e, cancellation), FailureOf(e, cancellation)));
                cancellation.ThrowIfCancellationRequested();
                return _progress;
            }
        }
    }

    private async Task CollectVerdictsAsync(CheckSession check, IReadOnlyList<EtcdInstanceReport> reports, CancellationToken cancellation)
    {
        FleetInstance[] asked = [.. Participants];
        for (TimeSpan waited = default; !HasAllVerdicts(waited);)
        {
            long start = clock.GetTimestamp();
            try
            {
                await check.AskAsync(reports.Where(report => _progress.Keys.Any(report.Reads)), UnprovenScopes, waited, cancellation)
                    .ConfigureAwait(false);
                await Task.Delay(options.Interval / 3, clock, cancellation).ConfigureAwait(false);
                reports = await store.ReadClaimsAsync(cancellation).ConfigureAwait(false);
                _plan.ChangesFor(await FolderSnapshot.ReadAsync(client.Kv, _prefix, 0, cancellation).ConfigureAwait(false));
                waited += TimeSpan.FromTicks(Math.Min(clock.GetElapsedTime(start).Ticks, options.Patience.Ticks / 4));
                _fleet = FleetInstance.Of(check.WithVerdicts(reports, waited), _progress.Id, _progress.Keys);
                ReportProgress();
            }
            catch (EtcdException e) when (TransientErrors.Includes(e))
            {
                // An outage does not count against the instances. The lease bounds it.
                await Task.Delay(options.Interval / 2, clock, cancellation).ConfigureAwait(false);
            }
        }

        ILookup<string, string?> obstacles = _fleet.ToLookup(static i => i.Providers.FirstOrDefault(""), static i => i.Obstacle);
        string[] missed =
        [
            .. asked.Where(i => !check.HasVerdictOf(i)).GroupBy(i => obstacles[i.Providers.First()].FirstOrDefault() ?? "stopped reporting")
                .Select(static group => $"{ListNames(group)} did not check the candidate ({group.Key})."),
        ];
        if (!Participants.Any())
            throw new RolloutFailedException(string.Join(' ', ["No instance is left.", .. missed]), check.Blocker ?? EtcdSettingsFailure.NoInstances);
        foreach (string text in missed)
            AddEvent($"Warning: {text}");
        WarnOfOutsiders(_fleet.Where(static i => i.IsUnproven));
        AddEvent($"{CountInstances(Participants.Count())} accepted the candidate.");
    }

    private RolloutFailedException NotValidatedBy(FleetInstance[] pending) =>
        new($"{ListNames(pending)} did not validate the candidate within {options.CheckTimeout.TotalSeconds:0.#} s.", EtcdSettingsFailure.Timeout);

    /// <exception cref="RolloutFailedException">An instance rejects the candidate, or the time is up.</exception>
    private bool HasAllVerdicts(TimeSpan waited)
    {
        if (_fleet.FirstOrDefault(static i => i.Refusal is not null) is { } rejecting)
            throw new RolloutFailedException($"{rejecting} rejected the candidate: {rejecting.Refusal}", EtcdSettingsFailure.Rejected);
        FleetInstance[] pending = [.. _fleet.Where(static i => i.Role == EtcdRolloutRole.Pending)];
        if (pending.Length > 0 && waited > options.CheckTimeout)
            throw NotValidatedBy(pending);

        return pending.Length == 0 && !AwaitsProof(waited);
    }
}
