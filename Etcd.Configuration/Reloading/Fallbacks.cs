using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Files;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Sealing;
using Etcd.Configuration.Validation;

namespace Etcd.Configuration.Reloading;

/// <summary>Saves good settings, and finds them for an application that starts during an outage or an invalid revision. Callers hold the gate.</summary>
internal sealed class Fallbacks(ProviderContext context, StateMachine machine, SettingsFactory factory)
{
    // Bounds both the time that a start may take and how outdated its settings can be.
    private const int EarlierChangesMax = 16;

    public LastKnownGoodFile? File { get; } = context.Source is { LastKnownGoodFile: { } path } source
        ? new(path, Describe(source), !source.SaveParsedValues && context.Selections.Any(static s => s.HasParser), source.TimeProvider, context.Log)
        {
            NeedsAllLayers = settings => context.Selections.Any(s => s.IsSkippedIfDenied && settings.HasKeysIn(s.Range)),
        }
        : null;

    private ReloadState State => machine.State;

    /// <summary>Whether the settings in use, or else those in the file, have keys from an optional layer. Needs no gate.</summary>
    public bool Needs(EtcdRange layer) => State.IsFromEtcd ? State.Settings.HasKeysIn(layer) : File?.Read() is { NeedsAllLayers: true };

    public void Save()
    {
        SettingsSnapshot settings = State.Settings;
        if (File is null || File.Holds(settings) || State.Host.IsAwaited || State.OptionsFailure is not null || !State.IsFromEtcd)
            return;
        if (State.Host.BeforeSave is { } check && WhyNotSave(check, () => File.Saved ?? ReadOriginal()) is { } reason)
            ConfigurationLog.NotSaved(context.Log, settings.Revision, reason);
        else
            File.Save(settings);
    }

    // Options that are no better off with the saved settings must not freeze the file: the application may never use them.
    public string? WhyNotSave(OptionsCheck check, Func<SettingsSnapshot?> readSaved)
    {
        try
        {
            if (context.Validate(check, State.Settings).Where(static f => !f.IsAdvisory).ToArray() is not { Length: > 0 } failures)
                return null;
            SettingsSnapshot saved = readSaved() ?? SettingsSnapshot.Empty();
            IReadOnlyList<OptionsFailure> before = context.Validate(check, saved);
            return OptionsFailure.Blame(failures.Where(failure => !failure.Repeats(before, saved)), saved)?.Message;
        }
        catch (Exception e)
        {
            // The application did not ask for this check, so it must fail neither a start nor a reload.
            return $"Checking the options failed with {e.GetType()}.";
        }
    }

    /// <summary>Lists earlier settings, newest first, from etcd's history and the last known good file.</summary>
    public async IAsyncEnumerable<SettingsSnapshot> ListAsync(
        StoreView? view, bool mayBeEmpty, [EnumeratorCancellation] CancellationToken cancellation)
    {
        SavedSettings? saved = File?.ReadOriginal();
        // An application that does not follow changes would never see the fix, so it falls back only to a file that it asked for.
        for (int i = 0; context.Source.ReloadOnChange && i < EarlierChangesMax && view is not null; i++)
        {
            view = await context.Reader.ReadPreviousAsync(view, cancellation).ConfigureAwait(false);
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
                earlier = await factory.BuildAsync(view, cancellation).ConfigureAwait(false);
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

    public SettingsSnapshot? ReadOriginal() => LoadAsync(File!.ReadOriginal(), context.Stopping).GetAwaiter().GetResult();

    /// <summary>Builds the settings of the last known good file; null if there is none, or a parser or a private key fails.</summary>
    private async Task<SettingsSnapshot?> LoadAsync(SavedSettings? saved, CancellationToken cancellation)
    {
        try
        {
            return saved is null ? null
                : saved.Keys is null ? await OpenedValue.OpenAllAsync(saved.ToSnapshot(), saved.FindSealed(), State.Opened, context.Keys, cancellation).ConfigureAwait(false)
                : await factory.BuildAsync(saved.ToView(), cancellation).ConfigureAwait(false) with { Origin = EtcdConfigurationOrigin.LastKnownGoodFile };
        }
        catch (EtcdConfigurationException e)
        {
            ConfigurationLog.FileNotParsed(context.Log, e.Message);
            return null;
        }
    }

    // A file stays valid whether or not its writer read the optional layer.
    private static string Describe(EtcdConfigurationSource source) => string.Join(
        "\n",
        source.Selections.Where(s => !s.IsSkippedIfDenied).Select(s => $"{(s.IsSingle ? "key" : "prefix")} {s.Name} {s.Format} {s.Section}").Prepend(source.KeyDelimiter));
}
