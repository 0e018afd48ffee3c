using System.Runtime.CompilerServices;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Files;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Rollouts.Instance;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Testing;

namespace Etcd.Configuration;

/// <summary>Rejects invalid revisions, retries them, and finds the last good settings for an application that starts during one.</summary>
public sealed partial class EtcdConfigurationProvider
{
    // Bounds both the time that a start may take and how outdated its settings can be.
    private const int EarlierChangesMax = 16;

    /// <summary>Whether the provider must be connected to the host even without validation.</summary>
    internal bool NeedsHost => _file is not null || _reporter is not null;

    /// <summary>Whether it takes part in rollouts, and so needs the host's health.</summary>
    internal bool NeedsHealth => _participant is not null;

    /// <summary>Without validation: keeps settings that the options fail with out of the last known good file, but leaves them in use.</summary>
    internal void ProtectFile(OptionsCheck check, bool isBuilt, HostHealth? health) => AtStartup(() =>
    {
        if (_file is { HasSaved: true } && WhyNotSave(check, ReadOriginal) is not null)
            RestoreFile();
        if (!isBuilt)
            return;
        OnHostBuilt(new HostLink(IsAwaited: false, BeforeSave: check) { Health = health });
    });

    /// <summary>Replaces the loaded settings with the last good ones if the options fail with them.</summary>
    /// <returns>Whether the settings were replaced.</returns>
    internal bool FallBackIfInvalid(OptionsCheck check) => AtStartup(() => FallBack(check));

    /// <summary>Confirms the loaded settings, and checks every later revision before it becomes visible.</summary>
    /// <returns>Whether the settings were replaced.</returns>
    /// <exception cref="EtcdConfigurationException">The loaded settings are invalid, and there is no fallback.</exception>
    internal bool StartValidating(OptionsCheck check, HostHealth? health) => AtStartup(() =>
    {
        var none = SettingsSnapshot.Empty();
        IReadOnlyList<OptionsFailure> failures = FallBack(check);
        // An application that runs with these faults today must still start.
        foreach (string advice in failures.Where(static f => f.IsAdvisory).Select(f => f.Blame(none)?.Message).OfType<string>().Distinct())
            ConfigurationLog.StartsInSpiteOf(_log, advice);
        if (Blame(failures.Where(static f => !f.IsAdvisory), none) is { } invalid)
        {
            RestoreFile();
            var context = new EtcdLoadExceptionContext(this, invalid, isReload: false);
            _callOuts.Run("OnLoadException", () => _source.OnLoadException?.Invoke(context));
            if (!context.Ignore)
                throw invalid;
            Withdraw(none, invalid);
        }

        OnHostBuilt(new HostLink(IsAwaited: false, BeforeUse: check) { Health = health });
    });

    private void OnHostBuilt(HostLink host)
    {
        _hostObserver?.Dispose();
        _host = host;
        Save();
        FindOptionsFailure();
        Report();
        _participant?.Reconsider();
    }

    // Without validation, only a listener that throws shows a failure, and a starting instance has none.
    private void FindOptionsFailure()
    {
        if (_reporter is null || _host.BeforeSave is not { } check || _state.OptionsFailure is not null)
            return;
        try
        {
            IEnumerable<OptionsFailure> failures = _callOuts.Run(Validator, () => check(this, _state.Settings));
            if (Blame(failures.Where(static f => !f.IsAdvisory && f.NamesEtcd), SettingsSnapshot.Empty()) is not { } failure)
                return;
            _state = _state.BreakOptions(failure);
            ConfigurationLog.OptionsFailed(_log, failure.Message);
        }
        catch (Exception e)
        {
            // The application did not ask for this check, so it must fail neither a start nor a reload.
            ConfigurationLog.LoadAttemptFailed(_log, e);
        }
    }

    // A provider that cannot know whether a host will follow has saved its first settings unchecked.
    private void RestoreFile()
    {
        _file?.RestoreOriginal();
        _host = _host with { IsAwaited = true };
    }

    // Options that are no better off with the saved settings must not freeze the file: the application may never use them.
    private string? WhyNotSave(OptionsCheck check, Func<SettingsSnapshot?> readSaved)
    {
        try
        {
            if (_callOuts.Run(Validator, () => check(this, _state.Settings)).Where(static f => !f.IsAdvisory).ToArray() is not { Length: > 0 } failures)
                return null;
            SettingsSnapshot saved = readSaved() ?? SettingsSnapshot.Empty();
            IReadOnlyList<OptionsFailure> before = _callOuts.Run(Validator, () => check(this, saved));
            return Blame(failures.Where(failure => !failure.Repeats(before, saved)), saved)?.Message;
        }
        catch (Exception e)
        {
            // The application did not ask for this check, so it must fail neither a start nor a reload.
            return $"Checking the options failed with {e.GetType()}.";
        }
    }

