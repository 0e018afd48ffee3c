using Etcd.Client;
using Etcd.Configuration.Management;

namespace Etcd.Configuration.Rollouts.Driver;

/// <summary>The check and the stages.</summary>
internal sealed partial class RolloutDriver
{
    // Enough for a comparison. Each one runs its health checks and writes a report per interval.
    private const int ControlsMax = 20;

    // With more canaries the interval grows, which bounds the load on etcd.
    private const int ReportsPerInterval = 250;

    // The chosen providers: the name of each one's instance, its latest sample, and how long the driver has polled without a newer one.
    private readonly Dictionary<string, (string Instance, long Sample, TimeSpan Silence)> _canaries = [];
    private HashSet<string> _controls = [];
    private (EtcdRolloutProgress? Progress, Candidate? Candidate) _published;
    private Candidate? _template;

    private TimeSpan Interval => options.Interval * Math.Max(1.0, (double)_canaries.Count / ReportsPerInterval);

    private TimeSpan Patience => options.Patience + (2 * (Interval - options.Interval));

    private IEnumerable<FleetInstance> Chosen => _fleet.Where(i => i.Providers.Any(_canaries.ContainsKey));

    private Candidate Template() =>
        _template ??= new(_progress.Id, "", []) { Canaries = [.. _canaries.Keys], Controls = [.. _controls], Interval = Interval, Patience = Patience };

    private async Task CheckAsync(CancellationToken cancellation)
    {
        _published = (_progress, Template());
        for (TimeSpan waited = default; _fleet.Where(static i => i.Role == EtcdRolloutRole.Pending).ToArray() is [_, ..] pending;)
        {
            // Reports of a rollout that has just ended take a moment to clear.
            if (waited > options.Patience / 2 && pending.Where(static i => i.IsInAnotherRollout).ToArray() is [_, ..] busy)
                throw new RolloutFailedException($"Another rollout is in progress on {Names(busy)}. An instance takes part in one at a time.");
            if (waited > options.CheckTimeout)
                throw new RolloutFailedException($"{Names(pending)} did not validate the candidate within {options.CheckTimeout.TotalSeconds:0.#} s.");
            waited += await PollAsync(cancellation).ConfigureAwait(false);
        }

        if (!Participants.Any())
            throw new RolloutFailedException("All instances have stopped during the check.");
        Say($"{Instances(Participants.Count())} accepted the candidate.");
    }

    private async Task RunStageAsync(int stage, CancellationToken cancellation)
    {
        string name = $"Stage {stage} of {options.Stages.Count} ({options.Stages[stage - 1]})";
        var judges = Participants.GroupBy(static i => i.Service)
            .ToDictionary(static service => service.Key, static service => new StageJudge(service.Key, service.Where(static i => i.Role == EtcdRolloutRole.Canary)));
        if (Choose(options.Stages[stage - 1]) is not [_, ..] added)
        {
            Say($"{name} adds no instance, and is skipped.");
            return;
        }

        _progress = _progress with { Phase = EtcdRolloutPhase.Baking, Stage = stage, BakesUntil = null };
        Say($"{name}: {Chosen.Count()} of {Instances(Participants.Count())} run the candidate. New: {Names(added)}.");
        while (Chosen.Any(static i => i.Role != EtcdRolloutRole.Canary))
            await PollAndJudgeAsync().ConfigureAwait(false);

        _progress = _progress with { BakesUntil = clock.GetUtcNow() + options.Bake };
        long start = clock.GetTimestamp();
        while (clock.GetElapsedTime(start) < options.Bake && !IsPromoted())
            await PollAndJudgeAsync().ConfigureAwait(false);

        // A canary that has just crashed still has its report. The next sample may have been on its way, but not the one after it.
        var seen = _canaries.ToDictionary(static c => c.Key, static c => c.Value.Sample);
        for (TimeSpan waited = default; _canaries.Any(c => c.Value.Sample < seen[c.Key] + 2) || (judges.Values.Any(static j => j.IsInDoubt) && waited < Patience);)
            waited += await PollAndJudgeAsync().ConfigureAwait(false);

        if (judges.Values.Select(static judge => judge.Conclude()).FirstOrDefault(static reason => reason is not null) is { } failure)
            throw new RolloutFailedException(failure);
        foreach (string service in judges.Where(static judge => judge.Value.Calls.Total == 0).Select(static judge => judge.Key))
            Say($"Warning: {service} saw no traffic in stage {stage}, so only its health checks count.");
        foreach ((string service, StageJudge judge) in judges.Where(static judge => judge.Value.Calls.FailureRate >= 0.5))
            Say($"Warning: {judge.Calls} calls of {service} failed in stage {stage}. That is not significantly worse than without the candidate.");
        Say($"{name} {(IsPromoted() ? "was promoted" : "passed")}: {Calls.Sum(judges.Values.Select(static judge => judge.Calls))} calls failed in this stage.");

        bool IsPromoted() => _promotion == RolloutKeys.PromoteAll || _promotion == $"{stage}";

        async Task<TimeSpan> PollAndJudgeAsync()
        {
            TimeSpan waited = await PollAsync(cancellation).ConfigureAwait(false);
            foreach ((string service, StageJudge judge) in judges)
            {
                FleetInstance[] canaries = [.. Chosen.Where(i => i.Service == service && i.Role == EtcdRolloutRole.Canary)];
                FleetInstance[] controls = [.. _fleet.Where(i => i.Service == service && i.Role == EtcdRolloutRole.Current && i.Providers.Any(_controls.Contains))];
                if (judge.Observe(canaries, controls) is { } reason)
                    throw new RolloutFailedException(reason);
            }

            return waited;
        }
    }

