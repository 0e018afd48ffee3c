using System.Text;
using System.Text.Json;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>Finds a setting or a section in the text of a JSON value, so that an edit preserves the rest, including its comments.</summary>
internal static class JsonText
{
    private static readonly JsonReaderOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>Cuts the text around the value of a name.</summary>
    /// <param name="setting">Any setting of the key that holds the text.</param>
    /// <param name="text">The key's text.</param>
    /// <param name="name">The full name of a setting or a section.</param>
    /// <exception cref="EtcdConfigurationException">The text does not contain the name.</exception>
    public static (string Before, string Value, string After) Cut(EtcdEffectiveSetting setting, string text, string name)
    {
        byte[] json = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(json, Lenient);
        try
        {
            if (reader.Read() && MoveTo(ref reader, SectionOf(setting), name))
            {
                int start = (int)reader.TokenStartIndex;
                reader.Skip();
                int end = (int)reader.BytesConsumed;
                return (Encoding.UTF8.GetString(json.AsSpan(..start)), Encoding.UTF8.GetString(json.AsSpan(start..end)), Encoding.UTF8.GetString(json.AsSpan(end..)));
            }
        }
        catch (JsonException)
        {
            // The key was modified after the page read it.
        }

        throw new EtcdConfigurationException($"'{name}' was not found in '{setting.Item.Key}'. Edit the value instead.");
    }

    /// <summary>The comments, with their delimiters.</summary>
    public static List<string> CommentsIn(string text)
    {
        byte[] json = Encoding.UTF8.GetBytes(text);
        var reader = new Utf8JsonReader(json, Lenient with { CommentHandling = JsonCommentHandling.Allow });
        List<string> comments = [];
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.Comment)
                comments.Add(Encoding.UTF8.GetString(json.AsSpan((int)reader.TokenStartIndex..(int)reader.BytesConsumed)).TrimEnd('\r', '\n'));
        }

        return comments;
    }

    /// <summary>The section that a setting's key fills.</summary>
    public static string SectionOf(EtcdEffectiveSetting setting) => SettingDraft.KeyNameOf(setting) switch
    {
        var name when !name.EndsWith(".json", StringComparison.OrdinalIgnoreCase) => name,
        var name => Layers.IsPrefix(setting.Layer) ? name[..^".json".Length] : "",
    };

    private static bool MoveTo(ref Utf8JsonReader reader, string path, string name)
    {
        if (path == name || reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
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
