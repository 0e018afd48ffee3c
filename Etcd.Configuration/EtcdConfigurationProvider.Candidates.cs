using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Management;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Rollouts.Instance;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;

namespace Etcd.Configuration;

/// <summary>
/// Tries the candidates of rollouts. One that runs replaces only the visible data, never the state. So it cannot be saved as last known good or
/// become a fallback, and going back needs neither etcd nor a parser.
/// </summary>
public sealed partial class EtcdConfigurationProvider : ICandidateTarget
{
    private const string Blocking = "A listener or validator did not return while it was in use.";

    private static readonly TimeSpan CommitReadTimeout = TimeSpan.FromSeconds(2);

    // Guarded by the gate. OnBlocked changes them too, while the gate's holder cannot return from the application's code.
    private volatile Attempt? _running;
    private Attempt? _lastAttempt;
    private Attempt? _abandoned;

    HostHealth? ICandidateTarget.Health => _host.Health;

    private SettingsSnapshot Visible => _running?.Settings ?? _state.Settings;

    async Task<(CandidateState? State, string? Reason)> ICandidateTarget.OfferAsync(Candidate candidate, Action? beforeUse, CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_abandoned is not null)
                Show(null);
            // While it runs, each revision brings it up to date.
            if (_running is not null)
                return (CandidateState.Running, null);
            if (_host.IsAwaited || _view is null)
                return default;

            Attempt attempt = await TryAsync(candidate, _view, cancellation).ConfigureAwait(false);
            if (attempt.Settings is null || beforeUse is null)
                return (attempt.Refusal is not null ? CandidateState.Refused : attempt.Settings is null ? null : CandidateState.Valid, attempt.Refusal);

