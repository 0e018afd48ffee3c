using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Sealing;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.LastKnownGood;

/// <summary>Decides what goes into the last known good file, and builds settings from it.</summary>
internal sealed class LastKnownGoodBackup(
    EtcdConfigurationSource source, SettingNameMapper[] selections, SettingsFactory factory, SealedSettings sealing, SettingsValidator validator, ILogger log)
    : ISettingsBackup
{
    private volatile bool _isStopped;

    public LastKnownGoodFile File { get; } =
        new(source.LastKnownGoodFile!, Describe(source), !source.SaveParsedValues && selections.Any(static s => s.HasParser), source.TimeProvider, log)
        {
            NeedsAllLayers = settings => selections.Any(s => s.IsSkippedIfDenied && settings.HasKeysIn(s.Range)),
        };

    public bool HasSettings => File.Read() is { IsEmpty: false };

    public BackupInfo? Describe() => File.ReadOriginal() is not { } saved ? null : new(
        saved.Revision,
        saved is { Keys: not null, HasSealed: false }
            ? " The last known good file cannot be used, because a parser fails on it; with SaveParsedValues it would need none."
            : "");

    public async Task<SettingsSnapshot?> LoadAsync(IReloadContext context)
    {
        try
        {
            return File.ReadOriginal() is not { } saved ? null
                : saved.Keys is null ? await sealing.OpenAsync(saved.ToSnapshot(), saved.FindSealed(), context).ConfigureAwait(false)
                : await factory.BuildAsync(saved.ToView(), context).ConfigureAwait(false) with { Origin = EtcdConfigurationOrigin.LastKnownGoodFile };
        }
        catch (EtcdConfigurationException e)
        {
            ConfigurationLog.FileNotParsed(log, e.Message);
            return null;
        }
    }

    public async Task SaveAsync(IReloadContext context)
    {
        SettingsSnapshot settings = context.State.Settings;
        if (_isStopped || File.Holds(settings))
            return;
        if (validator.Lenient is { } check && await WhyNotSaveAsync(check, File.Saved, context).ConfigureAwait(false) is { } reason)
            ConfigurationLog.NotSaved(log, settings.Revision, reason);
        else
            File.Save(settings);
    }

    /// <summary>
    /// Returns why the settings in use must not be saved, or null if they may be. Options that also fail with the saved settings do
    /// not prevent a save, because the application may never use those options.
    /// </summary>
    /// <param name="check">The host's options.</param>
    /// <param name="saved">The settings to compare with; null for those that the file had at the start.</param>
    /// <param name="context">The context.</param>
    public async Task<string?> WhyNotSaveAsync(OptionsCheck check, SettingsSnapshot? saved, IReloadContext context)
    {
        try
        {
            IReadOnlyList<OptionsFailure> failures = await validator.RunAsync(check, context.State.Settings, saved, context).ConfigureAwait(false);
            if (failures.Where(static f => !f.IsAdvisory).ToArray() is not [_, ..] fatal)
                return null;
            SettingsSnapshot baseline = saved ?? await LoadAsync(context).ConfigureAwait(false) ?? SettingsSnapshot.Empty();
            return (await validator.BlameAsync(check, fatal, baseline, isStrict: false, context).ConfigureAwait(false))?.Message;
        }
        catch (Exception e) when (!context.Cancellation.IsCancellationRequested)
        {
            // The application did not ask for this check, so it must fail neither a start nor a reload.
            return $"Checking the options failed with {FailureCause.Of(e)}.";
        }
    }

    /// <summary>Leaves the file to another provider.</summary>
    public void Stop() => _isStopped = true;

    // A file stays valid whether or not its writer read the optional layer.
    private static string Describe(EtcdConfigurationSource source) => string.Join(
        "\n",
        source.Selections.Where(static s => !s.IsSkippedIfDenied)
            .Select(static s => $"{(s.IsSingle ? "key" : "prefix")} {s.Name} {s.Format} {s.Section}").Prepend(source.KeyDelimiter));
}
