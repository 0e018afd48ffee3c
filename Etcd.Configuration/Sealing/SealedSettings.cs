using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;

namespace Etcd.Configuration.Sealing;

/// <summary>Opens the sealed values that are in effect. A snapshot's stored settings keep the ciphertext.</summary>
internal sealed class SealedSettings(KeyRing keys) : ISettingsDecoder
{
    /// <summary>The IDs of the keys that the settings in use need.</summary>
    public static string[] UsedKeyIds(ReloadState state) =>
        [.. state.Settings.Encoded.Union(state.Visible.Encoded).Select(static value => SealedValue.TryParse(value.Text)!.KeyId).Distinct()];

    public Task<SettingsSnapshot> DecodeAsync(SettingsSnapshot mapped, StoreView? stored, IReloadContext context) =>
        Array.Exists(mapped.Layers, static layer => layer.Exists(static setting => setting.SealedNames is not null))
            ? OpenAsync(mapped, FindSealed(mapped, stored, context), context)
            : Task.FromResult(mapped);

    // Only the first failure is reported, so an overlay's values come first: a stored fault must not hide one that the overlay
    // adds.
    private static (string Setting, string[]? Names)[] FindSealed(SettingsSnapshot mapped, StoreView? stored, IReloadContext context)
    {
        return
        [
            .. mapped.Winners.Where(static s => s.Value.SealedNames is not null && SealedValue.OccursIn(s.Value.Value))
                .OrderByDescending(s => stored is not null && IsNewOrUncovered(s.Key, s.Value)).Select(static s => (s.Key, s.Value.SealedNames)),
        ];

        bool IsNewOrUncovered(string name, EtcdEffectiveSetting setting) => IsChanged(setting.Item.Key)
            ? stored!.Find(setting.Item.Key) is not { } old || !SealedValue.AllIn(SettingText.Decode(old.Value)).Contains(setting.Value!.Trim())
            : context.State.Settings.Winners.TryGetValue(name, out EtcdEffectiveSetting? inUse) && IsChanged(inUse.Item.Key);

        bool IsChanged(EtcdKey key) => stored!.Find(key)?.ModRevision != mapped.View!.Find(key)?.ModRevision;
    }

    /// <param name="settings">The settings as they are stored.</param>
    /// <param name="wanted">Their sealed values, each with the names that it may be sealed for.</param>
    /// <param name="context">The context.</param>
    /// <exception cref="EtcdConfigurationException">A value cannot be opened.</exception>
    public async Task<SettingsSnapshot> OpenAsync(SettingsSnapshot settings, (string Setting, string[]? Names)[] wanted, IReloadContext context)
    {
        // Values that are already in use need no key, so a vault's outage does not block other changes.
        ReloadState state = context.State;
        ILookup<string, string> known = (from inUse in new[] { state.Settings, state.Visible }
                                         from value in inUse.Encoded
                                         select (value.Text, Secret: inUse.Values[value.Name]!)).ToLookup(static v => v.Text, static v => v.Secret);
        var values = new Dictionary<string, string?>(settings.Values, StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string[]? names) in wanted)
        {
            try
            {
                var value = SealedValue.Parse(values[name]!, names);
                values[name] = known[values[name]!].FirstOrDefault() ?? await keys.OpenAsync(value, context.Cancellation).ConfigureAwait(false);
            }
            catch (Exception e) when (e is FormatException or EtcdConfigurationException)
            {
                string? key = settings.KeyOf(name);
                throw new EtcdConfigurationException(
                    $"The sealed value of '{name}'{(key is null ? "" : $" in '{key}'")} {SealedValue.CannotOpen}: {e.Message}.")
                {
                    Key = key,
                    IsRetryable = e is not FormatException,
                };
            }
        }

        return settings with { Values = values, Encoded = [.. wanted.Select(value => (value.Setting, settings.Values[value.Setting]!))] };
    }
}
