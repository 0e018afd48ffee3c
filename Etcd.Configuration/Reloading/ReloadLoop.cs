using System.Diagnostics;
using System.Threading.Channels;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Microsoft.Extensions.Logging;
using static Etcd.Configuration.Reading.LoadFailures;

namespace Etcd.Configuration.Reloading;

/// <summary>
/// Owns a provider's state. It handles one <see cref="ReloadEvent"/> at a time, so it needs no lock.
/// <para>A change goes from <see cref="UseAsync"/> to <see cref="Show"/> and <see cref="NotifyAsync"/>. The application's code runs elsewhere,
/// through <see cref="CallAsync"/>. The next event waits for it, which keeps listeners from mixing revisions.</para>
/// </summary>
internal sealed class ReloadLoop(
    ReloadPort port,
    LoadOptions options,
    SettingsFactory factory,
    FallbackSettingsFinder earlier,
    IApplication application,
    UserCallbackRunner callbacks,
    ReloadPlugins reloadPlugins,
    OutageLog outage,
    ILogger log,
    CancellationToken stopping) : IReloadContext
{
    private ChannelWriter<Action>? _sender;
    private bool _isNotificationDue;
    private bool _isRetryScheduled;
    private int _retries;

    public ReloadState State { get => port.State; private set => port.State = value; }

    public CancellationToken Cancellation => stopping;

    /// <summary>Returns once the port is closed.</summary>
    public async Task RunAsync()
    {
        while (await port.Events.WaitToReadAsync(CancellationToken.None).ConfigureAwait(false) && port.Events.TryRead(out ReloadPort.Envelope? next))
        {
            (Activity.Current, _sender) = (next.Activity is { IsStopped: false } span ? span : null, next.Sender);
            Task<bool> handled = HandleAsync(next.Event);
            await ((Task)handled).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_isNotificationDue)
            {
                await NotifyAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                NotifyObservers();
            }

            next.Result.SetFromTask(handled);

            // The sender may no longer be waiting.
            _ = next.Result.Task.Exception;
        }
    }

    public async Task<T> CallAsync<T>(string what, Func<T> code)
    {
        stopping.ThrowIfCancellationRequested();
        (Task<T> result, Task overdue) = callbacks.Start(what, code, _sender);
        if (await Task.WhenAny(result, overdue).ConfigureAwait(false) == overdue)
        {
            // The overlay may be why the call is blocked. Remove its values now; the listeners are notified once the call returns.
            EndOverlay("A listener or validator did not return while it was in use.");
            NotifyObservers();
            await ((Task)result).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            NotifyObservers();
        }

        return await result.ConfigureAwait(false);
    }

    private async Task<bool> HandleAsync(ReloadEvent e)
    {
        stopping.ThrowIfCancellationRequested();
        return await (e switch
        {
            ReloadEvent.Read read => OnReadAsync(read),

            // Ignore an outage that is already over: a newer view has arrived since that load began.
            ReloadEvent.ReadFailed failed when IsOutage(failed.Failure) && State.View is { } view && view != failed.Before =>
                Task.FromResult(State.Problem is null),
            ReloadEvent.ReadFailed failed => OnFailureAsync(failed.Failure, failed.Reason),
            ReloadEvent.Advanced advanced => OnAdvancedAsync(advanced),
            ReloadEvent.Confirmed confirmed => Become(State.Confirm(confirmed.Revision)),
            ReloadEvent.ViewLost lost => Become(SuspectReplacement(lost.Replacement) with { View = null }),
            ReloadEvent.ParsersRefreshed refreshed => OnParsersRefreshedAsync(refreshed.Values),
            ReloadEvent.RetryDue => OnRetryDueAsync(),
            ReloadEvent.ShowOverlay show => OnShowOverlayAsync(show.Overlay),
            ReloadEvent.HideOverlay hide => OnHideOverlayAsync(hide.Newest),
            ReloadEvent.Examine examine => OnExamineAsync(examine),
            _ => throw new UnreachableException(),
        }).ConfigureAwait(false);

        Task<bool> Become(ReloadState next)
        {
            State = next;
            return Task.FromResult(true);
        }
    }

    private async Task<bool> OnReadAsync(ReloadEvent.Read read)
    {
        if (read.Refreshed is { } refreshed)
            NoteRefresh(refreshed.FirstFailure);
        bool isOvertaken = State.View != read.Before && read.View.ClusterId == (State.View?.ClusterId ?? State.ClusterId)
            && read.View.Revision < (State.View?.Revision ?? State.Revision);
        if ((isOvertaken ? State.View : read.View) is not { } view)
            return State.Problem is null;

        State = State with { View = view };
        if (read.InitialOverlay is { } initial)
        {
            // There is no fallback, because the platform would take the instance for proof that the overlay works.
            State = State with { InitialOverlay = initial };
            initial.OnShowing();
            await UseAsync(view).ConfigureAwait(false);
            return true;
        }

        if (view.IsEmpty && (!State.IsLoaded || State.Settings.Origin == EtcdConfigurationOrigin.LastKnownGoodFile)
            && earlier.WhyKeysAreNeeded(read.OtherSpelling) is { } missing)
        {
            return await OnFailureAsync(missing, missing.Message).ConfigureAwait(false);
        }

        return await TryUseAsync(view).ConfigureAwait(false) && State.RefreshFailure is null;
    }

    private async Task<bool> OnAdvancedAsync(ReloadEvent.Advanced advanced)
    {
        if (State.View != advanced.From)
            return false;
        State = State with { View = advanced.To };
        if (advanced.HasSettings)
            await TryUseAsync(advanced.To, skippedSince: advanced.Skips ? advanced.From : null).ConfigureAwait(false);
        return true;
    }

    /// <summary>Keeps the current settings, or starts with the last good ones.</summary>
    /// <exception cref="EtcdConfigurationException">The first load failed, and the application cannot continue.</exception>
    private async Task<bool> OnFailureAsync(Exception failure, string reason)
    {
        Telemetry.Failed(failure);
        bool isReload = State.IsLoaded;
        (SettingsSnapshot? good, string advice) = isReload ? (null, "") : await earlier.FindForFailedStartAsync(failure, this).ConfigureAwait(false);
        reason += advice;
        bool byDefault = isReload || good is not null || (options.Optional && IsOutage(failure));
        if (!await CallAsync("OnLoadException", () => application.Ignores(failure, isReload, byDefault)).ConfigureAwait(false) && !isReload)
            throw new EtcdConfigurationException($"The configuration could not be loaded from etcd: {reason}", failure) { Key = KeyOf(failure) };

        if (good is not null)
            Show(State.Show(good));
        SetProblem(reason == failure.Message ? failure : new EtcdConfigurationException(reason, failure));
        return false;
    }

    // Rebuilds the settings in use from their own keys, even while etcd is unavailable or a newer revision is rejected.
    private async Task<bool> OnParsersRefreshedAsync(ParsedValues values)
    {
        EtcdConfigurationException? failure = values.FirstFailure;
        try
        {
            if (State.Settings is { View: { } view } previous
                && await factory.BuildAsync(view, this).ConfigureAwait(false) is var built && built.DiffersFrom(previous))
            {
                SettingsSnapshot next = built with { Origin = previous.Origin, InitialOverlayId = previous.InitialOverlayId };
                await reloadPlugins.Validator.RequireValidAsync(next, this).ConfigureAwait(false);
                await PublishAsync(State.View ?? view, state => state.Refresh(next)).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            failure = e as EtcdConfigurationException ?? new($"Building the settings failed with {FailureCause.Of(e)}.");
        }

        NoteRefresh(failure);
        NotifyObservers();
        return failure is null;
    }

    // Parsers and validators may depend on a vault, or on other configuration sources.
    private async Task<bool> OnRetryDueAsync()
    {
        _isRetryScheduled = false;
        try
        {
            if (State is { Rejection.IsRetryable: true, View: { } view })
                await UseAsync(view).ConfigureAwait(false);
        }
        catch (EtcdConfigurationException e)
        {
            SetProblem(e);
        }
        catch (Exception e) when (!stopping.IsCancellationRequested)
        {
            ConfigurationLog.ListenerFailed(log, e);
        }

        ScheduleRetry();
        return true;
    }

    /// <exception cref="EtcdConfigurationException">The overlay is invalid.</exception>
    private async Task<bool> OnShowOverlayAsync(IOverlay overlay)
    {
        if (State is not { IsProvisional: false, Overlay: null, View: { } view } || !overlay.Fits(view))
            return false;
        SettingsSnapshot settings = await overlay.BuildAsync(view, this).ConfigureAwait(false);
        overlay.OnShowing();
        Show(State with { Overlay = new(overlay, settings) });
        await NotifyAsync().ConfigureAwait(false);
        NotifyObservers();
        return true;
    }

    private async Task<bool> OnHideOverlayAsync(StoreView? newest)
    {
        IOverlay? initial = State.InitialOverlay;
        try
        {
            // Switch to the newer view first, so that changes that have been committed in the meantime stay visible without a gap.
            bool isNewer = State.View is { } known && newest?.ClusterId == known.ClusterId && newest.Revision > known.Revision;
            bool isSuperseded = isNewer && (initial ?? State.Overlay?.Source)?.Fits(newest!) == false;
            State = State with { View = isSuperseded ? newest : State.View, InitialOverlay = null };
            if ((isSuperseded || initial is not null) && State.View is { } view)
                await TryUseAsync(view).ConfigureAwait(false);
            initial?.OnEnded(null, State.Revision);
        }
        finally
        {
            EndOverlay(null);
        }

        await NotifyAsync().ConfigureAwait(false);
        NotifyObservers();
        return true;
    }

    private async Task<bool> OnExamineAsync(ReloadEvent.Examine examine)
    {
        if (await examine.Run(this).ConfigureAwait(false) is not { } examineResult)
            return false;
        State = State with { IsProvisional = examineResult.IsProvisional };
        if (examineResult.Fallback is var (settings, reason))
        {
            Show(State.Show(settings));
            await NotifyAsync().ConfigureAwait(false);
            Telemetry.Failed(reason);
            SetProblem(reason);
        }

        Save();
        NotifyObservers();
        return examineResult.Fallback is not null;
    }

    private async Task<bool> TryUseAsync(StoreView view, StoreView? skippedSince = null)
    {
        try
        {
            await UseAsync(view).ConfigureAwait(false);
            return true;
        }
        catch (EtcdConfigurationException e)
        {
            if (skippedSince is not null)
                await UseNewestValidAsync(view, skippedSince).ConfigureAwait(false);
            return await OnFailureAsync(e, e.Message).ConfigureAwait(false);
        }
    }

    // Otherwise a good change, such as a kill switch, would be lost on the instances that got it together with a bad one.
    private async Task UseNewestValidAsync(StoreView invalid, StoreView known)
    {
        IAsyncEnumerable<StoreView> before = earlier.ViewsBeforeAsync(invalid, stopping);
        await foreach (StoreView skipped in before.TakeWhile(view => view.Revision > known.ContentRevision).ConfigureAwait(false))
        {
            try
            {
                await UseAsync(skipped).ConfigureAwait(false);
                return;
            }
            catch (EtcdConfigurationException)
            {
                // The rejection of the newest revision is the one to report.
            }
        }
    }

    /// <summary>Replaces the settings with those of a view.</summary>
    /// <exception cref="EtcdConfigurationException">A value is invalid; the settings are unchanged.</exception>
    private async Task UseAsync(StoreView view)
    {
        if (State.InitialOverlay is { } ended && !ended.Fits(view))
        {
            State = State with { InitialOverlay = null };
            ended.OnEnded(null, view.Revision);
        }

        SettingsSnapshot next = State.InitialOverlay is { } initial
            ? await factory.BuildAsync(initial.ApplyTo(view), this, stored: view).ConfigureAwait(false) with { InitialOverlayId = initial.Id }
            : await factory.BuildAsync(view, this).ConfigureAwait(false);
        if (State.ClusterId != 0 && view.ClusterId != 0 && view.ClusterId != State.ClusterId && State.Replacement is null)
            State = SuspectReplacement(StoreReplacedException.ByAnotherCluster(State.ClusterId, view.ClusterId));
        State.RequireComplete(next);
        bool isNew = !State.IsFromEtcd || next.DiffersFrom(State.Settings) || application.HasAssignments;
        if (isNew)
            await reloadPlugins.Validator.RequireValidAsync(next, this).ConfigureAwait(false);

        if (State.Replacement is not null)
            ConfigurationLog.ReplacementUsed(log, view.Revision);
        outage.End(isLogged: isNew);
        if (isNew)
            LoadLog.Loaded(log, view.Revision, next.Values.Count, options.Name);

        _retries = 0;
        await PublishAsync(view, state => (isNew ? state.Show(next) : state).Use(view, next)).ConfigureAwait(false);
        Telemetry.Loaded(isNew, State.Revision, State.Settings.Values.Count);
        NotifyObservers();
    }

    /// <summary>Publishes new stored settings, with the overlay on top as long as it still applies and is valid.</summary>
    private async Task PublishAsync(StoreView view, Func<ReloadState, ReloadState> step)
    {
        (ShownOverlay? renewed, string? refusal) = (null, null);
        try
        {
            if (State.Overlay?.Source is { } overlay && overlay.Fits(view))
                renewed = new(overlay, await overlay.BuildAsync(view, this).ConfigureAwait(false));
        }
        catch (EtcdConfigurationException e)
        {
            refusal = e.Message;
        }

        Show(step(State) with { Overlay = State.Overlay is null ? null : renewed }, refusal);
        await NotifyAsync().ConfigureAwait(false);
        Save();
    }

    /// <summary>The only step that changes what the application reads.</summary>
    private void Show(ReloadState next, string? refusal = null)
    {
        ReloadState before = State;
        bool isChange = (before.Overlay ?? next.Overlay) is null
            ? next.Settings.Values != before.Settings.Values
            : next.Visible.DiffersFrom(before.Visible) || application.HasAssignments;
        port.MayShowOverlay |= next.Overlay is not null;
        State = next;
        if (isChange)
            application.Show(next.Visible);
        port.MayShowOverlay = next.Overlay is not null;
        _isNotificationDue |= isChange;
        if (next.Overlay is null)
            before.Overlay?.Source.OnEnded(refusal, next.Revision);
    }

    private void EndOverlay(string? refusal)
    {
        if (State.Overlay is not null)
            Show(State with { Overlay = null }, refusal);
    }

    private async Task NotifyAsync()
    {
        while (_isNotificationDue)
        {
            _isNotificationDue = false;
            Exception? thrown = await CallAsync("A change listener", RunListeners).ConfigureAwait(false);
            State = State with { HasFailedListener = thrown is not null };
            if (thrown is not null && State.Overlay is null && !_isNotificationDue && reloadPlugins.Validator.Explain(thrown, State) is { } failure)
            {
                State = State.WithOptionsFailure(failure);
                ConfigurationLog.OptionsFailed(log, failure.Message);
                continue;
            }

            State = State with { LastAccepted = State.Settings };
            if (thrown is not null)
            {
                ConfigurationLog.ListenerFailed(log, thrown);
                EndOverlay($"A change listener failed with {FailureCause.Of(thrown.GetBaseException())}.");
            }
        }

        Exception? RunListeners()
        {
            try
            {
                application.Notify();
                return null;
            }
            catch (Exception e)
            {
                return e;
            }
        }
    }

    private void Save()
    {
        if (State is { IsProvisional: false, OptionsFailure: null, IsFromEtcd: true, Settings.InitialOverlayId: null })
            reloadPlugins.Backup?.Save(State.Settings);
    }

    private ReloadState SuspectReplacement(Exception? replacement)
    {
        // Settings from a backup do not tell which cluster they came from.
        if (replacement is null || !State.IsFromEtcd)
            return State;
        if (State.Replacement?.Message != replacement.Message)
            ConfigurationLog.StoreReplaced(log, replacement);
        return State.SuspectReplacement(replacement);
    }

    private void SetProblem(Exception failure)
    {
        // While a value is invalid, every revision fails for the same reason.
        if (IsOutage(failure) ? outage.Begin(ReasonOf(failure)) : State.Problem?.Message != failure.Message)
            ConfigurationLog.LoadFailed(log, State.Settings.Values.Count, State.Settings.Origin, State.Revision, failure.Message);
        ConfigurationLog.LoadAttemptFailed(log, failure);
        State = State.Fail(failure);
        ScheduleRetry();
        NotifyObservers();
    }

    private void NoteRefresh(EtcdConfigurationException? failure)
    {
        if (failure is not null && State.RefreshFailure is null)
            ConfigurationLog.RefreshFailed(log, failure.Message);
        State = State with { RefreshFailure = failure };
    }

    private void ScheduleRetry()
    {
        if (State.Rejection is not { IsRetryable: true } || !options.ReloadOnChange || _isRetryScheduled)
            return;
        _isRetryScheduled = true;
        _ = port.SendLaterAsync(new ReloadEvent.RetryDue(), Backoff.Default.After(++_retries), stopping);
    }

    private void NotifyObservers()
    {
        foreach (IStateObserver observer in reloadPlugins.Observers)
            observer.OnState(State);
    }
}
