using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration;

/// <summary>Loads settings and handles failed loads.</summary>
public sealed partial class EtcdConfigurationProvider
{
    private async Task LoadAsync(CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            using Activity? activity = Telemetry.Start("etcd.configuration.load");
            try
            {
                await ReadAsync(activity, cancellation).ConfigureAwait(false);
            }
            catch (Exception e) when (IsFailure(e))
            {
                await LetPassAsync(e, activity, cancellation).ConfigureAwait(false);
            }

            if (_source.ReloadOnChange)
            {
                _following ??= Task.Run(
                    () => Task.WhenAll(
                        FollowAsync(_stopping.Token),
                        _parsers.Any ? RefreshAsync(_stopping.Token) : Task.CompletedTask,
                        _participant?.RunAsync(_stopping.Token) ?? Task.CompletedTask),
                    CancellationToken.None);
            }
        }
        finally
        {
            _gate.Release();
        }
    }

    private async Task<bool> ReadAgainAsync(CancellationToken cancellation)
    {
        await _gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            using Activity? activity = Telemetry.Start("etcd.configuration.reload");
            try
            {
                await ReadAsync(activity, cancellation).ConfigureAwait(false);
                return _state.RefreshFailure is null;
            }
            catch (Exception e) when (IsFailure(e))
            {
                await LetPassAsync(e, activity, cancellation).ConfigureAwait(false);
                return false;
            }
        }
        finally
        {
            _gate.Release();
        }
    }

    private static bool IsFailure(Exception e) => e is EtcdException or EtcdConfigurationException or TimeoutException or StoreReplacedException;

    private static bool IsReplacement(Exception e) => e is StoreReplacedException or EtcdClusterChangedException;

    private static bool IsAbsence(Exception e) =>
        e is TimeoutException or EtcdUnavailableException or EtcdTimeoutException or EtcdException { IsTransient: true };

    // Attempts of one outage fail in different ways: refused, timed out, without a leader.
    private static string ReasonOf(Exception e) => IsAbsence(e) ? "" : e.Message;

    private static string? KeyOf(Exception e) => (e as EtcdConfigurationException)?.Key;

    // A reload also refreshes parsed values, because a secret may have been rotated.
    private async Task ReadAsync(Activity? activity, CancellationToken cancellation)
    {
        StoreView view = await _reader.ReadAsync(cancellation).ConfigureAwait(false);
        if (_state.IsLoaded && _parsers.Any)
            NoteRefresh((await _parsers.ParseAsync(view, refreshes: true, keeps: true, cancellation).ConfigureAwait(false)).FirstFailure);
        await AdoptAsync(view, activity, cancellation).ConfigureAwait(false);
    }

    private async Task AdoptAsync(StoreView view, Activity? activity, CancellationToken cancellation)
    {
        _feed.Heard();
        _view = view;
        if (view.IsEmpty && (!_state.IsLoaded || _state.Settings.Origin == EtcdConfigurationOrigin.LastKnownGoodFile))
            await AcceptEmptyAsync(cancellation).ConfigureAwait(false);
        await UseAsync(view, activity, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Decides whether the application may go on without any key. In a new cluster that is normal if changes are followed: the settings come when they
    /// are put. Otherwise a required source would never have any. If there were settings before, the last good ones are better than none.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The application needs a key.</exception>
    private async Task AcceptEmptyAsync(CancellationToken cancellation)
    {
        string keys = string.Join(", ", _source.Selections);
        string? other = await FindOtherSpellingAsync(cancellation).ConfigureAwait(false);
        if (!_source.Optional && (!_source.ReloadOnChange || _file?.Read() is { IsEmpty: false }))
        {
            throw new EtcdConfigurationException(
                $"There is no key in etcd for {keys}. Put one, or make the source optional (optional: true, or Optional), or let it follow changes "
                + $"(reloadOnChange: true, or ReloadOnChange).{(other is null ? "" : $" There are keys for {other}: check the name.")}");
        }

        if (other is not null)
            ConfigurationLog.OtherSpelling(_log, keys, other);
    }

    private async Task<string?> FindOtherSpellingAsync(CancellationToken cancellation)
    {
        foreach (EtcdKeySelection other in _source.Selections.Select(s => s.InOtherSpelling(_source.KeyDelimiter)).Where(s => s.Name.Length != 0))
        {
            if (await _reader.HasKeysAsync(new SelectedKeys(other, _source.KeyDelimiter).Range, cancellation).ConfigureAwait(false))
                return other.ToString();
        }

        return null;
    }

    private Task<SettingsSnapshot> BuildAsync(StoreView view, CancellationToken cancellation) => BuildAsync(view, isCandidate: false, cancellation);

    private async Task<SettingsSnapshot> BuildAsync(StoreView view, bool isCandidate, CancellationToken cancellation)
    {
        ParsedValues parsed = await _parsers.ParseAsync(view, refreshes: false, keeps: !isCandidate, cancellation).ConfigureAwait(false);
        return _callOuts.Run("A parser or MapName", () => _builder.Build(view, parsed, FlagOverrides.For(this, _configuration)));
    }

    /// <summary>Replaces the settings with those of a view.</summary>
    /// <exception cref="EtcdConfigurationException">A value is invalid; the settings are unchanged.</exception>
    private async Task UseAsync(StoreView view, Activity? activity, CancellationToken cancellation)
    {
        SettingsSnapshot previous = _state.Settings;
        SettingsSnapshot next = await BuildAsync(view, cancellation).ConfigureAwait(false);
        RequireComplete(view, next.Values);
        bool isNew = !_state.IsFromEtcd || next.ChangedSince(previous).Any();
        if (isNew)
            RequireValid(next, previous);
        Attempt? candidate = await RenewCandidateAsync(view, cancellation).ConfigureAwait(false);
        bool wasFailing = _state.OptionsFailure is not null;
        if (_state.Replacement is not null)
            ConfigurationLog.ReplacementUsed(_log, view.Revision);
        _outage.End(isLogged: isNew);
        if (isNew)
        {
            ConfigurationLog.Loaded(_log, view.Revision, next.Values.Count, Name);
            Publish(_state.Show(next).Use(view), candidate, isNew: true);
            CheckMerges();
        }
        else
        {
            _state = _state.Use(view);
            if (_running is not null)
                Show(candidate);
        }

        Telemetry.Loaded(activity, isNew, Status);
        Save();
        if (wasFailing)
            FindOptionsFailure();
        Report();
    }

    private void RequireValid(SettingsSnapshot next, SettingsSnapshot previous)
    {
        if (_host.BeforeUse is { } check && Blame(_callOuts.Run(Validator, () => check(this, next)), previous) is { } invalid)
            throw invalid;
    }

    private void Save()
    {
        SettingsSnapshot settings = _state.Settings;
        if (_file is null || _file.Holds(settings) || _host.IsAwaited || _state.OptionsFailure is not null || !_state.IsFromEtcd)
            return;
        if (_host.BeforeSave is { } check && WhyNotSave(check, () => _file.Saved ?? ReadOriginal()) is { } reason)
            ConfigurationLog.NotSaved(_log, settings.Revision, reason);
        else
            _file.Save(settings);
    }

    private void Report()
    {
        ReloadState state = _state;
        if (!_host.IsAwaited)
            _reporter?.Report(state.Revision, _view?.ContentRevision ?? 0, state.Rejection?.Message, (_callOuts.Blockage ?? state.OptionsFailure)?.Message);
    }

    /// <summary>
    /// A store that replaced another one (wiped, restored, or a different cluster) may still be filling up, or may be the wrong one. Its settings are
    /// used only once it has every setting that is in use, so that a replaced cluster takes nothing away from the application.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A setting is missing.</exception>
    private void RequireComplete(StoreView view, IDictionary<string, string?> settings)
    {
        if (_state.ClusterId != 0 && view.ClusterId != 0 && view.ClusterId != _state.ClusterId && _state.Replacement is null)
            Suspect(StoreReplacedException.ByAnotherCluster(_state.ClusterId, view.ClusterId));
        if (_state.Replacement is not { } replacement)
            return;
        if (_state.Settings.Values.Keys.FirstOrDefault(name => !settings.ContainsKey(name)) is { } missing)
            throw new EtcdConfigurationException($"{replacement.Message} The new data has no '{missing}', so the settings stay as they were.", replacement);
    }

    private void Suspect(Exception replacement)
    {
        // Settings from a file do not tell which cluster they came from.
        if (!_state.IsFromEtcd)
            return;
        if (_state.Replacement?.Message != replacement.Message)
            ConfigurationLog.StoreReplaced(_log, replacement);
        _state = _state.Suspect(replacement);
    }

    /// <summary>Handles a failed load: reports it, then keeps the current settings or starts with the last good ones.</summary>
    /// <exception cref="EtcdConfigurationException">The first load failed, and the application cannot continue.</exception>
    private async Task LetPassAsync(Exception failure, Activity? activity, CancellationToken cancellation)
    {
        Telemetry.Failed(activity, failure);
        string reason = await DescribeAsync(failure, cancellation).ConfigureAwait(false);
        // History helps only against a malformed value. If nothing was ever readable, the format is wrong, and the start should fail.
        StoreView? malformed = failure is EtcdConfigurationException { Key: not null, IsRetryable: false } ? _view : null;
        SettingsSnapshot? good = _state.IsLoaded
            ? null
            : await FallbacksAsync(malformed, mayBeEmpty: false, cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false);
        if (good is null && !_state.IsLoaded && _file?.ReadOriginal() is { Keys: not null })
            reason += " The last known good file cannot be used, because a parser fails on it; with SaveParsedValues it would need none.";
        var context = new EtcdLoadExceptionContext(this, failure, _state.IsLoaded)
        {
            Ignore = _state.IsLoaded || good is not null || (_source.Optional && IsAbsence(failure)),
        };
        _callOuts.Run("OnLoadException", () => _source.OnLoadException?.Invoke(context));
        if (!_state.IsLoaded && !context.Ignore)
            throw new EtcdConfigurationException($"The configuration could not be loaded from etcd: {reason}", failure) { Key = KeyOf(failure) };
        if (good is not null)
            Replace(_state.Show(good));
        SetProblem(reason == failure.Message ? failure : new EtcdConfigurationException(reason, failure));
    }

    private void SetProblem(Exception failure)
    {
        // While a value is invalid, every revision fails for the same reason.
        bool isNews = IsAbsence(failure) ? _outage.Begin(ReasonOf(failure)) : _state.Problem?.Message != failure.Message;
        if (isNews)
            ConfigurationLog.LoadFailed(_log, _state.Settings.Values.Count, _state.Settings.Origin, _state.Revision, failure.Message);
        ConfigurationLog.LoadAttemptFailed(_log, failure);
        _state = _state.Fail(failure);
        _participant?.Reconsider();
        if (_state.Rejection is { IsRetryable: true } && _source.ReloadOnChange)
            _retrying ??= RetryAsync(_stopping.Token);
        Report();
    }

    // etcd's "permission denied" names neither the user nor the range.
    private async Task<string> DescribeAsync(Exception failure, CancellationToken cancellation)
    {
        if (failure is not EtcdException { ErrorId: EtcdErrorId.PermissionDenied })
            return failure.Message;
        var denied = new List<string>();
        foreach (SelectedKeys selection in _selections)
        {
            if (await _reader.IsDeniedAsync(selection.Range, cancellation).ConfigureAwait(false))
                denied.Add(selection.Layer);
        }

        string layers = string.Join("', '", denied.Count != 0 ? denied : _selections.Select(selection => selection.Layer));
        return $"{failure.Message}: {_source.User} may not read '{layers}'. Grant read permission with 'etcdctl role grant-permission'.";
    }

    private void Replace(ReloadState state)
    {
        _state = state;
        Interlocked.Increment(ref _version);
        Data = Visible.Values;
        Interlocked.Increment(ref _version);
    }

    private void Notify()
    {
        // After disposal, notify no one: the listeners may be gone.
        if (_stopping.IsCancellationRequested)
            return;
        try
        {
            _callOuts.Run("A change listener", OnReload);
        }
        catch (Exception e) when (_running is { } running)
        {
            OnCandidateBrokeListener(running, e);
            return;
        }
        catch (Exception e)
        {
            // A listener failed; the next revision must still be applied. It may have been IOptionsMonitor, which binds on notification.
            if (new AggregateException(e).Flatten().InnerExceptions.FirstOrDefault(BrokenRule.IsFromOptions) is { } thrown)
            {
                string rule = BrokenRule.Describe(thrown, []);
                _state = _state.BreakOptions(
                    new OptionsFailure("the application's options", thrown, rule, _state.Settings, _ => true).Blame(_state.LastAccepted)
                    ?? new EtcdConfigurationException($"The settings are not valid for the application's options: {rule}"));
                ConfigurationLog.OptionsFailed(_log, _state.OptionsFailure!.Message);
                return;
            }

            ConfigurationLog.ListenerFailed(_log, e);
        }

        _state = _state.Accept();
    }
}
