using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Runs a rollout's validation phase and its stages.</summary>
internal sealed partial class RolloutDriver
{
    // With more canaries the interval grows, which bounds the load on etcd.
    private const int ReportsPerInterval = 250;

    private readonly CanarySet _canaries = new();
    private readonly HashSet<(string, string, string)> _sharedSymptoms = [];
    private Dictionary<string, RolloutReport>? _baselines;
    private (EtcdRolloutProgress? Progress, Candidate? Candidate) _published;
    private Candidate? _template;

    private TimeSpan Interval => options.Interval * Math.Max(1.0, (double)(_canaries.Count + _replacedCount) / ReportsPerInterval);

    private TimeSpan Patience => options.Patience + (2 * (Interval - options.Interval));

    private IEnumerable<FleetInstance> Chosen => _fleet.Where(_canaries.Has);

    private Candidate Template() => _template ??= new(_progress.Id, "", [])
    {
        Canaries = _canaries.Providers,
        Controls = [.. _canaries.Controls],
        Interval = Interval,
        Patience = Patience,
        Restart = _offer,
    };

    private async Task RunStagesAsync(CancellationToken cancellation)
    {
        await CheckAsync(cancellation).ConfigureAwait(false);
        for (int stage = 1; stage <= options.Stages.Count && _promotion != RolloutKeys.PromoteAll; stage++)
        {
            await RunStageAsync(stage, cancellation).ConfigureAwait(false);

            // Later stages may reach the instance that reads a key, but they cannot replace an old value.
            if (FindUntriedKeys().Any(static key => key.Effect == EtcdSettingEffect.NeedsRestart))
                RequireAllowed(FindUntriedKeys());
        }

        if (options.CallsMin > 0 && _canaries.Count == 0)
        {
            throw new RolloutFailedException(
                $"No instance has run the candidate, and {options.CallsMin} calls are required.", EtcdSettingsFailure.Inconclusive);
        }
    }

    private void RequireNoOtherRollout()
    {
        FleetInstance[] busy = [.. _fleet.Where(static i => i is { Role: EtcdRolloutRole.Pending, IsInAnotherRollout: true })];
        if (busy.Length > 0)
        {
            throw new RolloutFailedException(
                $"Another rollout is in progress on {ListNames(busy)}. An instance takes part in one at a time.", EtcdSettingsFailure.Busy);
        }
    }

    private async Task CheckAsync(CancellationToken cancellation)
    {
        _published = (_progress, Template());
        for (TimeSpan waited = default; _fleet.Any(static i => i.Role == EtcdRolloutRole.Pending) || AwaitsProof(waited);)
        {
            FleetInstance[] pending = [.. _fleet.Where(static i => i.Role == EtcdRolloutRole.Pending)];
            // Reports of a rollout that has just ended take a moment to clear.
            if (waited > options.Patience / 2)
                RequireNoOtherRollout();
            if (waited > options.CheckTimeout)
                throw NotValidatedBy(pending);

            waited += await PollAsync(cancellation).ConfigureAwait(false);
        }

        if (!Participants.Any())
            throw new RolloutFailedException("All instances have stopped during the check.", EtcdSettingsFailure.NoInstances);
        WarnOfOutsiders(_fleet.Where(static i => i.IsUnproven));
        AddEvent($"{CountInstances(Participants.Count())} accepted the candidate.");
    }

    private async Task RunStageAsync(int stage, CancellationToken cancellation)
    {
        if (_baselines is null)
            WarnOfUnknownEffects();
        _baselines ??= Participants.SelectMany(static i => i.RolloutReports)
            .DistinctBy(static part => part.Provider).ToDictionary(static part => part.Provider);
        string name = $"Stage {stage} of {options.Stages.Count} ({options.Stages[stage - 1]})";
        if (Choose(stage, replaces: false) is [_, ..] added)
        {
            _progress = _progress with { Phase = EtcdRolloutPhase.Baking, Stage = stage, BakesUntil = null };
            string affected = CountInstances(Participants.Count(static i => i.IsAffected));
            AddEvent($"{name}: {Chosen.Count()} of {affected} run the candidate. New: {ListNames(added)}.");
            ConcludeStage(name, stage, await BakeAsync(stage, cancellation).ConfigureAwait(false));
        }
        else
        {
            AddEvent($"{name} adds no instance, and is skipped.");
        }
    }