    // Stays on the caller's thread, which holds locks of the service provider that validators may need.
    private bool AtStartup(Action step)
    {
        if (_callOuts.IsOnThisThread)
            return false;
        _gate.Wait(CancellationToken.None);
        try
        {
            long version = Version;
            step();
            return Version != version;
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <returns>The failures that remain.</returns>
    private IReadOnlyList<OptionsFailure> FallBack(OptionsCheck check)
    {
        IReadOnlyList<OptionsFailure> failures = _callOuts.Run(Validator, () => check(this, _state.Settings));
        OptionsFailure[] fatal = [.. failures.Where(static f => !f.IsAdvisory)];
        // Advisory faults never rule out a fallback from a fatal one.
        return (fatal.Length == 0 ? null : TryFallBack(check, fatal, mayBeEmpty: true, left => left.Count(static f => !f.IsAdvisory) < fatal.Length
                && !left.Any(static f => !f.IsAdvisory && f.InvolvesEtcd)))
            // The application runs with them, so their fallback must not be worse in any way.
            ?? (fatal.Any(static f => f.InvolvesEtcd) || !failures.Any(static f => f.IsAdvisory && f.InvolvesEtcd) ? null : TryFallBack(
                check, [.. failures.Except(fatal)], mayBeEmpty: false, left => left.All(f => f.IsAdvisory ? !f.InvolvesEtcd : fatal.Any(f.IsSameAs))))
            ?? failures;
    }

    /// <returns>The failures of the earlier settings that are now in use; null if none were good enough.</returns>
    private IReadOnlyList<OptionsFailure>? TryFallBack(
        OptionsCheck check, OptionsFailure[] failures, bool mayBeEmpty, Func<IReadOnlyList<OptionsFailure>, bool> isGoodEnough)
    {
        foreach (SettingsSnapshot earlier in FallbacksAsync(_view, mayBeEmpty, _stopping.Token).ToBlockingEnumerable(_stopping.Token))
        {
            IReadOnlyList<OptionsFailure> remaining = _callOuts.Run(Validator, () => check(this, earlier));
            if ((mayBeEmpty || earlier.Values.Count != 0) && isGoodEnough(remaining) && Blame(failures, earlier) is { } invalid)
            {
                Withdraw(earlier, invalid);
                return remaining;
            }
        }

        return null;
    }

    private void Withdraw(SettingsSnapshot fallback, EtcdConfigurationException invalid)
    {
        RestoreFile();
        Replace(_state.Show(fallback));
        Notify();
        Telemetry.Failed(null, invalid);
        SetProblem(invalid);
    }

    /// <summary>Lists earlier settings, newest first, from etcd's history and the last known good file.</summary>
    private async IAsyncEnumerable<SettingsSnapshot> FallbacksAsync(
        StoreView? view, bool mayBeEmpty, [EnumeratorCancellation] CancellationToken cancellation)
    {
        SavedSettings? saved = _file?.ReadOriginal();
        // An application that does not follow changes would never see the fix, so it falls back only to a file that it asked for.
        for (int i = 0; _source.ReloadOnChange && i < EarlierChangesMax && view is not null; i++)
        {
            view = await _reader.ReadPreviousAsync(view, cancellation).ConfigureAwait(false);
            if (view is null || (view.IsEmpty && (!mayBeEmpty || saved is not null)))
                continue;
            if (view.Revision <= saved?.Revision)
            {
                if (await LoadAsync(saved, cancellation).ConfigureAwait(false) is { } newer)
                    yield return newer;
                saved = null;
            }

            SettingsSnapshot earlier;
            try
            {
                earlier = await BuildAsync(view, cancellation).ConfigureAwait(false);
            }
            catch (EtcdConfigurationException e) when (e.IsRetryable)
            {
                // A parser's outage says nothing about the revision, and going further back would only drop its keys.
                break;
            }
            catch (EtcdConfigurationException)
            {
                continue;
            }

            yield return earlier;
        }

        if (await LoadAsync(saved, cancellation).ConfigureAwait(false) is { } last)
            yield return last;
    }

    private SettingsSnapshot? ReadOriginal() => LoadAsync(_file!.ReadOriginal(), _stopping.Token).GetAwaiter().GetResult();

    /// <summary>Builds the settings of the last known good file; null if there is none, or a parser fails.</summary>
    private async Task<SettingsSnapshot?> LoadAsync(SavedSettings? saved, CancellationToken cancellation)
    {
        try
        {
            return saved is not { Keys: not null } ? saved?.ToSnapshot()
                : await BuildAsync(saved.ToView(), cancellation).ConfigureAwait(false) with { Origin = EtcdConfigurationOrigin.LastKnownGoodFile };
        }
        catch (EtcdConfigurationException e)
        {
            ConfigurationLog.FileNotParsed(_log, e.Message);
            return null;
        }
    }

    // Options that fail regardless of a change do not block it.
    private static EtcdConfigurationException? Blame(IEnumerable<OptionsFailure> failures, SettingsSnapshot baseline) =>
        failures.Select(failure => failure.Blame(baseline)).FirstOrDefault(invalid => invalid is not null);

    /// <summary>Retries a rejected revision: parsers and validators may depend on a vault or on other configuration sources.</summary>
    private async Task RetryAsync(CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            await Task.Delay(Backoff.After(attempt), _source.TimeProvider.ForRetries, cancellation).ConfigureAwait(false);
            await _gate.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                if (_state.Rejection is { IsRetryable: true } && _view is { } view)
                    await UseAsync(view, null, cancellation).ConfigureAwait(false);
                if (_state.Rejection is not { IsRetryable: true })
                {
                    _retrying = null;
                    return;
                }
            }
            catch (EtcdConfigurationException e)
            {
                SetProblem(e);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                ConfigurationLog.ListenerFailed(_log, e);
            }
            finally
            {
                _gate.Release();
            }
        }
    }
}
