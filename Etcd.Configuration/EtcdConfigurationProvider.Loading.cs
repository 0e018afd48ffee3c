using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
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
                _following ??= Task.Run(() => FollowAsync(_stopping.Token), CancellationToken.None);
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
                return true;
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

    private async Task ReadAsync(Activity? activity, CancellationToken cancellation) =>
        await AdoptAsync(await _reader.ReadAsync(cancellation).ConfigureAwait(false), activity, cancellation).ConfigureAwait(false);

    private async Task AdoptAsync(StoreView view, Activity? activity, CancellationToken cancellation)
    {
        _feed.Heard();
        _view = view;
        if (view.IsEmpty && (!_loaded || _status.Origin == EtcdConfigurationOrigin.LastKnownGoodFile))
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
        if (!_source.Optional && (!_source.ReloadOnChange || _file?.Read() is { Values.Count: not 0 }))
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

    private async Task<SettingsSnapshot> BuildAsync(StoreView view, CancellationToken cancellation)
    {
        ParsedValues parsed = await ParsedValues.ParseAsync(view, _selections, _source, cancellation).ConfigureAwait(false);
        return CallOut(() => _builder.Build(view, parsed, FlagOverrides.For(this, _configuration)));
    }

    /// <summary>Replaces the settings with those of a view.</summary>
    /// <exception cref="EtcdConfigurationException">A value is invalid; the settings are unchanged.</exception>
    private async Task UseAsync(StoreView view, Activity? activity, CancellationToken cancellation)
    {
        SettingsSnapshot previous = _settings;
        SettingsSnapshot next = await BuildAsync(view, cancellation).ConfigureAwait(false);
        RequireComplete(view, next.Values);
        bool isNew = previous.Origin != EtcdConfigurationOrigin.Etcd || next.ChangedSince(previous).Any();
        if (isNew && _checkBeforeUse is { } check && Blame(CallOut(() => check(this, next)), previous) is { } invalid)
            throw invalid;
        if (_replacement is not null)
            ConfigurationLog.ReplacementUsed(_log, view.Revision);
        _loaded = true;
        _replacement = _rejection = null;
        _clusterId = view.ClusterId;
        _outage.End(isLogged: isNew);
        if (isNew)
        {
            ConfigurationLog.Loaded(_log, view.Revision, next.Values.Count, Name);
            Replace(next);
            Notify();
        }

        _status = _status with { Revision = view.Revision, Problem = _optionsFailure };
        Telemetry.Loaded(activity, isNew, _status);
        Save();
        Report();
    }

    private void Save()
    {
        if (_file is null || _file.Holds(_settings) || _awaitsHost || _optionsFailure is not null || _settings.Origin != EtcdConfigurationOrigin.Etcd)
            return;
        if (_checkBeforeSave is { } check && WhyNotSave(check, _file.Read) is { } reason)
            ConfigurationLog.NotSaved(_log, _settings.Revision, reason);
        else
            _file.Save(_settings);
    }

    private void Report()
    {
        // Settings that make the options throw do not count as applied.
        long applied = _optionsFailure is null ? _status.Revision : _lastAccepted.Revision;
        if (!_awaitsHost)
            _reporter?.Report(applied, _view?.ContentRevision ?? 0, (_rejection ?? _optionsFailure)?.Message);
    }

    /// <summary>
    /// A store that replaced another one (wiped, restored, or a different cluster) may still be filling up, or may be the wrong one. Its settings are
    /// used only once it has every setting that is in use, so that a replaced cluster takes nothing away from the application.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">A setting is missing.</exception>
    private void RequireComplete(StoreView view, IDictionary<string, string?> settings)
    {
        if (_clusterId != 0 && view.ClusterId != 0 && view.ClusterId != _clusterId && _replacement is null)
            Suspect(StoreReplacedException.ByAnotherCluster(_clusterId, view.ClusterId));
        if (_replacement is not { } replacement)
            return;
        if (Data.Keys.FirstOrDefault(name => !settings.ContainsKey(name)) is { } missing)
            throw new EtcdConfigurationException($"{replacement.Message} The new data has no '{missing}', so the settings stay as they were.", replacement);
    }

    private void Suspect(Exception replacement)
    {
        // Settings from a file do not tell which cluster they came from.
        if (_status.Origin != EtcdConfigurationOrigin.Etcd)
            return;
        if (_replacement?.Message != replacement.Message)
            ConfigurationLog.StoreReplaced(_log, replacement);
        _replacement = replacement;
        _status = _status with { Problem = replacement };
    }

    /// <summary>Handles a failed load: reports it, then keeps the current settings or starts with the last good ones.</summary>
    /// <exception cref="EtcdConfigurationException">The first load failed, and the application cannot continue.</exception>
    private async Task LetPassAsync(Exception failure, Activity? activity, CancellationToken cancellation)
    {
        Telemetry.Failed(activity, failure);
        string reason = await DescribeAsync(failure, cancellation).ConfigureAwait(false);
        // History helps only against a malformed value. If nothing was ever readable, the format is wrong, and the start should fail.
        StoreView? malformed = failure is EtcdConfigurationException { Key: not null, IsRetryable: false } ? _view : null;
        SettingsSnapshot? good = _loaded
            ? null
            : await FallbacksAsync(malformed, mayBeEmpty: false, cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false);
        var context = new EtcdLoadExceptionContext(this, failure, _loaded)
        {
            Ignore = _loaded || good is not null || (_source.Optional && IsAbsence(failure)),
        };
        CallOut(() => _source.OnLoadException?.Invoke(context));
        if (!_loaded && !context.Ignore)
            throw new EtcdConfigurationException($"The configuration could not be loaded from etcd: {reason}", failure) { Key = KeyOf(failure) };
        if (good is not null)
            Replace(good);
        _loaded = true;
        SetProblem(reason == failure.Message ? failure : new EtcdConfigurationException(reason, failure));
    }

    private void SetProblem(Exception failure)
    {
        // While a value is invalid, every revision fails for the same reason.
        bool isNews = IsAbsence(failure) ? _outage.Begin(ReasonOf(failure)) : _status.Problem?.Message != failure.Message;
        if (isNews)
            ConfigurationLog.LoadFailed(_log, _status.Count, _status.Origin, _status.Revision, failure.Message);
        ConfigurationLog.LoadAttemptFailed(_log, failure);
        _rejection = failure as EtcdConfigurationException ?? _rejection;
        if (_rejection is { IsRetryable: true } && _source.ReloadOnChange)
            _retrying ??= RetryAsync(_stopping.Token);
        _status = _status with { Problem = failure };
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

    private void Replace(SettingsSnapshot settings)
    {
        _status = new EtcdConfigurationStatus { Origin = settings.Origin, Revision = settings.Revision, Count = settings.Values.Count };
        _optionsFailure = null;
        _settings = settings;
        Interlocked.Increment(ref _version);
        Data = settings.Values;
        Interlocked.Increment(ref _version);
    }

    private void Notify()
    {
        // After disposal, notify no one: the listeners may be gone.
        if (_stopping.IsCancellationRequested)
            return;
        try
        {
            CallOut(OnReload);
        }
        catch (Exception e)
        {
            // A listener failed; the next revision must still be applied. It may have been IOptionsMonitor, which binds on notification.
            if (new AggregateException(e).Flatten().InnerExceptions.FirstOrDefault(BrokenRule.IsFromOptions) is { } thrown)
            {
                string rule = BrokenRule.Describe(thrown, []);
                _optionsFailure = new OptionsFailure("the application's options", thrown, rule, _settings, _ => true).Blame(_lastAccepted)
                    ?? new EtcdConfigurationException($"The settings are not valid for the application's options: {rule}");
                ConfigurationLog.OptionsFailed(_log, _optionsFailure.Message);
                return;
            }

            ConfigurationLog.ListenerFailed(_log, e);
        }

        _lastAccepted = _settings;
    }

    private void CallOut(Action call) => CallOut(() =>
    {
        call();
        return true;
    });

    // Application code runs here while the gate is held, so a reload from inside it would deadlock; see IsNotifying.
    private T CallOut<T>(Func<T> call)
    {
        Volatile.Write(ref _notifyingThread, Environment.CurrentManagedThreadId);
        try
        {
            return call();
        }
        finally
        {
            Volatile.Write(ref _notifyingThread, 0);
        }
    }
}
