using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Etcd.Configuration.Parsing;

/// <summary>Reads YAML and returns the same settings as for an equivalent JSON document. Supports anchors and merge keys.</summary>
internal static class YamlValues
{
    private const string MergeKey = "<<";

    /// <exception cref="FormatException">
    /// The value is not valid YAML, contains more than one document, or its outermost value is not allowed.
    /// </exception>
    public static DocumentSettings Read(string yaml, DocumentRoot allowed = DocumentRoot.Any, bool isFile = false)
    {
        try
        {
            var settings = new DocumentSettings(allowed, isFile);
            settings.IgnoredTags.AddRange(YamlSyntax.Check(yaml));
            var stream = new YamlStream();
            stream.Load(new StringReader(yaml));
            // A file with only comments has no settings on purpose. An empty file was more likely never written.
            if (string.IsNullOrWhiteSpace(yaml))
                settings.RequireRoot(DocumentRoot.Any, "empty");
            foreach (YamlDocument document in SingleDocumentOf(stream))
            {
                RequireTop(document.RootNode, settings);
                Visit(document.RootNode, "", DocumentSettings.DepthMax, settings);
            }

            return settings;
        }
        catch (YamlException e)
        {
            // Do not attach the cause: its message may contain a part of the value.
            throw new FormatException($"it is not valid YAML at line {e.Start.Line}, column {e.Start.Column}{TabHint(yaml)}");
        }
    }

    // For a tab, the parser reports the start of the enclosing mapping.
    private static string TabHint(string yaml) =>
        Array.FindIndex(yaml.Split('\n'), line => line.TrimStart(' ').StartsWith('\t')) is >= 0 and int index
            ? $" (line {index + 1} is indented with a tab; use spaces)"
            : "";

    // Templates and generators often end a file with "---", which starts an empty document.
    private static YamlDocument[] SingleDocumentOf(YamlStream stream) =>
        stream.Documents.Where(document => document.RootNode is not YamlScalarNode { Value: "", Style: ScalarStyle.Plain }).ToArray() switch
        {
            [] => [.. stream.Documents.Take(1)],
            [var single] => [single],
            _ => throw new FormatException("it has several YAML documents"),
        };

    private static void RequireTop(YamlNode node, DocumentSettings settings)
    {
        (DocumentRoot top, string found) = node switch
        {
            YamlMappingNode => (DocumentRoot.Object, "an object"),
            YamlSequenceNode => (DocumentRoot.Collection, "a list"),
            YamlScalarNode scalar when IsNull(scalar) => (DocumentRoot.Any, "null"),
            _ => (DocumentRoot.Any, "a single value"),
        };
        settings.RequireRoot(top, found);
    }

    private static void Visit(YamlNode node, string name, int depth, DocumentSettings settings)
    {
        if (depth < 0)
            throw YamlSyntax.TooDeep();
        switch (node)
        {
            case YamlMappingNode mapping:
                VisitMapping(mapping, name, depth, settings);
                break;
            case YamlSequenceNode sequence:
                VisitSequence(sequence, name, depth, settings);
                break;
            case YamlScalarNode scalar:
                settings.Add(name, IsNull(scalar) ? null : scalar.Value);
                break;
            default:
                throw new FormatException("it has an undefined alias");
        }
    }

    private static void VisitMapping(YamlMappingNode mapping, string name, int depth, DocumentSettings settings)
    {
        var entries = new OrderedDictionary<string, YamlNode>(StringComparer.Ordinal);
        Collect(mapping, depth, entries);
        foreach ((string part, YamlNode value) in entries)
            Visit(value, settings.Property(name, part), depth - 1, settings);
        if (entries.Count == 0 && name.Length != 0)
            settings.Add(name, null);
    }

    /// <summary>
    /// Collects the entries of a mapping and those that it merges (YAML's merge key: <c>&lt;&lt;: *base</c>). Its own entries take precedence.
    /// </summary>
    private static void Collect(YamlMappingNode mapping, int depth, OrderedDictionary<string, YamlNode> entries)
    {
        if (depth < 0)
            throw YamlSyntax.TooDeep();
        foreach ((YamlNode key, YamlNode value) in mapping.Children)
        {
            if (key is not YamlScalarNode { Value: { } part })
                throw new FormatException($"it has a key that is not a string at line {key.Start.Line}");
            if (!IsMerge(key))
                entries.TryAdd(part, value);
        }

        // Merge after adding the mapping's own entries, in order: the first occurrence of a name wins.
        if (mapping.Children.FirstOrDefault(entry => IsMerge(entry.Key)).Value is { } merged)
        {
            foreach (YamlNode source in merged is YamlSequenceNode several ? several : [merged])
                Collect(source as YamlMappingNode ?? throw new FormatException("it merges a value that is not a mapping"), depth - 1, entries);
        }
    }

    private static void VisitSequence(YamlSequenceNode sequence, string name, int depth, DocumentSettings settings)
    {
        settings.Lists.Add(name);
        int index = 0;
        foreach (YamlNode item in sequence)
            Visit(item, DocumentSettings.Element(name, index++), depth - 1, settings);
        if (index == 0)
            settings.Add(name, "");
    }

    private static bool IsMerge(YamlNode key) => key is YamlScalarNode { Value: MergeKey, Style: ScalarStyle.Plain };

    // YAML's core schema. A null that is quoted or tagged as a string is text.
    private static bool IsNull(YamlScalarNode scalar) =>
        scalar.Style == ScalarStyle.Plain && scalar.Tag != YamlSyntax.StringTag && scalar.Value is (null or "" or "~" or "null" or "Null" or "NULL");
}
