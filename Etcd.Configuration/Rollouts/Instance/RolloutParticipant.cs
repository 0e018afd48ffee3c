using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reporting;
using Etcd.Protocol.Errors;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Rollouts.Instance;

/// <summary>The side of a provider that a <see cref="RolloutParticipant"/> drives.</summary>
internal interface ICandidateTarget
{
    /// <summary>Null without a host.</summary>
    HostHealth? Health { get; }

    /// <summary>Validates a candidate, and puts it in use if <paramref name="beforeUse"/> is given.</summary>
    /// <returns>A null state if it does not fit the current settings, which may be older or newer than it.</returns>
    Task<(CandidateState? State, string? Reason)> OfferAsync(Candidate candidate, Action? beforeUse, CancellationToken cancellation);

    /// <summary>Validates a candidate over the stored settings, also while another one runs. It changes and remembers nothing.</summary>
    /// <returns>A null state if it does not fit the current settings, which may be older or newer than it.</returns>
    Task<(CandidateState? State, string? Reason)> CheckAsync(Candidate candidate, CancellationToken cancellation);

    /// <summary>Fills in what the offered candidate does in this instance.</summary>
    RolloutReport WithEffects(RolloutReport report);

    /// <summary>Goes back to the current settings.</summary>
    /// <param name="mayBeCommitted">Whether to read the settings first, so that a committed candidate stays in effect without a gap.</param>
    /// <param name="cancellation">Cancels the call.</param>
    Task WithdrawAsync(bool mayBeCommitted, CancellationToken cancellation);
}