    private bool IsPromoted(int stage) => _promotion == RolloutKeys.PromoteAll || _promotion == $"{stage}";

    private FleetInstance[] Choose(int stage, bool replaces)
    {
        FleetInstance[] added = _canaries.Choose(Participants, options.Stages[stage - 1], replaces);
        _template = added.Length > 0 ? null : _template;
        return added;
    }

    /// <summary>Returns once the stage has passed.</summary>
    private async Task<Dictionary<string, StageJudge>> BakeAsync(int stage, CancellationToken cancellation)
    {
        Dictionary<string, StageJudge> judges = [];
        Bake? bake = null;
        for (TimeSpan observed = default; ;)
        {
            foreach (string service in Chosen.Select(static i => i.Service).Where(service => !judges.ContainsKey(service)))
                judges[service] = new StageJudge(service, RunningCanariesOf(service), _baselines!, options) { SharedSymptoms = _sharedSymptoms };

            TimeSpan waited = await PollAsync(cancellation).ConfigureAwait(false);
            observed += waited;
            if (ReplaceStopped(stage, waited))
                (bake, _progress) = (null, _progress with { BakesUntil = null });
            if (Chosen.All(static i => i.Role == EtcdRolloutRole.Canary))
                bake ??= BeginBake();

            bool hasBaked = bake?.IsOver(IsPromoted(stage), _canaries.Samples) == true;
            foreach ((string service, StageJudge judge) in judges)
                judge.Observe(observed, RunningCanariesOf(service), ControlsOf(service), hasBaked);
            if (HasPassed($"Stage {stage}", judges, hasBaked ? bake : null))
                return judges;
        }
    }

    private Bake BeginBake()
    {
        _progress = _progress with { WaitsFor = null, BakesUntil = clock.GetUtcNow() + options.Bake };
        return new Bake(options.Bake, clock);
    }

    /// <summary>Publishes the judges' doubt, and returns whether a bake that is over ends without one.</summary>
    private bool HasPassed(string stage, Dictionary<string, StageJudge> judges, Bake? over)
    {
        _progress = _progress with { Doubt = judges.Values.Select(static judge => judge.Doubt?.Text).OfType<string>().FirstOrDefault() };
        if (over is { HasReportedDoubt: false } && _progress.Doubt is { } open)
        {
            over.HasReportedDoubt = true;
            AddEvent($"{stage} is inconclusive, and waits for up to {options.DoubtTimeout.TotalSeconds:0} s. {open}");
        }

        return over is not null && _progress.Doubt is null;
    }

    private FleetInstance[] RunningCanariesOf(string service) =>
        [.. Chosen.Where(i => i.Service == service && i.Role == EtcdRolloutRole.Canary)];

    private FleetInstance[] ControlsOf(string service) =>
    [
        .. _fleet.Where(i => i.Service == service && i is { Role: EtcdRolloutRole.Current, IsStopping: false })
            .Where(i => i.Providers.Any(_canaries.Controls.Contains)),
    ];

    /// <returns>Whether there are new canaries, for which the bake begins again.</returns>
    private bool ReplaceStopped(int stage, TimeSpan waited)
    {
        List<FleetInstance> stopped = _canaries.Update(_fleet, waited, Patience);
        if (stopped.Count == 0)
            return false;

        FleetInstance[] added = Choose(stage, replaces: true);
        if (stopped.Find(gone => Chosen.All(i => i.Service != gone.Service)) is { } last)
        {
            throw new RolloutFailedException(
                $"{last} stopped while it ran the candidate, and no other instance can take its place.",
                EtcdSettingsFailure.Inconclusive);
        }

        AddEvent($"{ListNames(stopped)} shut down.{(added.Length == 0 ? "" : $" The stage begins again with {ListNames(added)}.")}");
        return added.Length > 0;
    }

