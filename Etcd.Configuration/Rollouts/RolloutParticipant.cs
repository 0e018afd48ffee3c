using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Reporting;
using Etcd.Protocol.Errors;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// A provider's side of a rollout: it validates each candidate, runs it while this provider is a canary, and reports its state.
/// It reverts without being told to: a candidate runs only while reads confirm that it exists, and never runs a second time.
/// </summary>
internal sealed partial class RolloutParticipant(
    IEtcdClient client, IReadOnlyList<string> layers, CandidateRunner runner,
    StatusReporter reporter, EffectReporter effects, EtcdConfigurationSource source, ILogger log)
    : IStateObserver
{
    private const int EndedMax = 64;

    private readonly TimeProvider _clock = source.TimeProvider;
    private readonly CandidateFeed _feed = new(client, layers, source.TimeProvider);

    // The candidates that have ended. They are remembered because a restore or a rollback of the store can bring one back.
    private readonly Queue<(string Id, string Reason)> _ended = new();
    private RolloutReport _report = RolloutReport.Of(reporter.ProviderId);
    private Candidate? _candidate;
    private CandidateOverlay? _shown;
    private (Task<CandidateOutcome> Offer, ReloadState? State)? _checked;
    private volatile ReloadState? _state;
    private HealthSampler? _sampler;
    private (bool IsChosen, bool IsControl) _baselineFor;
    private bool _isSampled;
    private long _confirmedAt;

    public CheckResponder Checks { get; } = new(client, layers, runner, reporter, source.TimeProvider);

    /// <summary>The health signals of the host; null until it is built.</summary>
    public HostHealth? Health { get; set; }

    private string? WorkerFailure => DescribeWorker(_sampler?.FailedWorker);

    private bool IsRunning => _report.State == CandidateState.Running;

    public void OnState(ReloadState state)
    {
        _state = state;
        if (Volatile.Read(ref _candidate) is not null || _initial is not null)
            _feed.Wake();
    }

    /// <summary>The report to leave behind if the host has failed with a candidate; otherwise null. Thread-safe.</summary>
    /// <param name="startFailure">Why the process ends, if that is known. It counts only if the process started with the candidate.</param>
    public RolloutReport? FinalReport(string? startFailure) => (WorkerFailure ?? FailureOfStart(startFailure)) is { } reason
        ? _report with { Id = _candidate?.Id, State = CandidateState.Refused, Reason = reason, IsStopping = true }
        : null;

    public async Task RunAsync(CancellationToken cancellation)
    {
        if (!layers.All(RolloutKeys.HasMirror))
        {
            reporter.Report(_report with { Obstacle = "a prefix or key outside any folder" });
            return;
        }

        await Task.WhenAll(_feed.WatchAsync(Checks, cancellation), Checks.RunAsync(cancellation), FollowAsync(cancellation)).ConfigureAwait(false);
    }

    private static string? DescribeWorker(string? failed) => failed is null ? null : $"Its background service {failed} has failed.";

    private async Task FollowAsync(CancellationToken cancellation)
    {
        for (int failures = 0; ;)
        {
            try
            {
                await StepAsync(cancellation).ConfigureAwait(false);
                failures = 0;
            }
            catch (EtcdException e)
            {
                failures++;
                OnReadFailed(e);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                ConfigurationLog.ListenerFailed(log, e);
                await RefuseAsync($"Trying it failed with {FailureCause.Of(e)}.", cancellation).ConfigureAwait(false);
            }

            if (IsRunning && WorkerFailure is { } failure)
                await RefuseAsync(failure, cancellation).ConfigureAwait(false);
            // Starting can take all the CPU time that a container has.
            if (IsRunning && _report.NotReady is null && _clock.GetElapsedTime(_confirmedAt) >= _candidate!.Patience)
                await RefuseAsync("It lost contact with etcd, and went back to the current settings.", cancellation).ConfigureAwait(false);

            NoteInitialCandidate();
            reporter.Report(_report);
            TimeSpan pause = _isSampled ? _candidate!.Interval : failures > 0 ? Backoff.Default.After(failures) : Timeout.InfiniteTimeSpan;
            await _feed.WaitAsync(pause, cancellation).ConfigureAwait(false);
        }
    }

    private async Task StepAsync(CancellationToken cancellation)
    {
        long asked = _clock.GetTimestamp();
        // Short attempts, so that a canary gets past a member that hangs.
        Candidate? candidate = await _feed.ReadAsync(_isSampled ? _candidate!.Patience / 4 : source.LoadTimeout, cancellation).ConfigureAwait(false);
        _confirmedAt = asked;
        if (candidate?.Id != _candidate?.Id)
        {
            End("It has run this candidate before.");
            await runner.WithdrawAsync(_feed.MayBeCommitted, cancellation).ConfigureAwait(false);
            (_report, _sampler, _isSampled, _shown, _checked) = (RolloutReport.Of(_report.Provider), null, false, null, null);
            NoteInitialCandidate();
        }

        _report = _report with { Obstacle = null };
        Volatile.Write(ref _candidate, candidate);
        if (candidate is null)
            return;

        if (_ended.FirstOrDefault(ended => ended.Id == candidate.Id).Reason is { } reason)
            _report = _report with { Id = candidate.Id, State = CandidateState.Refused, Reason = reason };
        else if (_report.StartedWith == candidate.Id)
            await SampleSinceStartAsync(candidate, cancellation).ConfigureAwait(false);
        else
            await ParticipateAsync(candidate, cancellation).ConfigureAwait(false);
    }

    private async Task ParticipateAsync(Candidate candidate, CancellationToken cancellation)
    {
        bool isChosen = candidate.Canaries.Contains(_report.Provider);
        bool isControl = candidate.Controls.Contains(_report.Provider);
        TimeSpan timeout = candidate.Patience / 4;
        bool isNew = _sampler is null || (_sampler.Health != Health && !IsRunning);
        HealthSampler sampler = _sampler = isNew ? new HealthSampler(Health) : _sampler!;
        if (sampler.Health is not null && (isNew || (_baselineFor != (isChosen, isControl) && (isChosen || isControl))))
        {
            // The health checks may be slow, so the candidate is read again before it is used.
            await sampler.TakeBaselineAsync(timeout, cancellation).ConfigureAwait(false);
            _baselineFor = (isChosen, isControl);
            _feed.Wake();
            return;
        }

        // The candidate of a restart may be meant for another version, so the running one does not even validate it.
        CandidateOutcome candidateOutcome = candidate.Restart is not null ? new(CandidateState.Valid)
            : await RunOrValidateAsync(candidate, isChosen ? sampler : null, cancellation).ConfigureAwait(false);
        _isSampled = isChosen || isControl;
        if (candidateOutcome.State == CandidateState.Refused || (candidateOutcome.State is null && _shown is not null))
        {
            await RefuseAsync(candidateOutcome.Reason, cancellation).ConfigureAwait(false);
        }
        else if (candidateOutcome.State is { } state)
        {
            _report = effects.DescribeCandidate(
                _report with { Id = candidate.Id, State = state }, runner.OverlayOf(candidate).Keys, candidateOutcome.Settings);
            if (_isSampled)
            {
                IReadOnlyList<string>? worse =
                    await UnlessWokenAsync(sampler.FindWorseChecksAsync(timeout, cancellation), cancellation).ConfigureAwait(false);
                _report = _report with { WorseChecks = worse ?? _report.WorseChecks, Sample = _report.Sample + 1 };
            }

            _report = sampler.WithSignals(_report) with
            {
                Build = candidate.Restart is null ? null : source.BuildId,
                Baseline = isControl && candidate.Restart is { IsOpen: false } ? sampler.DescribeBaseline() : null,
            };
        }
    }

    /// <summary>With a sampler, puts the candidate in use. Otherwise only validates it, once for each state.</summary>
    private async Task<CandidateOutcome> RunOrValidateAsync(Candidate candidate, HealthSampler? sampler, CancellationToken cancellation)
    {
        if (_shown is null && sampler is not null)
        {
            CandidateOverlay overlay = runner.OverlayOf(candidate, sampler);
            if (await runner.ShowAsync(overlay, cancellation).ConfigureAwait(false) is { } obstacle)
                return obstacle;
            _shown = overlay;
        }

        if (_shown is not null)
            return _shown.Outcome;

        ReloadState? state = _state;
        if (_checked is not { } last || (last.Offer.IsCompleted && !ReferenceEquals(last.State, state)))
            _checked = (runner.CheckAsync(candidate, cancellation), state);
        return await UnlessWokenAsync(_checked.Value.Offer, cancellation).ConfigureAwait(false) ?? new(null);
    }

    // The application's validators and health checks must delay neither a rollback nor the next rollout.
    private async Task<T?> UnlessWokenAsync<T>(Task<T> work, CancellationToken cancellation)
        where T : class
    {
        if (!work.IsCompleted)
        {
            using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            Task rung = _feed.WaitAsync(Timeout.InfiniteTimeSpan, done.Token);
            await Task.WhenAny(work, rung).ConfigureAwait(false);
            await done.CancelAsync().ConfigureAwait(false);
            await rung.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            if (rung.IsCompletedSuccessfully)
                _feed.Wake();
        }

        return work.IsCompleted ? await work.ConfigureAwait(false) : null;
    }

    /// <summary>
    /// Withdraws the candidate permanently. A null reason means that its keys have changed, because it was committed or superseded.
    /// </summary>
    private async Task RefuseAsync(string? reason, CancellationToken cancellation)
    {
        if (_candidate is not { } candidate)
            return;
        if (reason is not null)
            ConfigurationLog.CandidateRefused(log, candidate.Id, reason);
        reason ??= "Its keys were changed.";
        End(reason);
        (_report, _isSampled) = (_report with { Id = candidate.Id, State = CandidateState.Refused, Reason = reason }, false);
        await runner.WithdrawAsync(mayBeCommitted: false, cancellation).ConfigureAwait(false);
    }

    private void End(string reason)
    {
        if (_candidate is not { } candidate || _ended.Any(ended => ended.Id == candidate.Id))
            return;
        _ended.Enqueue((candidate.Id, reason));
        if (_ended.Count > EndedMax)
            _ended.Dequeue();
    }

    private void OnReadFailed(EtcdException failure)
    {
        if (failure.ErrorId != EtcdErrorId.PermissionDenied || _report.Obstacle is not null)
            return;
        IEnumerable<string> needed = layers.Select(static layer => layer.EndsWith('/') ? RolloutKeys.Mirror(layer) : RolloutKeys.Candidate(layer));
        _report = _report with { Obstacle = $"no permission to read '{string.Join("', '", needed)}'; a grant is noticed within 30 s" };
        ConfigurationLog.NoRollouts(log, _report.Obstacle);
    }
}
