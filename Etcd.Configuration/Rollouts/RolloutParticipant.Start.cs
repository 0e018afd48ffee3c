using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// The side of a process that starts during a rollout by restart. It reports before the application can read the candidate, so a
/// start that the candidate breaks never goes unnoticed.
/// </summary>
internal sealed partial class RolloutParticipant
{
    private const string HostIsStarting = "its host has not started";

    // The candidate that the process started with, until its values are stored.
    private volatile CandidateOverlay? _initial;
    private bool _hasLoggedAbandonment;

    // A process that ends before its host begins to start may be a tool, such as a migration.
    private volatile bool _hasHostBegun;

    /// <summary>See <see cref="RolloutReport.AbandonedStart"/>. Thread-safe.</summary>
    public string? AbandonedStart => _report.AbandonedStart;

    /// <summary>Returns the candidate that a process with these keys should start with, if any.</summary>
    public async Task<Candidate?> FindOfferAsync(StoreView view, CancellationToken cancellation)
    {
        if (!layers.All(RolloutKeys.HasMirror))
            return null;
        // At the view's revision, so that no commit can fall between the two reads.
        if (await TryReadAsync(view.Revision, cancellation).ConfigureAwait(false) is not { Restart.IsOpen: true } candidate)
            return null;
        CandidateOverlay overlay = runner.OverlayOf(candidate);
        return overlay.Keys.Any() && overlay.Fits(view) && !candidate.Restart.OldBuilds.Contains(source.BuildId) ? candidate : null;
    }

    /// <summary>Reports that the process starts with a candidate. Call it before <see cref="RunAsync"/>.</summary>
    /// <returns>Null if the report has failed, or the candidate has ended.</returns>
    public async Task<IOverlay?> TryTakeAsync(Candidate candidate, long revision, CancellationToken cancellation)
    {
        RolloutReport starting =
            _report with { Id = candidate.Id, State = CandidateState.Running, StartedWith = candidate.Id, NotReady = HostIsStarting };
        Task<bool> reported = reporter.ReportEarlyAsync(revision, starting);
        await ((Task)reported).WaitAsync(source.LoadTimeout, _clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        // The candidate still exists after the report, so a driver that aborts it will find this instance.
        bool isReported = reported.IsCompleted && await reported.ConfigureAwait(false);
        if (!isReported || (await TryReadAsync(0, cancellation).ConfigureAwait(false))?.Id != candidate.Id)
        {
            reporter.Report(_report);
            return null;
        }

        (_report, _candidate, _isSampled, _confirmedAt) = (starting, candidate, true, _clock.GetTimestamp());
        return _initial = runner.OverlayOf(candidate);
    }

    public void OnHostStarting()
    {
        _hasHostBegun = true;
        if (_initial is not null)
            Health?.FindWorkers();
    }

    private async Task<Candidate?> TryReadAsync(long revision, CancellationToken cancellation)
    {
        try
        {
            return await _feed.ReadAtAsync(revision, source.LoadTimeout, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException)
        {
            // With the stored settings, this is one more instance that the rollout must see replaced.
            return null;
        }
    }

    private async Task SampleSinceStartAsync(Candidate candidate, CancellationToken cancellation)
    {
        if (_initial is not { Outcome.State: CandidateState.Running } initial)
        {
            await RefuseAsync(null, cancellation).ConfigureAwait(false);
            return;
        }

        if (Health is { HasStarted: true } health)
        {
            HealthSampler sampler = _sampler ??= HealthSampler.SinceStart(health, candidate.Restart?.Baselines.GetValueOrDefault(source.ReportAs!));
            IReadOnlyList<string>? worse =
                await UnlessWokenAsync(sampler.FindWorseChecksAsync(candidate.Patience / 4, cancellation), cancellation).ConfigureAwait(false);
            RolloutReport next = sampler.WithSignals(effects.DescribeStart(_report, initial.Keys));

            // A health check may fail while an instance warms up. It counts once it has passed, or the platform sends calls regardless.
            bool hasCalls = next.Signals.GetValueOrDefault(SignalNames.Http).Candidate.Total > 0;
            _report = next.NotReady is null || worse is [] || (hasCalls && worse is not null)
                ? next with { NotReady = null, WorseChecks = worse ?? next.WorseChecks }
                : next with { NotReady = worse is [var check, ..] ? $"its health check '{check}' has not passed" : next.NotReady };
        }

        // A tool's entry assembly is no version of the service.
        _report = _report with { Sample = _report.Sample + 1, Build = _hasHostBegun ? source.BuildId : null };
    }

    private string? FailureOfStart(string? known)
    {
        if (_initial is null || !IsRunning)
            return null;

        // A worker may fail before the first sample. A host that is told to stop during its start has not failed.
        bool hasHostFailed = _hasHostBegun && Health is { HasStarted: false, IsStopping: false };
        return DescribeWorker(_hasHostBegun ? Health?.FailedWorkers.FirstOrDefault() : null)
            ?? known ?? (hasHostFailed ? "Its host failed to start; see its log." : null);
    }

    private void NoteInitialCandidate()
    {
        if (_initial is { } initial && runner.View is { } view && initial.IsStoredIn(view))
            _initial = null;
        _report = _report with { StartedWith = _initial?.Id };
        if (_report.AbandonedStart is { } id && !_hasLoggedAbandonment)
        {
            _hasLoggedAbandonment = true;
            ConfigurationLog.StartAbandoned(log, id);
        }
    }
}
