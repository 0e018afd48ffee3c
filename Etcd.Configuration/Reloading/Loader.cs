using System.Diagnostics;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Validation;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Testing;
using static Etcd.Configuration.Reloading.LoadFailures;

namespace Etcd.Configuration.Reloading;

/// <summary>Puts revisions in use, or rejects and retries them. <see cref="LoadAsync"/> and <see cref="ReadAgainAsync"/> take the gate; other callers hold it.</summary>
internal sealed class Loader(
    ProviderContext context, StateMachine machine, SettingsFactory factory, Fallbacks fallbacks, Refresher refresher, OtherSources others)
{
    /// <summary>The retries of a rejected revision, while there are any.</summary>
    public Task? Retrying { get; private set; }

    private ReloadState State => machine.State;

    public async Task LoadAsync(Action onLoaded, CancellationToken cancellation)
    {
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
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

            onLoaded();
        }
        finally
        {
            machine.Gate.Release();
        }
    }

    public async Task<bool> ReadAgainAsync(CancellationToken cancellation)
    {
        await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            using Activity? activity = Telemetry.Start("etcd.configuration.reload");
            try
            {
                await ReadAsync(activity, cancellation).ConfigureAwait(false);
                return State.RefreshFailure is null;
            }
            catch (Exception e) when (IsFailure(e))
            {
                await LetPassAsync(e, activity, cancellation).ConfigureAwait(false);
                return false;
            }
        }
        finally
        {
            machine.Gate.Release();
        }
    }

    public async Task AdoptAsync(StoreView view, Activity? activity, CancellationToken cancellation)
    {
        context.Feed.Heard();
        foreach (string layer in context.Layers.Update(view))
            ConfigurationLog.LayerSkipped(context.Log, layer, context.Source.User);
        machine.Move(State.See(view));
        if (view.IsEmpty && (!State.IsLoaded || State.Settings.Origin == EtcdConfigurationOrigin.LastKnownGoodFile))
            await AcceptEmptyAsync(cancellation).ConfigureAwait(false);
        await UseAsync(view, activity, cancellation).ConfigureAwait(false);
    }

    public void Suspect(Exception replacement)
    {
        // Settings from a file do not tell which cluster they came from.
        if (!State.IsFromEtcd)
            return;
        if (State.Replacement?.Message != replacement.Message)
            ConfigurationLog.StoreReplaced(context.Log, replacement);
        machine.Move(State.Suspect(replacement));
    }

    /// <summary>Handles a failed load: reports it, then keeps the current settings or starts with the last good ones.</summary>
    /// <exception cref="EtcdConfigurationException">The first load failed, and the application cannot continue.</exception>
    public async Task LetPassAsync(Exception failure, Activity? activity, CancellationToken cancellation)
    {
        Telemetry.Failed(activity, failure);
        string reason = await DescribeAsync(failure, cancellation).ConfigureAwait(false);
        // History helps only against a malformed value. If nothing was ever readable, the format is wrong, and the start should fail.
        StoreView? malformed = failure is EtcdConfigurationException { Key: not null, IsRetryable: false } ? State.View : null;
        SettingsSnapshot? good = State.IsLoaded
            ? null
            : await fallbacks.ListAsync(malformed, mayBeEmpty: false, cancellation).FirstOrDefaultAsync(cancellation).ConfigureAwait(false);
        if (good is null && !State.IsLoaded && fallbacks.File?.ReadOriginal() is { Keys: not null, HasSealed: false })
            reason += " The last known good file cannot be used, because a parser fails on it; with SaveParsedValues it would need none.";
        var asked = new EtcdLoadExceptionContext(context.Provider, failure, State.IsLoaded)
        {
            Ignore = State.IsLoaded || good is not null || (context.Source.Optional && IsAbsence(failure)),
        };
        context.CallOuts.Run("OnLoadException", () => context.Source.OnLoadException?.Invoke(asked));
        if (!State.IsLoaded && !asked.Ignore)
            throw new EtcdConfigurationException($"The configuration could not be loaded from etcd: {reason}", failure) { Key = KeyOf(failure) };
        if (good is not null)
            machine.Replace(State.Show(good));
        SetProblem(reason == failure.Message ? failure : new EtcdConfigurationException(reason, failure));
    }

    public void SetProblem(Exception failure)
    {
        // While a value is invalid, every revision fails for the same reason.
        bool isNews = IsAbsence(failure) ? context.Outage.Begin(ReasonOf(failure)) : State.Problem?.Message != failure.Message;
        if (isNews)
            ConfigurationLog.LoadFailed(context.Log, State.Settings.Values.Count, State.Settings.Origin, State.Revision, failure.Message);
        ConfigurationLog.LoadAttemptFailed(context.Log, failure);
        machine.Move(State.Fail(failure));
        machine.ReconsiderCandidate();
        if (State.Rejection is { IsRetryable: true } && context.Source.ReloadOnChange)
            Retrying ??= RetryAsync(context.Stopping);
        machine.Report();
    }

    // etcd's "permission denied" names neither the user nor the range.
    public async Task<string> DescribeAsync(Exception failure, CancellationToken cancellation)
    {
        if (failure is not EtcdException { ErrorId: EtcdErrorId.PermissionDenied })
            return failure.Message;
        var denied = new List<string>();
        foreach (SelectedKeys selection in context.Selections.Where(s => !context.Reader.MaySkip(s.Range)))
        {
            if (await context.Reader.IsDeniedAsync(selection.Range, cancellation).ConfigureAwait(false))
                denied.Add(selection.Layer);
        }

        string layers = string.Join("', '", denied.Count != 0 ? denied : context.Selections.Select(selection => selection.Layer));
        return $"{failure.Message}: {context.Source.User} may not read '{layers}'. Grant read permission with 'etcdctl role grant-permission'.";
    }

    /// <summary>Replaces the settings with those of a view.</summary>
    /// <exception cref="EtcdConfigurationException">A value is invalid; the settings are unchanged.</exception>
    public async Task UseAsync(StoreView view, Activity? activity, CancellationToken cancellation)
    {
        SettingsSnapshot previous = State.Settings;
        SettingsSnapshot next = await factory.BuildAsync(view, cancellation).ConfigureAwait(false);
        if (State.ClusterId != 0 && view.ClusterId != 0 && view.ClusterId != State.ClusterId && State.Replacement is null)
            Suspect(StoreReplacedException.ByAnotherCluster(State.ClusterId, view.ClusterId));
        factory.RequireComplete(next.Values);
        bool isNew = !State.IsFromEtcd || next.ChangedSince(previous).Any();
        if (isNew)
            factory.RequireValid(next, previous);
        Attempt? candidate = await factory.RenewAsync(view, cancellation).ConfigureAwait(false);
        machine.ReconsiderCandidate();
        bool wasFailing = State.OptionsFailure is not null;
        if (State.Replacement is not null)
            ConfigurationLog.ReplacementUsed(context.Log, view.Revision);
        context.Outage.End(isLogged: isNew);
        if (isNew)
        {
            ConfigurationLog.Loaded(context.Log, view.Revision, next.Values.Count, context.Provider.Name);
            machine.Publish(State.Show(next).Use(view, next).Try(candidate), isNew: true);
            others.CheckMerges(next);
        }
        else
        {
            machine.Publish(State.Use(view, next).Try(candidate));
        }

        Telemetry.Loaded(activity, isNew, context.Provider.Status);
        fallbacks.Save();
        if (wasFailing)
            FindOptionsFailure();
        machine.Report();
    }

    // Without validation, only a listener that throws shows a failure, and a starting instance has none.
    public void FindOptionsFailure()
    {
        if (context.Source.ReportAs is null || State.Host.BeforeSave is not { } check || State.OptionsFailure is not null)
            return;
        try
        {
            IEnumerable<OptionsFailure> failures = context.Validate(check, State.Settings);
            if (OptionsFailure.Blame(failures.Where(static f => !f.IsAdvisory && f.NamesEtcd), SettingsSnapshot.Empty()) is not { } failure)
                return;
            machine.Move(State.BreakOptions(failure));
            ConfigurationLog.OptionsFailed(context.Log, failure.Message);
        }
        catch (Exception e)
        {
            // The application did not ask for this check, so it must fail neither a start nor a reload.
            ConfigurationLog.LoadAttemptFailed(context.Log, e);
        }
    }

    // A reload also refreshes parsed values, because a secret may have been rotated.
    private async Task ReadAsync(Activity? activity, CancellationToken cancellation)
    {
        // A provider that follows changes does this on a timer.
        if (context.Keys.CanChange && !context.Source.ReloadOnChange)
            await context.Keys.RefreshAsync(cancellation).ConfigureAwait(false);
        StoreView view = await context.Reader.ReadAsync(cancellation).ConfigureAwait(false);
        if (State.IsLoaded && factory.Parsers.Any)
            refresher.Note((await factory.Parsers.ParseAsync(view, refreshes: true, keeps: true, cancellation).ConfigureAwait(false)).FirstFailure);
        await AdoptAsync(view, activity, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Decides whether the application may go on without any key. In a new cluster that is normal if changes are followed: the settings come when they
    /// are put. Otherwise a required source would never have any. If there were settings before, the last good ones are better than none.
    /// </summary>
    /// <exception cref="EtcdConfigurationException">The application needs a key.</exception>
    private async Task AcceptEmptyAsync(CancellationToken cancellation)
    {
        string keys = string.Join(", ", context.Source.Selections);
        string? other = await FindOtherSpellingAsync(cancellation).ConfigureAwait(false);
        if (!context.Source.Optional && (!context.Source.ReloadOnChange || fallbacks.File?.Read() is { IsEmpty: false }))
        {
            throw new EtcdConfigurationException(
                $"There is no key in etcd for {keys}. Put one, or make the source optional (optional: true, or Optional), or let it follow changes "
                + $"(reloadOnChange: true, or ReloadOnChange).{(other is null ? "" : $" There are keys for {other}: check the name.")}");
        }

        if (other is not null)
            ConfigurationLog.OtherSpelling(context.Log, keys, other);
    }

    private async Task<string?> FindOtherSpellingAsync(CancellationToken cancellation)
    {
        foreach (EtcdKeySelection other in context.Source.Selections.Select(s => s.InOtherSpelling(context.Source.KeyDelimiter)).Where(s => s.Name.Length != 0))
        {
            if (await context.Reader.HasKeysAsync(new SelectedKeys(other, context.Source.KeyDelimiter).Range, cancellation).ConfigureAwait(false))
                return other.ToString();
        }

        return null;
    }

    /// <summary>Retries a rejected revision: parsers and validators may depend on a vault or on other configuration sources.</summary>
    private async Task RetryAsync(CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            await Task.Delay(Backoff.After(attempt), context.Source.TimeProvider.ForRetries, cancellation).ConfigureAwait(false);
            await machine.Gate.WaitAsync(cancellation).ConfigureAwait(false);
            try
            {
                if (State.Rejection is { IsRetryable: true } && State.View is { } view)
                    await UseAsync(view, null, cancellation).ConfigureAwait(false);
                if (State.Rejection is not { IsRetryable: true })
                {
                    Retrying = null;
                    return;
                }
            }
            catch (EtcdConfigurationException e)
            {
                SetProblem(e);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                ConfigurationLog.ListenerFailed(context.Log, e);
            }
            finally
            {
                machine.Gate.Release();
            }
        }
    }
}
