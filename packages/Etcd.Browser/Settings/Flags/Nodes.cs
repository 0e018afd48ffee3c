using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Etcd.Browser.Settings.Flags;

/// <summary>Settings as a JSON tree. As in configuration, names ignore case and every value reads as text.</summary>
internal static class Nodes
{
    private static readonly JsonNodeOptions AnyCase = new() { PropertyNameCaseInsensitive = true };
    private static readonly JsonDocumentOptions Lenient = new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    public static JsonObject NewObject() => new(AnyCase);

    /// <summary>Returns null if the text is malformed or repeats a name.</summary>
    public static JsonNode? Parse(string text)
    {
        try
        {
            var node = JsonNode.Parse(text, AnyCase, Lenient);
            // Objects are read lazily, and only then notice a repeated name.
            _ = Flatten(node, "").Count();
            return node;
        }
        catch (Exception e) when (e is JsonException or ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Builds the tree of a section's settings. Of a name that has both a value and children, only the children count.</summary>
    public static JsonNode? Build(IEnumerable<KeyValuePair<string, string?>> settings, string section) =>
        Build([.. settings.Select(s => (s.Key[section.Length..].Split(':')[1..], s.Value))], 0);

    public static IEnumerable<KeyValuePair<string, string>> Flatten(JsonNode? node, string name) => node switch
    {
        JsonObject properties => properties.SelectMany(p => Flatten(p.Value, $"{name}:{p.Key}")),
        JsonArray items => items.SelectMany((item, index) => Flatten(item, $"{name}:{index}")),
        null => [],
        _ => [new(name, TextOf(node)!)],
    };

    public static string? TextOf(JsonNode? node) => node is JsonValue ? node.ToString() : null;

    /// <summary>Reads a flag's switch in the spellings that the provider accepts.</summary>
    public static bool? SwitchOf(JsonNode? node) => TextOf(node)?.Trim().Trim('"', '\'').ToUpperInvariant() switch
    {
        "TRUE" or "ON" or "YES" or "1" or "ENABLED" => true,
        "FALSE" or "OFF" or "NO" or "0" or "DISABLED" => false,
        _ => null,
    };

    public static JsonNode? Find(JsonNode? node, string path) => path.Split(':').Aggregate(node, static (parent, name) => (parent as JsonObject)?[name]);

    /// <summary>The items of a list, which configuration also accepts as an object.</summary>
    public static IEnumerable<JsonNode> ItemsOf(JsonNode? list) =>
        (list is JsonObject named ? named.Select(static p => p.Value) : list as JsonArray ?? []).OfType<JsonNode>();

    /// <summary>Sets a value and creates the objects above it. Null removes it.</summary>
    public static void Set(JsonObject root, string path, JsonNode? value)
    {
        if (path.Split(':', 2) is [var first, var rest])
        {
            if (root[first] is JsonObject || value is not null)
                Set((JsonObject)(root[first] as JsonObject ?? (root[first] = NewObject())), rest, value);
        }
        else if (value is null)
        {
            root.Remove(path);
        }
        else
        {
            root[path] = value;
        }
    }

    private static JsonNode? Build((string[] Path, string? Value)[] settings, int depth)
    {
        KeyValuePair<string, JsonNode?>[] children = settings.Where(s => s.Path.Length > depth).GroupBy(s => s.Path[depth], StringComparer.OrdinalIgnoreCase)
            .Select(child => KeyValuePair.Create(child.Key, Build([.. child], depth + 1))).OrderBy(static child => IndexOf(child.Key)).ToArray();
        return children.Length == 0 ? settings.FirstOrDefault().Value
            : children.Index().All(static child => child.Item.Key == $"{child.Index}") ? new JsonArray([.. children.Select(static child => child.Value)])
            : new JsonObject(children, AnyCase);
    }

    private static int IndexOf(string name) => int.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out int index) ? index : int.MaxValue;
}