            beforeUse();
            ConfigurationLog.CandidateUsed(_log, candidate.Id, Name);
            Show(attempt);
            return _running is null ? (CandidateState.Refused, _lastAttempt!.Refusal ?? Blocking) : (CandidateState.Running, null);
        }
        finally
        {
            _gate.Release();
        }
    }

    async Task ICandidateTarget.WithdrawAsync(bool mayBeCommitted, CancellationToken cancellation)
    {
        StoreView? newest = mayBeCommitted && _running is not null ? await TryReadAsync(cancellation).ConfigureAwait(false) : null;
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (_running is { } running && newest is not null && _view is { } known && newest.ClusterId == known.ClusterId
                && newest.Revision > known.Revision && !Fits(running.Candidate, newest))
            {
                await AdoptAsync(newest, null, cancellation).ConfigureAwait(false);
            }
        }
        catch (EtcdConfigurationException e)
        {
            SetProblem(e);
        }
        finally
        {
            try
            {
                _lastAttempt = null;
                Show(null);
            }
            finally
            {
                _gate.Release();
            }
        }
    }

    private static bool Fits(Candidate candidate, StoreView view) => candidate.Changes.All(change => (view.Find(change.Key)?.ModRevision ?? 0) == change.BaseRevision);

    // The newest key wins among those that differ in case only.
    private static EtcdKeyValue? ItemOf(CandidateChange change, StoreView view) =>
        change.Value is null ? null : new(change.Key, SettingText.Encode(change.Value), view.ContentRevision + 1, view.ContentRevision + 1, 1);

    private async Task<StoreView?> TryReadAsync(CancellationToken cancellation)
    {
        using var timeout = new CancellationTokenSource(CommitReadTimeout, _source.TimeProvider.ForDeadlines);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            return await _reader.ReadAsync(limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested && (IsFailure(e) || e is OperationCanceledException))
        {
            return null;
        }
    }

    /// <summary>Lays a running candidate over other keys; null if it does not run, or no longer can.</summary>
    private async Task<Attempt?> RenewCandidateAsync(StoreView view, CancellationToken cancellation)
    {
        _lastAttempt = _lastAttempt is { Refusal: not null } ? _lastAttempt : null;
        _participant?.Reconsider();
        return _running is { } running && await TryAsync(running.Candidate, view, cancellation).ConfigureAwait(false) is { Settings: not null } renewed ? renewed : null;
    }

    private async Task<Attempt> TryAsync(Candidate candidate, StoreView view, CancellationToken cancellation)
    {
        if (_lastAttempt is { } last && last.Candidate.Id == candidate.Id && (last.Refusal is not null || (last.View == view.ContentRevision && last.Host == _host)))
            return last;

        var attempt = new Attempt(candidate, view.ContentRevision, _host);
        // Changes of keys that this provider does not read are none of its business.
        candidate = candidate with { Changes = [.. candidate.Changes.Where(change => _selections.Any(s => s.Range.Contains(change.Key)))] };
        try
        {
            if (Fits(candidate, view))
            {
                StoreView changed = view.With(candidate.Changes.Select(change => (new EtcdKey(change.Key), ItemOf(change, view))));
                SettingsSnapshot next = await BuildAsync(changed, isCandidate: true, cancellation).ConfigureAwait(false);
                RequireComplete(changed, next.Values);
                RequireValidCandidate(next);
                attempt = attempt with { Candidate = candidate, Settings = next };
            }
        }
        catch (EtcdConfigurationException e)
        {
            attempt = attempt with { Refusal = e.Message };
        }

        return _lastAttempt = attempt;
    }

    // Also for applications that do not validate revisions: a rollout asks whether they would work.
    private void RequireValidCandidate(SettingsSnapshot next)
    {
        SettingsSnapshot current = _state.Settings;
        RequireValid(next, current);
        if (_host.BeforeSave is not { } check || _callOuts.Run(Validator, () => check(this, next)) is not { Count: > 0 } failures)
            return;
        IReadOnlyList<OptionsFailure> before = _callOuts.Run(Validator, () => check(this, current));
        if (Blame(failures.Where(failure => !failure.Repeats(before, current)), current) is { } invalid)
            throw invalid;
    }

    private void Show(Attempt? attempt) => Publish(_state, attempt);

    /// <summary>Makes a state and a candidate visible in one step, and notifies the listeners if that changes a setting.</summary>
    private void Publish(ReloadState state, Attempt? attempt, bool isNew = false)
    {
        // The listeners have not heard that an abandoned candidate is gone.
        Attempt? previous = _abandoned ?? _running;
        SettingsSnapshot before = previous?.Settings ?? _state.Settings;
        bool isOwed = _abandoned is not null;
        if (_abandoned is not null)
            (_lastAttempt, attempt, _abandoned) = (_abandoned with { Settings = null, Refusal = Blocking }, null, null);
        _running = attempt;
        Replace(state);
        if (previous is not null && attempt is null)
            ConfigurationLog.CandidateEnded(_log, previous.Candidate.Id, state.Revision);
        if (isOwed || (isNew && previous is null) || Visible.ChangedSince(before).Any())
        {
            _host.Health?.OnSettingsChanged(endsCandidate: previous is not null && attempt is null);
            Notify();
        }
    }

    // Nothing can take the gate until that code returns, and it may hang because of the candidate.
    private void OnBlocked()
    {
        if (_running is { } running)
        {
            (_abandoned, _running) = (running, null);
            Replace(_state);
            ConfigurationLog.CandidateRefused(_log, running.Candidate.Id, Blocking);
        }

        Report();
    }

    private void OnCandidateBrokeListener(Attempt running, Exception failure)
    {
        ConfigurationLog.ListenerFailed(_log, failure);
        _lastAttempt = running with { Settings = null, Refusal = $"A change listener failed with {failure.GetBaseException().GetType()}." };
        Show(null);
        _participant?.Reconsider();
    }

    /// <summary>A candidate on top of one view. It has settings if it is valid, a refusal if not, and neither if it does not fit.</summary>
    private sealed record Attempt(Candidate Candidate, long View, HostLink Host)
    {
        public SettingsSnapshot? Settings { get; init; }

        public string? Refusal { get; init; }
    }
}
