using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Etcd.Configuration.Parsing;

/// <summary>
/// Checks YAML before it is loaded as a tree. Loading is recursive, so a deep document would overflow the stack, and its errors may quote values.
/// </summary>
internal static class YamlSyntax
{
    public const string StringTag = Standard + "str";

    private const string Standard = "tag:yaml.org,2002:";

    // The stream and the document add one level each.
    private const int DepthWithFrame = DocumentSettings.DepthMax + 2;

    /// <summary>Returns a description of each tag whose meaning is lost in a setting.</summary>
    /// <exception cref="FormatException">The document is too deep, or has a key twice.</exception>
    public static List<string> Check(string yaml)
    {
        var parser = new Parser(new StringReader(yaml));
        var levels = new Stack<Level>();
        List<string> tags = [];
        while (MoveNext(parser))
        {
            ParsingEvent current = parser.Current!;
            if (current is NodeEvent or AnchorAlias)
                levels.Peek().Add(current);
            if (current is NodeEvent { Tag.IsEmpty: false } tagged && !KeepsMeaning(tagged))
                tags.Add(Describe(tagged));

            if (current.NestingIncrease < 0)
                levels.Pop();
            else if (current.NestingIncrease > 0)
                levels.Push(new(isMapping: current is MappingStart));
            if (levels.Count > DepthWithFrame)
                throw TooDeep();
        }

        return tags;
    }

    public static FormatException TooDeep() => new($"it is nested more than {DocumentSettings.DepthMax} levels deep");

    // The binder converts these from their text, base64 included.
    private static bool KeepsMeaning(NodeEvent node) => ShortTag(node) switch
    {
        "!" or "!!str" or "!!int" or "!!float" or "!!bool" or "!!timestamp" or "!!binary" or "!!seq" or "!!map" or "!!merge" => true,
        "!!null" => node is Scalar { Style: ScalarStyle.Plain },
        _ => false,
    };

    // A tag without a value is usually an unquoted value, such as a password, so it is not shown.
    private static string Describe(NodeEvent node) => node is Scalar { Value: "", Style: ScalarStyle.Plain }
        ? $"the value at line {node.Start.Line} starts with '!', which makes it a YAML tag; put it in quotes"
        : $"the YAML tag '{ShortTag(node)}' at line {node.Start.Line} is not supported; write the value itself, in quotes if it starts with '!'";

    private static string ShortTag(NodeEvent node) => node.Tag.Value.Replace(Standard, "!!", StringComparison.Ordinal);

    private static bool MoveNext(Parser parser)
    {
        try
        {
            return parser.MoveNext();
        }
        catch (InvalidOperationException)
        {
            // YamlDotNet throws this for an unclosed bracket.
            throw new FormatException($"it is not valid YAML near line {parser.Current?.End.Line}");
        }
    }

    /// <summary>An open collection. The nodes of a mapping alternate between key and value.</summary>
    private sealed class Level(bool isMapping)
    {
        private readonly Dictionary<(TagName, string), long> _keyLines = [];
        private int _nodes;

        public void Add(ParsingEvent node)
        {
            if (isMapping && _nodes++ % 2 == 0 && node is Scalar key && !_keyLines.TryAdd((key.Tag, key.Value), key.Start.Line))
                throw new FormatException($"it has the key '{key.Value}' twice, at lines {_keyLines[(key.Tag, key.Value)]} and {key.Start.Line}");
        }
    }
}
