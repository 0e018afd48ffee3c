using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Sealing;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.LastKnownGood;

/// <summary>Saves settings to the last known good file, and builds settings from it.</summary>
internal sealed class LastKnownGoodBackup(
    EtcdConfigurationSource source, SettingNameMapper[] selections, SettingsFactory factory, SealedSettings sealing, ILogger log)
    : ISettingsBackup
{
    public LastKnownGoodFile File { get; } =
        new(source.LastKnownGoodFile!, Describe(source), !source.SaveParsedValues && selections.Any(static s => s.HasParser),
            source.TimeProvider, log);

    public bool HasSettings => File.Read() is { IsEmpty: false };

    public BackupInfo? Describe() => File.Read() is not { } saved ? null : new(
        saved.Revision,
        saved is { Keys: not null, HasSealed: false }
            ? " The last known good file cannot be used, because a parser fails on it; with SaveParsedValues it would need none."
            : "");

    public async Task<SettingsSnapshot?> LoadAsync(IReloadContext context)
    {
        try
        {
            return File.Read() is not { } saved ? null
                : saved.Keys is null ? await sealing.OpenAsync(saved.ToSnapshot(), saved.FindSealed(), context).ConfigureAwait(false)
                : await factory.BuildAsync(saved.ToView(), context).ConfigureAwait(false) with { Origin = EtcdConfigurationOrigin.LastKnownGoodFile };
        }
        catch (EtcdConfigurationException e)
        {
            ConfigurationLog.FileNotParsed(log, e.Message);
            return null;
        }
    }

    public void Save(SettingsSnapshot settings)
    {
        if (!File.Holds(settings))
            File.Save(settings);
    }

    // The text is part of the file's format.
    private static string Describe(EtcdConfigurationSource source) => string.Join(
        "\n",
        source.Selections.Where(static s => !s.IsImplied)
            .Select(static s => $"{(s.IsSingle ? "key" : "prefix")} {s.Name} {s.Format} {s.Section}").Prepend(source.KeyDelimiter));
}