    /// <summary>Adds canaries up to a stage's size. Healthy instances with traffic go first, because only they can show a difference.</summary>
    private FleetInstance[] Choose(EtcdRolloutStage stage)
    {
        List<FleetInstance> added = [];
        HashSet<string> controls = [];
        foreach (IGrouping<string, FleetInstance> service in Participants.GroupBy(static i => i.Service))
        {
            FleetInstance[] free = [.. service.Where(static i => i.Role == EtcdRolloutRole.Current).OrderBy(static i => (i.WasUnhealthy, i.Calls.Total == 0))];
            int missing = Math.Max(0, stage.SizeFor(service.Count()) - service.Count(static i => i.Role == EtcdRolloutRole.Canary));
            added.AddRange(free.Take(missing));
            controls.UnionWith(free.Skip(missing).Take(ControlsMax).SelectMany(static i => i.Providers));
        }

        if (added.Count == 0)
            return [];

        foreach ((FleetInstance instance, RolloutReport part) in added.SelectMany(static i => i.Parts, static (i, part) => (i, part)))
            _canaries[part.Provider] = (instance.ToString(), part.Sample, default);
        (_controls, _template) = (controls, null);
        return [.. added];
    }

    /// <summary>Publishes what is new, waits, and reads the reports. The lease bounds how long it retries.</summary>
    /// <returns>The time that counts against the instances: none of an outage.</returns>
    /// <exception cref="RolloutFailedException">An instance refuses the candidate, a canary is gone, or the rollout was aborted.</exception>
    /// <exception cref="EtcdSettingsConflictException">One of the keys was changed.</exception>
    private async Task<TimeSpan> PollAsync(CancellationToken cancellation)
    {
        long start = clock.GetTimestamp();
        try
        {
            // An instance that has started since may read another layer.
            bool isNew = _published.Candidate != Template() || Scopes.Except(_session.Scopes).Any();
            if (isNew || _published.Progress?.Events != _progress.Events || _published.Progress.BakesUntil != _progress.BakesUntil)
            {
                Tell();
                await _session.PublishAsync(_progress, isNew ? Template() : null, Scopes, null, cancellation).ConfigureAwait(false);
                _published = (_progress, Template());
            }

            await Task.Delay(options.Interval / 2, clock, cancellation).ConfigureAwait(false);
            IReadOnlyList<EtcdInstanceReport> reports = await store.GetInstancesAsync(cancellation).ConfigureAwait(false);
            // After the reports: if these show no other cause, a canary went back for its own reasons.
            (bool isOn, _promotion) = await _session.ReadAsync(cancellation).ConfigureAwait(false);
            if (!isOn)
                throw new RolloutFailedException(options.Stages.Count == 0 ? "The check was aborted." : RolloutRecords.DriverGone);
            _plan.ChangesFor(await FolderSnapshot.ReadAsync(client.Kv, _prefix, 0, cancellation).ConfigureAwait(false));
            _fleet = FleetInstance.Of(reports, _progress.Id, _progress.Keys);
        }
        catch (EtcdException e) when (IsPassing(e))
        {
            await Task.Delay(options.Interval / 2, clock, cancellation).ConfigureAwait(false);
            return TimeSpan.Zero;
        }

        Tell();
        var waited = TimeSpan.FromTicks(Math.Min(clock.GetElapsedTime(start).Ticks, Patience.Ticks / 4));
        if (_fleet.FirstOrDefault(static i => i.Refusal is not null) is { } refuser)
            throw new RolloutFailedException($"{refuser} {(refuser.Providers.Any(_canaries.ContainsKey) ? "dropped" : "rejected")} the candidate: {refuser.Refusal}");
        RequireCanaries(waited);
        return waited;
    }

    private void RequireCanaries(TimeSpan waited)
    {
        ILookup<string, RolloutReport> reports = _fleet.SelectMany(static i => i.Parts).ToLookup(static part => part.Provider);
        foreach ((string provider, (string instance, long sample, TimeSpan silence)) in _canaries.ToArray())
        {
            RolloutReport report = reports[provider].FirstOrDefault() ?? throw new RolloutFailedException($"{instance} stopped while it ran the candidate.");
            bool isAlive = report.Sample != sample && report.State == CandidateState.Running;
            if (!isAlive && silence + waited > Patience)
                throw new RolloutFailedException($"{instance} has not reported for {Patience.TotalSeconds:0.#} s. It has crashed, hangs or is cut off.");
            _canaries[provider] = (instance, report.Sample, isAlive ? default : silence + waited);
        }
    }
}
