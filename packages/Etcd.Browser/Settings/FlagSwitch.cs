using System.Text;
using System.Text.Json;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>Turns feature flags and other Boolean settings on and off, whether they have their own key or are part of a JSON value.</summary>
internal static class FlagSwitch
{
    private static readonly JsonReaderOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };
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

        string section = SettingDraft.KeyNameOf(setting);
        if (section.EndsWith(".json", StringComparison.OrdinalIgnoreCase))
            section = Layers.IsPrefix(setting.Layer) ? section[..^".json".Length] : "";

        byte[] json = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(json, Lenient);
        try
        {
            if (reader.Read() && MoveTo(ref reader, section, setting.Name))
            {
                return Encoding.UTF8.GetString(json.AsSpan(0, (int)reader.TokenStartIndex))
                    + (reader.TokenType == JsonTokenType.String ? $"\"{flipped}\"" : flipped)
                    + Encoding.UTF8.GetString(json.AsSpan((int)reader.BytesConsumed));
            }
        }
        catch (JsonException)
        {
            // The key was modified after the page read it.
        }

        throw new EtcdConfigurationException($"'{setting.Name}' was not found in '{setting.Item.Key}'. Edit the value instead.");
    }

    private static string[]? SpellingOf(EtcdEffectiveSetting setting) =>
        Array.Find(Spellings, words => words.Contains(setting.Value, StringComparer.OrdinalIgnoreCase));

    private static bool MoveTo(ref Utf8JsonReader reader, string path, string name)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
            return path == name;

        for (int index = 0; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); index++)
        {
            string child = $"{index}";
            if (reader.TokenType == JsonTokenType.PropertyName)
            {
                child = reader.GetString()!;
                reader.Read();
            }

            if (MoveTo(ref reader, path == "" ? child : $"{path}:{child}", name))
                return true;
        }

        return false;
    }
}
