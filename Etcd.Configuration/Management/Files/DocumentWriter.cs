using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.Configuration.Parsing;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Etcd.Configuration.Management;

/// <summary>
/// Writes settings as a nested document. Uses numbers and booleans only where other readers would print the same text again: <c>1.10</c>,
/// <c>NO</c> and a 20-digit id are quoted.
/// </summary>
/// <param name="file">Tells which sections are lists. A list replaces others, whereas an object with indexes changes single items.</param>
internal sealed partial class DocumentWriter(IReadOnlyDictionary<string, string?> file)
{
    private const int GapsMax = 100;

    private readonly HashSet<string> _lists = new(ListSections.Of(file), StringComparer.OrdinalIgnoreCase);

    private static readonly JsonSerializerOptions Readable =
        new() { WriteIndented = true, NewLine = "\n", Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [GeneratedRegex(@"\A(?!-0\z)-?(0|[1-9][0-9]{0,14})(\.[0-9]+)?\z")]
    private static partial Regex Number { get; }

    // YAML 1.1 also reads these words as booleans or null, and much that starts with a digit as a number or a date.
    [GeneratedRegex(@"\A(?!(?i:null|true|false|yes|no|on|off|y|n)\z)[A-Za-z][A-Za-z0-9_./-]*\z", RegexOptions.CultureInvariant)]
    private static partial Regex PlainText { get; }

    public string Json(IEnumerable<(string Name, string? Value)> settings) => Section(settings, "", 1).ToJsonString(Readable) + "\n";

    public string Yaml(IEnumerable<(string Name, string? Value)> settings)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        var emitter = new Emitter(text, EmitterSettings.Default.WithNewLine("\n"));
        ParsingEvent[] events =
            [new StreamStart(), new DocumentStart(), .. EventsOf(Section(settings, "", 1)), new DocumentEnd(true), new StreamEnd()];
        foreach (ParsingEvent next in events)
            emitter.Emit(next);
        return text.ToString();
    }

    private JsonObject Section(IEnumerable<(string Name, string? Value)> settings, string prefix, int depth)
    {
        var section = new JsonObject();
        foreach (IGrouping<string, (string Name, string? Value)> group in settings.GroupBy(setting => setting.Name.Split(':')[0], _lists.Comparer))
        {
            // A property cannot have both a value and children, but its siblings can have ':' in their names. A list still needs its own.
            HashSet<string> names = new(group.Select(static setting => setting.Name), _lists.Comparer);
            bool isFlat = group.Key.Length == 0 || names.Contains(group.Key);
            foreach (IGrouping<string?, (string Name, string? Value)> part in group.GroupBy(setting => depth == DocumentSettings.DepthMax ? null
                : isFlat ? SettingName.ParentsOf(setting.Name).FirstOrDefault(parent => _lists.Contains(prefix + parent) && !names.Contains(parent))
                : group.Key, StringComparer.OrdinalIgnoreCase))
            {
                if (part.Key is { } parent)
                {
                    JsonObject inner = Section(part.Select(s => (s.Name[(parent.Length + 1)..], s.Value)), $"{prefix}{parent}:", depth + 1);
                    section[parent] = _lists.Contains(prefix + parent) ? ListIfIndexed(inner) : inner;
                    continue;
                }

                foreach ((string name, string? value) in part)
                    section[name] = value is "" && _lists.Contains(prefix + name) ? new JsonArray() : Leaf(value);
            }
        }

        return section;
    }

    // Null stands for an item that was deleted.
    private static JsonNode ListIfIndexed(JsonObject section)
    {
        string[] indexes = [.. Enumerable.Range(0, section.Count + GapsMax).Select(index => index.ToString(CultureInfo.InvariantCulture))];
        return indexes.Count(section.ContainsKey) == section.Count
            ? new JsonArray([.. indexes[..(Array.FindLastIndex(indexes, section.ContainsKey) + 1)].Select(index => section[index]?.DeepClone())])
            : section;
    }

    // .NET reads JSON's true as "True", so "true" must stay a string.
    private static JsonNode? Leaf(string? value) => value switch
    {
        null => null,
        "True" or "False" => JsonValue.Create(value == "True"),
        _ => IsNumber(value) ? JsonNode.Parse(value) : JsonValue.Create(value),
    };

    // Most readers keep a number as a double.
    private static bool IsNumber(string text) =>
        Number.IsMatch(text) && double.Parse(text, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture) == text;

    private static IEnumerable<ParsingEvent> EventsOf(JsonNode? node) => node switch
    {
        null => [new Scalar("null")],
        JsonObject section => [new MappingStart(), .. section.SelectMany(p => EventsOf(p.Value).Prepend(TextOf(p.Key))), new MappingEnd()],
        JsonArray list => [new SequenceStart(default, default, true, SequenceStyle.Block), .. list.SelectMany(EventsOf), new SequenceEnd()],
        _ => [ValueOf(node.AsValue().TryGetValue(out bool flag) ? flag.ToString() : node.ToString())],
    };

    private static Scalar ValueOf(string text) =>
        text is "True" or "False" or "true" or "false" || IsNumber(text) ? ScalarOf(text, ScalarStyle.Plain) : TextOf(text);

    private static Scalar TextOf(string text) => ScalarOf(text, PlainText.IsMatch(text) ? ScalarStyle.Plain : ScalarStyle.DoubleQuoted);

    private static Scalar ScalarOf(string text, ScalarStyle style) => new(default, default, text, style, true, true);
}
