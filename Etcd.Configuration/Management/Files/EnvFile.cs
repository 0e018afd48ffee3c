using System.Text.RegularExpressions;

namespace Etcd.Configuration.Management;

/// <summary>Reads and writes .env files. Quoted values may span lines. As in a shell, the last assignment of a variable wins.</summary>
/// <example>
/// <code language="text">
/// export Shop__Limit=10  # a comment
/// Shop__Path='C:\literal'
/// Shop__Banner="two\nlines"
/// </code>
/// </example>
internal static partial class EnvFile
{
    private const string NamePattern = @"[\w.:/-]+";

    [GeneratedRegex($$"""
        \G (?>[\t\p{Zs}]*)
        ( (export[\t\ ]+)? (?<name>{{NamePattern}}) [\t\p{Zs}]* = (?>[\t\p{Zs}]*)
          ( '(?<literal>[^']*)' | "(?<escaped>(?>([^"\\]|\\.)*))" | (?!['"]) (?<bare>(?>([^\n\#]|(?<!\s)\#)*)) )
        )?
        [\t\p{Zs}]* (\#[^\n]*)? (\n|\z)
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture | RegexOptions.Singleline)]
    private static partial Regex Line { get; }

    [GeneratedRegex($@"\A{NamePattern}\z")]
    private static partial Regex Name { get; }

    [GeneratedRegex(@"\A[\w./:@,+-]*\z")]
    private static partial Regex BareValue { get; }

    [GeneratedRegex("""\\[nrt"\\$`]""")]
    private static partial Regex Escape { get; }

    // $NAME, ${NAME} or $(command), unless the dollar sign is escaped.
    [GeneratedRegex(@"(?<!\\)(\\\\)*\$[A-Za-z_{(]")]
    private static partial Regex Expansion { get; }

    /// <exception cref="FormatException">A line is not an assignment or a comment, or two variables are the same setting.</exception>
    public static FileSettings Read(string text)
    {
        List<string> warnings = [];
        var settings = new FileSettings([]) { Warnings = warnings };
        var variables = new Dictionary<string, string>(settings.Comparer);
        foreach (GroupCollection line in AssignmentsIn(text))
        {
            string variable = line["name"].Value, name = SettingOf(variable);
            if (!variables.TryAdd(name, variable))
            {
                if (variables[name] != variable)
                    throw new FormatException($"it has '{name}' twice, as '{variables[name]}' and '{variable}'");
                warnings.Add($"{variable} is assigned more than once; the last value is used.");
            }

            if (Expansion.IsMatch(line["bare"].Value) || Expansion.IsMatch(line["escaped"].Value))
                warnings.Add($"{variable} refers to a variable, which is not expanded. Substitute it first, or put the value in single quotes.");
            settings[name] = ValueOf(line);
        }

        return settings;
    }

    public static string Write(IReadOnlyList<(string Name, string? Value)> settings) =>
        settings.Count == 0 ? "# No settings.\n" : string.Concat(settings.Select(setting => LineOf(setting.Name, setting.Value)));

    private static IEnumerable<GroupCollection> AssignmentsIn(string text)
    {
        text = text.Replace("\r\n", "\n", StringComparison.Ordinal).Replace('\r', '\n');
        for (int at = 0; at < text.Length;)
        {
            Match line = Line.Match(text, at);
            if (!line.Success)
                throw new FormatException($"line {text.AsSpan(0, at).Count('\n') + 1} is not NAME=value, or its quotes do not match");
            if (line.Groups["name"].Success)
                yield return line.Groups;
            at += line.Length;
        }
    }

    private static string SettingOf(string variable) => variable.Replace("__", ":", StringComparison.Ordinal);

    private static string ValueOf(GroupCollection line) => line["literal"].Success ? line["literal"].Value
        : line["bare"].Success ? line["bare"].Value.TrimEnd()
        : Escape.Replace(line["escaped"].Value, m => m.Value[1] switch { 'n' => "\n", 'r' => "\r", 't' => "\t", _ => m.Value[1..] });

    private static string LineOf(string name, string? value)
    {
        string variable = name.Replace(":", "__", StringComparison.Ordinal);
        if (!Name.IsMatch(variable) || SettingOf(variable) != name || value is null || value.Contains('\0', StringComparison.Ordinal))
            throw new EtcdConfigurationException($"The setting '{name}' cannot be written to a .env file; use JSON or YAML.");
        return $"{variable}={Quote(value)}\n";
    }

    private static string Quote(string value) => BareValue.IsMatch(value) ? value
        : !value.AsSpan().ContainsAny('\'', '\r', '\n') ? $"'{value}'"
        : $"\"{string.Concat(value.Select(EscapeOf))}\"";

    private static string EscapeOf(char c) => c switch { '\n' => @"\n", '\r' => @"\r", '"' or '\\' or '$' or '`' => $@"\{c}", _ => $"{c}" };
}
