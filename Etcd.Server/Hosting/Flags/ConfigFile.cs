using System.Globalization;
using Etcd.Server.Primitives;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// etcd's configuration file (--config-file): YAML, and therefore also JSON, with the flag names as keys. Some settings are in sections, such as TLS
/// under <c>client-transport-security</c> and <c>peer-transport-security</c>. Lists may be YAML lists. A setting without a value keeps its default.
/// </summary>
internal static class ConfigFile
{
    // The prefixes that turn a section's keys into flag names: one for all keys, one for the keys that restrict names.
    private static readonly Dictionary<string, (string All, string Rules)> Sections = new(StringComparer.Ordinal)
    {
        ["client-transport-security"] = ("", "client-cert-"),
        ["peer-transport-security"] = ("peer-", "peer-cert-"),
        ["socket-options"] = ("socket-", ""),
        ["discovery-config"] = ("discovery-", ""),
        ["discovery-client"] = ("discovery-", ""),
        ["discovery-secure"] = ("discovery-", ""),
        ["discovery-auth"] = ("discovery-auth-", ""),
    };

    // Keys whose names differ from their flags.
    private static readonly Dictionary<string, string> Renamed = new(StringComparer.Ordinal)
    {
        ["experimental-snapshot-catch-up-entries"] = "experimental-snapshot-catchup-entries",
        ["discovery-auth-username"] = "discovery-user",
        ["discovery-auth-password"] = "discovery-password",
    };

    /// <summary>Keys of etcd's file that have no flag. They have no effect here.</summary>
    public static IReadOnlySet<string> IgnoredKeys { get; } = new HashSet<string>(StringComparer.Ordinal)
    {
        "skip-client-san-verification", "grpc-additional-server-options",
        "discovery-auth-token", "discovery-server-name", "discovery-max-request-bytes", "discovery-max-recv-bytes",
    };

    /// <summary>Reads the settings as flag names and values.</summary>
    /// <param name="path">The file.</param>
    /// <exception cref="FlagException">The file cannot be read, or is not a configuration file.</exception>
    public static IReadOnlyList<(string Name, string Value)> Read(string path)
    {
        try
        {
            using var text = new StreamReader(new MemoryStream(TextInput.ReadFile(path)));
            YamlStream yaml = Load(text);
            if (yaml.Documents.Count == 0)
                return [];

            return yaml.Documents[0].RootNode switch
            {
                YamlMappingNode settings => [.. settings.Children.SelectMany(s => Flatten(Text(s.Key), s.Value))],
                // The file has only comments.
                YamlScalarNode { Value: null or "" } => [],
                _ => throw new FlagException($"{path} has no settings: it must have lines like 'name: m1'"),
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FlagException($"the configuration file cannot be read: {e.Message.TrimEnd('.')}");
        }
        catch (AnchorNotFoundException)
        {
            // The alias may be a password. It has no position, because aliases are resolved after parsing.
            throw new FlagException($"{path}: an alias has no anchor; quote a value that starts with '*'");
        }
        catch (YamlException e)
        {
            throw new FlagException($"{path}, line {e.Start.Line}: {e.Message.TrimEnd('.')}");
        }
    }

    private static YamlStream Load(TextReader text)
    {
        var scanner = new Scanner(text);
        var yaml = new YamlStream();
        try
        {
            yaml.Load(new ShallowParser(new Parser(scanner)));
            return yaml;
        }
        catch (SyntaxErrorException e) when (e.Message.Contains(" tab ", StringComparison.Ordinal))
        {
            // YamlDotNet reports a tab at the previous value, or at the start of the file.
            throw new YamlException(scanner.CurrentPosition, scanner.CurrentPosition, e.Message);
        }
        catch (InvalidOperationException)
        {
            // YamlDotNet throws this for a key inside an unclosed list.
            throw new YamlException(scanner.CurrentPosition, scanner.CurrentPosition, "invalid YAML; check for an unclosed bracket");
        }
    }

    private static IEnumerable<(string Name, string Value)> Flatten(string name, YamlNode value) => value switch
    {
        YamlMappingNode section when Sections.TryGetValue(name, out (string All, string Rules) prefix) =>
            section.Children.SelectMany(
                s => Flatten((Text(s.Key).StartsWith("allowed-", StringComparison.Ordinal) ? prefix.Rules : prefix.All) + Text(s.Key), s.Value)),
        // For example, feature-gates.
        YamlMappingNode pairs => [(name, string.Join(',', pairs.Children.Select(p => $"{Text(p.Key)}={Text(p.Value)}")))],
        YamlSequenceNode list => [(name, string.Join(',', list.Children.Select(Text)))],
        // Unquoted, a password that starts with '#', '!' or '&' is empty. Skipping it would leave authentication off.
        YamlScalarNode { Value: null or "" } when name == "initial-root-password" => [(name, "")],
        YamlScalarNode { Value: null or "" } or YamlScalarNode { Style: ScalarStyle.Plain, Value: "~" or "null" } => [],
        YamlScalarNode { Style: ScalarStyle.Plain, Value: { } number } when IsWhole(number, out string digits) => [(Flag(name), digits)],
        _ => [(Flag(name), Text(value))],
    };

    private static string Flag(string name) => Renamed.GetValueOrDefault(name, name);

    /// <summary>Some programs write large integers as 4.294967296e+09.</summary>
    private static bool IsWhole(string text, out string digits)
    {
        digits = "";
        if (!text.Contains('e', StringComparison.OrdinalIgnoreCase)
            || !decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out decimal number)
            || number != decimal.Truncate(number))
        {
            return false;
        }

        digits = decimal.Truncate(number).ToString(CultureInfo.InvariantCulture);
        return true;
    }

    private static string Text(YamlNode node) => node is YamlScalarNode { Value: { } text }
        ? text
        : throw new YamlException(node.Start, node.End, "expected a string");

    /// <summary>YamlDotNet builds its tree recursively, so deep nesting would overflow the stack.</summary>
    private sealed class ShallowParser(Parser parser) : IParser
    {
        private const int DepthMax = 32;

        private int _depth;

        public YamlDotNet.Core.Events.ParsingEvent? Current => parser.Current;

        public bool MoveNext() => parser.MoveNext() && (_depth += Current!.NestingIncrease) > DepthMax
            ? throw new YamlException(Current.Start, Current.End, $"nested more than {DepthMax} levels deep")
            : Current is not null;
    }
}
