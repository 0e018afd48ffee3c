using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Runs a rollout by restart up to its commit. The platform replaces the instances, and this only watches and judges.</summary>
internal sealed partial class RolloutDriver
{
    private RestartOffer? _offer;
    private Replacement? _replacement;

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
        WarnOfMissingInstances(predecessors);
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
    private async Task<Dictionary<string, StageJudge>> ReplaceAndBakeAsync(
        FleetInstance[] predecessors, RestartRun restart, CancellationToken cancellation)
    {
        Replacement replacement = _replacement = new(predecessors, needsAllServices: !options.AllowsUntried);
        Dictionary<string, StageJudge> judges = [];
        Bake? bake = null;
        FleetInstance[] baking = [];
        for (TimeSpan observed = default, stalled = default; ;)
        {
            TimeSpan waited = await PollAsync(cancellation).ConfigureAwait(false);
            int successors = replacement.Successors;
            (observed, stalled) = (observed + waited, replacement.Update([.. Participants], waited, Patience) ? default : stalled);
            if (replacement.OldBuilds.Count > _offer!.OldBuilds.Count)
                (_offer, _template) = (_offer with { OldBuilds = [.. replacement.OldBuilds] }, null);
            if (restart.Failure is { } failure)
                throw new RolloutFailedException(failure, EtcdSettingsFailure.RestartFailed);

            // A platform may stop the last old instance before it starts the successor, which then needs a bake too. Further instances
            // do not begin the bake again, or it might never end.
            if (replacement.Successors > successors || !replacement.Old.All(static i => i.IsNew && i.IsStopping))
                (bake, _progress) = (null, _progress with { BakesUntil = null });
            if (bake is null && DescribeWait(replacement, restart) is null)
            {
                (bake, baking) = (BeginBake(), [.. replacement.New.Where(i => replacement.IsDeployed(i.Service))]);
                AddEvent(
                    $"The bake begins, with {CountInstances(replacement.New.Length)} that started with the candidate: {ListNames(replacement.New)}.");
            }

            bool isOver = bake?.IsOver(IsPromoted(1), replacement.Samples) == true;
            _progress = _progress with
            {
                WaitsFor = bake is null ? DescribeWait(replacement, restart)
                    : DescribeUnready(replacement.New.Where(bake.HasEndedWith).Concat(replacement.UnreadySuccessors)),
            };
            if (_progress.WaitsFor is { } awaited && (stalled += waited) > options.RestartTimeout)
                throw await GiveUpAsync(awaited, replacement, restart).ConfigureAwait(false);

            RequireSurvivors(bake is null ? [] : baking, replacement.New);
            bool hasBaked = isOver && _progress.WaitsFor is null;
            judges = replacement.New.GroupBy(static i => i.Service).ToDictionary(static service => service.Key, service =>
            {
                StageJudge judge = judges.GetValueOrDefault(service.Key) ?? StageJudge.ForRestart(service.Key, predecessors, options);
                judge.Observe(observed, [.. service], ControlsOf(service.Key), hasBaked);
                return judge;
            });
            if (HasPassed("The stage", judges, hasBaked ? bake : null))
                return judges;
        }
    }

    /// <summary>What must still happen before the bake; null for nothing.</summary>
    private static string? DescribeWait(Replacement replacement, RestartRun restart)
    {
        if (DescribeUnready(replacement.New.Concat(replacement.UnreadySuccessors)) is { } unready)
            return unready;
        if (replacement.Old.Length > 0)
            return $"{ListNames(replacement.Old)} to be replaced";
        if (replacement.MissingServices.Any() || replacement.New.Length == 0)
        {
            return $"an instance{(replacement.MissingServices.Any() ? $" of {ListNames(replacement.MissingServices)}" : "")} "
                + "to start with the candidate";
        }
        return restart.IsRunning || restart.Failure is not null ? "the program to exit" : null;
    }

    private static string? DescribeUnready(IEnumerable<FleetInstance> instances) =>
        instances.FirstOrDefault(static i => i.NotReady is not null) is { } starting ? $"{starting} to become ready ({starting.NotReady})" : null;

    private async Task<RolloutFailedException> GiveUpAsync(string awaited, Replacement replacement, RestartRun restart)
    {
        string advice = restart.IsRunning ? " The program was stopped."
            : DescribeUnready(replacement.New.Concat(replacement.UnreadySuccessors)) is not null ? ""
            : $" The program must restart every service that reads these settings, and each must start and report that it reads '{_prefix}'.";
        await restart.DisposeAsync().ConfigureAwait(false);
        return new($"Waited {options.RestartTimeout.TotalSeconds:0.#} s for {awaited}.{advice}", EtcdSettingsFailure.Timeout);
    }

    // An instance that never reports has not seen the candidate, so its absence says nothing about that.
    private void WarnOfMissingInstances(FleetInstance[] predecessors)
    {
        foreach ((string service, int before) in predecessors.CountBy(static i => i.Service))
        {
            int now = Participants.Count(i => i.Service == service);
            if (now < before)
                AddEvent($"Warning: {service} had {CountInstances(before)}, and now has {now}.");
        }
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
    /// <returns>The end of the rollout if the program has failed, or has left instances on an aborted candidate; otherwise null.</returns>
    private async Task<EtcdRolloutProgress?> RestartUnchangedAsync(CancellationToken cancellation)
    {
        AddEvent("Running the program. There is no candidate, so the instances that it starts are not judged.");
        ReportProgress();
        var restart = new RestartRun(options, clock);
        restart.Start();
        string? failure = await restart.FinishAsync(cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        if (failure is not null)
            return RolloutRecords.Aborted(_progress, failure, EtcdSettingsFailure.RestartFailed);

        // Importing the stored file is how one recovers from a killed command.
        int fewest = int.MaxValue;
        for (long advancedAt = clock.GetTimestamp(); ;)
        {
            await Task.Delay(options.Interval, clock, cancellation).ConfigureAwait(false);
            string[] left = [.. (await store.GetInstancesAsync(cancellation).ConfigureAwait(false))
                .Where(static r => r.AbandonedRolloutId is not null).Select(NameOf)];
            if (left.Length == 0)
                return null;
            if (left.Length < fewest)
            {
                (fewest, advancedAt) = (left.Length, clock.GetTimestamp());
                AddEvent($"Waiting for {ListNames(left)} to be replaced.");
                ReportProgress();
            }

            if (clock.GetElapsedTime(advancedAt) > options.RestartTimeout)
            {
                return RolloutRecords.Aborted(
                    _progress, $"{ListNames(left)} started with an aborted candidate, and must still be restarted.", EtcdSettingsFailure.Timeout);
            }
        }
    }
}
