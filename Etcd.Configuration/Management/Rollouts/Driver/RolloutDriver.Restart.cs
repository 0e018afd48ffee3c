using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Runs a rollout by restart up to its commit. The platform replaces the instances, and this only watches and judges.</summary>
internal sealed partial class RolloutDriver
{
    private RestartOffer? _offer;

    // The number of instances at the start. As many will report their health.
    private int _replacedCount;

    /// <summary>Call it before the candidate is first published.</summary>
    private void PrepareRestart()
    {
        (_offer, _replacedCount) = (new(IsOpen: false, new Dictionary<string, HostBaseline>(), []), Participants.Count());
        _canaries.ChooseControls(Participants);
    }

    private async Task RestartAsync(RestartRun restart, CancellationToken cancellation)
    {
        FleetInstance[] predecessors = await CollectBaselinesAsync(cancellation).ConfigureAwait(false);
        var baselines = predecessors.Where(static i => i.Health?.Baseline is not null).GroupBy(static i => i.Service)
            .ToDictionary(static service => service.Key, static service => HostBaseline.Merge(service.Select(static i => i.Health!.Baseline!)));
        (_offer, _template, _progress) = (new(IsOpen: true, baselines, []), null, _progress with { Phase = EtcdRolloutPhase.Baking, Stage = 1 });
        AddEvent("Instances that start now take the candidate. Running the program.");
        while (_published.Candidate != Template())
            await PollAsync(cancellation).ConfigureAwait(false);

        restart.Start();
        Dictionary<string, StageJudge> judges = await ReplaceAndBakeAsync(predecessors, restart, cancellation).ConfigureAwait(false);
        ConcludeStage("The new instances", 1, judges);
    }

    // An instance that does not respond is no obstacle, because this rollout may be what repairs it.
    private async Task<FleetInstance[]> CollectBaselinesAsync(CancellationToken cancellation)
    {
        _published = (_progress, Template());
        WarnOfUnknownEffects();
        for (TimeSpan waited = default; waited <= options.Patience / 2 && _fleet.Any(i => i.IsUnproven || IsAwaited(i));)
            waited += await PollAsync(cancellation).ConfigureAwait(false);
        RequireNoOtherRollout();
        WarnOfOutsiders(_fleet.Where(static i => i.IsUnproven));
        return [.. Participants];

        bool IsAwaited(FleetInstance instance) =>
            instance.Role == EtcdRolloutRole.Pending || (instance.Providers.Any(_canaries.Controls.Contains) && instance.Health is { Sample: 0 });
    }

