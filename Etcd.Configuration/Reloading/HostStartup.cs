using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Rollouts.Instance;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reloading;

/// <summary>Checks the first settings against the host's options while the host is built, and falls back to earlier ones if they fail.</summary>
internal sealed class HostStartup(ProviderContext context, StateMachine machine, Loader loader, Fallbacks fallbacks) : IDisposable
{
    private readonly IDisposable? _hostObserver = context.Provider.NeedsHost
        ? HostObserver.OnBuilding(static host => host.ConfigureServices(static (_, services) => OptionsValidation.Complete(services)))
        : null;

    private ReloadState State => machine.State;

    /// <summary>Without validation: keeps settings that the options fail with out of the last known good file, but leaves them in use.</summary>
    public void ProtectFile(OptionsCheck check, bool isBuilt, HostHealth? health) => AtStartup(() =>
    {
        if (fallbacks.File is { HasSaved: true } && fallbacks.WhyNotSave(check, fallbacks.ReadOriginal) is not null)
            RestoreFile();
        if (!isBuilt)
            return;
        OnHostBuilt(new HostLink(IsAwaited: false, BeforeSave: check) { Health = health });
    });

    /// <summary>Replaces the loaded settings with the last good ones if the options fail with them.</summary>
    /// <returns>Whether the settings were replaced.</returns>
    public bool FallBackIfInvalid(OptionsCheck check) => AtStartup(() => FallBack(check));

    /// <summary>Confirms the loaded settings, and checks every later revision before it becomes visible.</summary>
    /// <returns>Whether the settings were replaced.</returns>
    /// <exception cref="EtcdConfigurationException">The loaded settings are invalid, and there is no fallback.</exception>
    public bool StartValidating(OptionsCheck check, HostHealth? health) => AtStartup(() =>
    {
        var none = SettingsSnapshot.Empty();
        IReadOnlyList<OptionsFailure> failures = FallBack(check);
        // An application that runs with these faults today must still start.
        foreach (string advice in failures.Where(static f => f.IsAdvisory).Select(f => f.Blame(none)?.Message).OfType<string>().Distinct())
            ConfigurationLog.StartsInSpiteOf(context.Log, advice);
        if (OptionsFailure.Blame(failures.Where(static f => !f.IsAdvisory), none) is { } invalid)
        {
            RestoreFile();
            var asked = new EtcdLoadExceptionContext(context.Provider, invalid, isReload: false);
            context.CallOuts.Run("OnLoadException", () => context.Source.OnLoadException?.Invoke(asked));
            if (!asked.Ignore)
                throw invalid;
            Withdraw(none, invalid);
        }

        OnHostBuilt(new HostLink(IsAwaited: false, BeforeUse: check) { Health = health });
    });

    public void Dispose() => _hostObserver?.Dispose();

    private void OnHostBuilt(HostLink host)
    {
        _hostObserver?.Dispose();
        machine.Move(State.Link(host));
        fallbacks.Save();
        loader.FindOptionsFailure();
        machine.Report();
        machine.ReconsiderCandidate();
    }

    // A provider that cannot know whether a host will follow has saved its first settings unchecked.
    private void RestoreFile()
    {
        fallbacks.File?.RestoreOriginal();
        machine.Move(State.Link(State.Host with { IsAwaited = true }));
    }

    // Stays on the caller's thread, which holds locks of the service provider that validators may need.
    private bool AtStartup(Action step)
    {
        if (context.CallOuts.IsOnThisThread)
            return false;
        machine.Gate.Wait(CancellationToken.None);
        try
        {
            long version = machine.Version;
            step();
            return machine.Version != version;
        }
        finally
        {
            machine.Gate.Release();
        }
    }

    /// <returns>The failures that remain.</returns>
    private IReadOnlyList<OptionsFailure> FallBack(OptionsCheck check)
    {
        IReadOnlyList<OptionsFailure> failures = context.Validate(check, State.Settings);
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
        foreach (SettingsSnapshot earlier in fallbacks.ListAsync(State.View, mayBeEmpty, context.Stopping).ToBlockingEnumerable(context.Stopping))
        {
            IReadOnlyList<OptionsFailure> remaining = context.Validate(check, earlier);
            if ((mayBeEmpty || earlier.Values.Count != 0) && isGoodEnough(remaining) && OptionsFailure.Blame(failures, earlier) is { } invalid)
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
        machine.Replace(State.Show(fallback));
        machine.Notify();
        Telemetry.Failed(null, invalid);
        loader.SetProblem(invalid);
    }
}