    /// <summary>Publishes any changes, waits, and reads the reports. Retries end when the lease is lost.</summary>
    /// <returns>The time that counts toward the instances' timeouts. It is zero during an outage.</returns>
    /// <exception cref="RolloutFailedException">An instance refuses the candidate, or the rollout was aborted.</exception>
    /// <exception cref="EtcdSettingsConflictException">One of the keys was changed.</exception>
    private async Task<TimeSpan> PollAsync(CancellationToken cancellation)
    {
        long start = clock.GetTimestamp();
        try
        {
            // An instance that has started since may read another layer.
            bool isNew = _published.Candidate != Template() || Scopes.Except(_session.Scopes).Any();
            bool hasProgressed = _published.Progress?.Events != _progress.Events
                || (_published.Progress.BakesUntil, _published.Progress.Doubt, _published.Progress.WaitsFor)
                    != (_progress.BakesUntil, _progress.Doubt, _progress.WaitsFor);
            if (isNew || hasProgressed)
            {
                ReportProgress();
                await _session.PublishAsync(_progress, isNew ? Template() : null, Scopes, null, cancellation).ConfigureAwait(false);
                _published = (_progress, Template());
            }

            await Task.Delay(options.Interval / 2, clock, cancellation).ConfigureAwait(false);
            IReadOnlyList<EtcdInstanceReport> reports = await store.ReadClaimsAsync(cancellation).ConfigureAwait(false);
            // Read the status after the reports. If the rollout is still active, a canary that dropped the candidate
            // did so on its own.
            (bool isActive, _promotion) = await _session.ReadAsync(cancellation).ConfigureAwait(false);
            if (!isActive)
                throw new RolloutFailedException(RolloutRecords.DriverGone, EtcdSettingsFailure.Unavailable);
            _plan.ChangesFor(await FolderSnapshot.ReadAsync(client.Kv, _prefix, 0, cancellation).ConfigureAwait(false));
            _fleet = FleetInstance.Of(reports, _progress.Id, _progress.Keys);
        }
        catch (EtcdException e) when (TransientErrors.Includes(e))
        {
            await Task.Delay(options.Interval / 2, clock, cancellation).ConfigureAwait(false);
            return TimeSpan.Zero;
        }

        ReportProgress();
        var waited = TimeSpan.FromTicks(Math.Min(clock.GetElapsedTime(start).Ticks, Patience.Ticks / 4));
        RequireNoRefusal();
        return waited;
    }

    private void RequireNoRefusal()
    {
        if (!_progress.IsByRestart && Array.Find(_fleet, static i => i.Refusal is not null) is { } rejecting)
        {
            throw _canaries.Has(rejecting)
                ? new RolloutFailedException($"{rejecting} dropped the candidate: {rejecting.Refusal}", EtcdSettingsFailure.Unhealthy)
                : new RolloutFailedException($"{rejecting} rejected the candidate: {rejecting.Refusal}", EtcdSettingsFailure.Rejected);
        }

        // Old instances of release 0.4.0 validate the candidate of a restart, which is not meant for them.
        if (Array.Find(_fleet, static i => i is { IsNew: true, Refusal: not null }) is { } failed)
            throw new RolloutFailedException($"{failed} failed with the candidate: {failed.Refusal}", EtcdSettingsFailure.Unhealthy);

        // Each layer has its own candidate, and an instance must not pass with only some of them.
        if (Array.Find(_fleet, i => i.IsNew && ScopesOf(i.Layers).Except(_session.Scopes).Any()) is { } partial)
            throw new RolloutFailedException($"{partial} reads a layer that no instance read before. Roll out each layer on its own.");
    }
}