    /// <summary>Returns once the new instances have replaced all old ones, and have stayed healthy for the bake time.</summary>
    private async Task<Dictionary<string, StageJudge>> ReplaceAndBakeAsync(FleetInstance[] predecessors, RestartRun restart, CancellationToken cancellation)
    {
        var replacement = new Replacement(predecessors, needsAllServices: !options.AllowsUntried);
        Dictionary<string, StageJudge> judges = [];
        Bake? bake = null;
        FleetInstance[] baking = [];
        for (TimeSpan observed = default, stalled = default; ;)
        {
            TimeSpan waited = await PollAsync(cancellation).ConfigureAwait(false);
            observed += waited;
            bool hasAdvanced = replacement.Update([.. Participants], waited, Patience);
            if (replacement.OldBuilds.Count > _offer!.OldBuilds.Count)
                (_offer, _template) = (_offer with { OldBuilds = [.. replacement.OldBuilds] }, null);
            if (restart.Failure is { } failure)
                throw new RolloutFailedException(failure, EtcdSettingsFailure.RestartFailed);

            // An instance that starts or stops during the bake does not begin it again, or it might never end.
            bool continuesBake = bake is not null && replacement.Old.All(static i => i.IsNew && i.IsStopping);
            if ((continuesBake ? null : DescribeWait(replacement, restart)) is { } awaited)
            {
                (bake, stalled) = (null, hasAdvanced ? default : stalled + waited);
                _progress = _progress with { WaitsFor = awaited, BakesUntil = null };
                if (stalled > options.RestartTimeout)
                    throw await GiveUpAsync(awaited, restart).ConfigureAwait(false);
            }
            else if (bake is null)
            {
                (bake, baking) = (BeginBake(), replacement.New);
                AddEvent($"No old instance is left, and {CountInstances(baking.Length)} started with the candidate: {ListNames(baking)}.");
            }

            RequireSurvivors(bake is null ? [] : baking, replacement.New);
            bool hasBaked = bake?.IsOver(IsPromoted(1), replacement.Samples) == true;
            foreach (IGrouping<string, FleetInstance> service in replacement.New.GroupBy(static i => i.Service))
            {
                if (!judges.TryGetValue(service.Key, out StageJudge? judge))
                    judges[service.Key] = judge = StageJudge.ForRestart(service.Key, predecessors.Where(i => i.Service == service.Key), options);
                judge.Observe(observed, [.. service], ControlsOf(service.Key), hasBaked);
            }

            // A service that had only a short-lived instance has nothing left to judge.
            foreach (string gone in judges.Keys.Except(replacement.New.Select(static i => i.Service)).ToArray())
                judges.Remove(gone);
            if (HasPassed("The stage", judges, hasBaked ? bake : null))
                return judges;
        }
    }

    /// <summary>What must still happen before the bake; null for nothing.</summary>
    private static string? DescribeWait(Replacement replacement, RestartRun restart)
    {
        if (Array.Find(replacement.New, static i => i.NotReady is not null) is { } starting)
            return $"{starting} to become ready ({starting.NotReady})";
        if (replacement.Old.Length > 0)
            return $"{ListNames(replacement.Old)} to be replaced";
        if (replacement.MissingServices.Any() || replacement.New.Length == 0)
            return $"an instance{(replacement.MissingServices.Any() ? $" of {ListNames(replacement.MissingServices)}" : "")} to start with the candidate";
        return restart.IsRunning || restart.Failure is not null ? "the program to exit" : null;
    }

    private async Task<RolloutFailedException> GiveUpAsync(string awaited, RestartRun restart)
    {
        string advice = restart.IsRunning
            ? "The program was stopped."
            : $"The program must restart every service that reads these settings, and each must report that it reads '{_prefix}'.";
        await restart.DisposeAsync().ConfigureAwait(false);
        return new($"Waited {options.RestartTimeout.TotalSeconds:0.#} s for {awaited}. {advice}", EtcdSettingsFailure.Timeout);
    }

    // A scale-in stops some instances. A candidate that makes its hosts shut down stops all.
    private static void RequireSurvivors(FleetInstance[] baking, FleetInstance[] current)
    {
        HashSet<string> running = [.. current.SelectMany(static i => i.Providers)];
        foreach (IGrouping<string, FleetInstance> service in baking.GroupBy(static i => i.Service))
        {
            FleetInstance[] stopped = [.. service.Where(i => !i.Providers.Any(running.Contains))];
            if (2 * stopped.Length > service.Count())
                throw new RolloutFailedException($"{ListNames(stopped)} stopped while running the candidate.", EtcdSettingsFailure.Unhealthy);
        }
    }

    /// <summary>The program may deploy a new version, so it runs even if no setting changes.</summary>
    private async Task<EtcdRolloutProgress> RestartUnchangedAsync(long revision, CancellationToken cancellation)
    {
        AddEvent("No setting changes, so there is nothing to judge. Running the program.");
        ReportProgress();
        var restart = new RestartRun(options, clock);
        restart.Start();
        string? failure = await restart.FinishAsync(cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return failure is null
            ? _progress with { Phase = EtcdRolloutPhase.Committed, Revision = revision }
            : RolloutRecords.Aborted(_progress, failure, EtcdSettingsFailure.RestartFailed);
    }
}
