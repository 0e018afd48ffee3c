using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>Turns feature flags and other Boolean settings on and off, whether they have their own key or are part of a JSON value.</summary>
internal static class FlagSwitch
{
    private static readonly string[][] Spellings = [["false", "true"], ["off", "on"], ["no", "yes"]];

    /// <summary>Whether a setting is on; null if it has no switch.</summary>
    public static bool? StateOf(EtcdEffectiveSetting setting) =>
        SpellingOf(setting) is [_, var on] && EtcdSettingsFile.FormatOf(setting.Item.Key.ToString()) != EtcdSettingsFormat.Yaml
            ? on.Equals(setting.Value, StringComparison.OrdinalIgnoreCase)
            : null;

    /// <summary>Returns the key's text with the setting flipped. The rest of a document is preserved, including its comments.</summary>
    /// <exception cref="EtcdConfigurationException">The text no longer contains the setting.</exception>
    public static string Flip(EtcdEffectiveSetting setting, string text)
    {
        string flipped = SpellingOf(setting)![StateOf(setting) == true ? 0 : 1];
        if (!SettingDraft.IsInDocument(setting))
            return flipped;

        (string before, string value, string after) = JsonText.Cut(setting, text, setting.Name);
        return before + (value.StartsWith('"') ? $"\"{flipped}\"" : flipped) + after;
    }

    private static string[]? SpellingOf(EtcdEffectiveSetting setting) =>
        Array.Find(Spellings, words => words.Contains(setting.Value, StringComparer.OrdinalIgnoreCase));
}
