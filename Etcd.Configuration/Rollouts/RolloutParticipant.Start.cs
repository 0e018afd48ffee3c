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

    /// <summary>Whether the host has begun to start. A process that ends before that may be a tool, such as a migration.</summary>
    public bool HasHostBegun { private get; set; }

    /// <summary>See <see cref="RolloutReport.AbandonedStart"/>. Thread-safe.</summary>
    public string? AbandonedStart => _report.AbandonedStart;

    /// <summary>Returns the candidate to start with, if any. Call it before <see cref="RunAsync"/>.</summary>
    public async Task<IOverlay?> FindInitialOverlayAsync(StoreView view, CancellationToken cancellation)
    {
        try
        {
            // At the view's revision, so that no commit can fall between the two reads.
            return layers.All(RolloutKeys.HasMirror)
                && await _feed.ReadAtAsync(view.Revision, source.LoadTimeout, cancellation).ConfigureAwait(false) is { Restart.IsOpen: true } candidate
                ? await TryTakeAsync(candidate, view, cancellation).ConfigureAwait(false)
                : null;
        }
        catch (EtcdException)
        {
            // With the stored settings, this is one more instance that the rollout must see replaced.
            return null;
        }
    }

    private async Task<IOverlay?> TryTakeAsync(Candidate candidate, StoreView view, CancellationToken cancellation)
    {
        CandidateOverlay overlay = runner.OverlayOf(candidate);
        if (!overlay.Keys.Any() || !overlay.Fits(view) || candidate.Restart!.OldBuilds.Contains(source.BuildId))
            return null;

        RolloutReport starting = _report with
        {
            Id = candidate.Id,
            State = CandidateState.Running,
            StartedWith = candidate.Id,
            NotReady = HostIsStarting,
            Build = source.BuildId,
        };
        Task<bool> reported = reporter.ReportEarlyAsync(view.Revision, starting);
        await ((Task)reported).WaitAsync(source.LoadTimeout, _clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!reported.IsCompleted || !await reported.ConfigureAwait(false))
        {
            reporter.Report(_report);
            return null;
        }

        (_report, _candidate, _initial, _isSampled, _confirmedAt) = (starting, candidate, overlay, true, _clock.GetTimestamp());
        return overlay;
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

        _report = _report with { Sample = _report.Sample + 1 };
    }

    private string? FailureOfStart(string? known)
    {
        bool hasHostFailed = HasHostBegun && Health is { HasStarted: false };
        return _initial is null || !IsRunning ? null : known ?? (hasHostFailed ? "Its host failed to start." : null);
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