/// <summary>
/// A provider's part in rollouts: it validates each candidate, runs it while it is chosen, and reports. It needs nobody's word to go back: a
/// candidate runs only while reads confirm it, and never a second time.
/// </summary>
internal sealed class RolloutParticipant(
    IEtcdClient client, ReadLayers layers, ICandidateTarget target, StatusReporter reporter, EtcdConfigurationSource source, ILogger log)
{
    private const int EndedMax = 64;

    private readonly TimeProvider _clock = source.TimeProvider;
    private readonly CandidateFeed _feed = new(client, layers, source.TimeProvider);

    // A restore or a rollback of the store can bring an old candidate back.
    private readonly Queue<(string Id, string Reason)> _ended = new();
    private RolloutReport _report = RolloutReport.Of(reporter.ProviderId);
    private Candidate? _candidate;
    private HealthSampler? _sampler;
    private (bool IsChosen, bool IsControl) _baselineFor;
    private bool _isSampled;
    private long _confirmedAt;

    public CheckResponder Checks { get; } = new(client, layers, target, reporter, source.TimeProvider);

    private bool IsRunning => _report.State == CandidateState.Running;

    /// <summary>Call when the settings or the host have changed. Any thread.</summary>
    public void Reconsider()
    {
        if (Volatile.Read(ref _candidate) is not null)
            _feed.Ring();
    }

    public async Task RunAsync(CancellationToken cancellation)
    {
        if (!layers.All.All(RolloutKeys.HasMirror))
        {
            reporter.Report(_report with { Obstacle = "a prefix or key outside any folder" });
            return;
        }

        // A canary whose report vanishes was scaled in. One that stops because of a failure must look like a crash.
        reporter.KeepsReport = () => _sampler?.FailedWorker is not null;
        await Task.WhenAll(_feed.WatchAsync(Checks, cancellation), Checks.RunAsync(cancellation), FollowAsync(cancellation)).ConfigureAwait(false);
    }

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
                await RefuseAsync($"Trying it failed with {e.GetType()}.", cancellation).ConfigureAwait(false);
            }

            if (IsRunning && _sampler?.FailedWorker is { } worker)
                await RefuseAsync($"Its background service {worker} has failed.", cancellation).ConfigureAwait(false);
            if (IsRunning && _clock.GetElapsedTime(_confirmedAt) >= _candidate!.Patience)
                await RefuseAsync("It lost contact with etcd, and went back to the current settings.", cancellation).ConfigureAwait(false);

            reporter.Report(_report);
            TimeSpan pause = _isSampled ? _candidate!.Interval : failures > 0 ? Backoff.After(failures) : Timeout.InfiniteTimeSpan;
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
            await target.WithdrawAsync(_feed.MayBeCommitted, cancellation).ConfigureAwait(false);
            (_report, _sampler, _isSampled) = (RolloutReport.Of(_report.Provider), null, false);
        }

        _report = _report with { Obstacle = null, DeniedLayers = layers.WithoutRollouts };
        Volatile.Write(ref _candidate, candidate);
        if (candidate is null)
            return;

        if (_ended.FirstOrDefault(ended => ended.Id == candidate.Id).Reason is { } reason)
            _report = _report with { Id = candidate.Id, State = CandidateState.Refused, Reason = reason };
        else
            await TakePartAsync(candidate, cancellation).ConfigureAwait(false);
    }

    private async Task TakePartAsync(Candidate candidate, CancellationToken cancellation)
    {
        bool isChosen = candidate.Canaries.Contains(_report.Provider);
        bool isControl = candidate.Controls.Contains(_report.Provider);
        TimeSpan timeout = candidate.Patience / 4;
        bool isNew = _sampler is null || (_sampler.Health != target.Health && !IsRunning);
        HealthSampler sampler = _sampler = isNew ? new HealthSampler(target.Health) : _sampler!;
        if (sampler.Health is not null && (isNew || (_baselineFor != (isChosen, isControl) && (isChosen || isControl))))
        {
            // The checks may be slow, so the candidate is confirmed again before it is used.
            await sampler.TakeBaselineAsync(timeout, cancellation).ConfigureAwait(false);
            _baselineFor = (isChosen, isControl);
            _feed.Ring();
            return;
        }

        (CandidateState? state, string? reason) = await target.OfferAsync(candidate, isChosen ? sampler.Switch : null, cancellation).ConfigureAwait(false);
        _isSampled = isChosen || isControl;
        if (state == CandidateState.Refused || (state is null && IsRunning))
        {
            await RefuseAsync(reason, cancellation).ConfigureAwait(false);
        }
        else if (state is not null)
        {
            _report = target.WithEffects(_report with { Id = candidate.Id, State = state.Value });
            if (_isSampled)
                _report = _report with { WorseChecks = await FindWorseChecksAsync(sampler, timeout, cancellation).ConfigureAwait(false), Sample = _report.Sample + 1 };
            _report = sampler.WithSignals(_report);
        }
    }

    // Slow health checks must not delay a rollback, so a canary keeps following its candidate while they run.
    private async Task<IReadOnlyList<string>> FindWorseChecksAsync(HealthSampler sampler, TimeSpan timeout, CancellationToken cancellation)
    {
        Task<IReadOnlyList<string>> checks = sampler.FindWorseChecksAsync(timeout, cancellation);
        using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        Task rung = _feed.WaitAsync(Timeout.InfiniteTimeSpan, done.Token);
        await Task.WhenAny(checks, rung).ConfigureAwait(false);
        await done.CancelAsync().ConfigureAwait(false);
        await rung.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (rung.IsCompletedSuccessfully)
            _feed.Ring();
        return checks.IsCompleted ? await checks.ConfigureAwait(false) : _report.WorseChecks;
    }

    /// <summary>Takes the candidate back for good. Without a reason, its keys have changed: it was committed or overtaken.</summary>
    private async Task RefuseAsync(string? reason, CancellationToken cancellation)
    {
        if (_candidate is not { } candidate)
            return;
        if (reason is not null)
            ConfigurationLog.CandidateRefused(log, candidate.Id, reason);
        reason ??= "Its keys were changed.";
        End(reason);
        (_report, _isSampled) = (_report with { Id = candidate.Id, State = CandidateState.Refused, Reason = reason }, false);
        await target.WithdrawAsync(mayBeCommitted: false, cancellation).ConfigureAwait(false);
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
        _report = _report with { Obstacle = $"no permission to read '{string.Join("', '", layers.Current.Select(static layer => layer.EndsWith('/') ? RolloutKeys.Mirror(layer) : RolloutKeys.Candidate(layer)))}'; a grant is noticed within 30 s" };
        ConfigurationLog.NoRollouts(log, _report.Obstacle);
    }
}
