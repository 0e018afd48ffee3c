using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Sealing;

/// <summary>A sealed setting that is in effect. Not a record, whose text would show the secret.</summary>
internal sealed class OpenedValue(string setting, string text, string keyId, string secret)
{
    public string Setting => setting;

    /// <summary>The value as it is stored.</summary>
    public string Text => text;

    public string KeyId => keyId;

    private string Secret => secret;

    /// <summary>Returns the settings with their secrets. These are only in <see cref="SettingsSnapshot.Values"/>.</summary>
    /// <param name="settings">The settings as they are stored.</param>
    /// <param name="wanted">Their sealed values, each with the names that it may be sealed for.</param>
    /// <param name="known">The values in use. They need no key, so a vault's outage does not hold up other changes.</param>
    /// <param name="keys">The private keys.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="EtcdConfigurationException">A value cannot be opened.</exception>
    public static async Task<SettingsSnapshot> OpenAllAsync(
        SettingsSnapshot settings, (string Setting, string[]? Names)[] wanted, IEnumerable<OpenedValue> known, KeyRing keys, CancellationToken cancellation)
    {
        if (wanted.Length == 0)
            return settings;
        var values = new Dictionary<string, string?>(settings.Values, StringComparer.OrdinalIgnoreCase);
        ILookup<string, string> secrets = known.ToLookup(static value => value.Text, static value => value.Secret);
        List<OpenedValue> opened = [];
        foreach ((string name, string[]? names) in wanted)
        {
            try
            {
                string stored = values[name]!;
                var value = SealedValue.Parse(stored, names);
                opened.Add(new(name, stored, value.KeyId, secrets[stored].FirstOrDefault() ?? await keys.OpenAsync(value, cancellation).ConfigureAwait(false)));
                values[name] = opened[^1].Secret;
            }
            catch (Exception e) when (e is FormatException or EtcdConfigurationException)
            {
                string? key = settings.Keys.GetValueOrDefault(name);
                throw new EtcdConfigurationException($"The sealed value of '{name}'{(key is null ? "" : $" in '{key}'")} {SealedValue.CannotOpen}: {e.Message}.")
                {
                    Key = key,
                    IsRetryable = e is not FormatException,
                };
            }
        }

        return settings with { Values = values, Opened = opened };
    }
}
