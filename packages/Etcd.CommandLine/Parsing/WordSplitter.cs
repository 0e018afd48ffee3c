using System.Text.RegularExpressions;

namespace Etcd.CommandLine.Parsing;

/// <summary>
/// Splits a line of stdin into words, like etcdctl's interactive modes: single quotes are literal, and double quotes use Go's
/// escapes.
/// </summary>
public static partial class WordSplitter
{
    /// <summary>Splits a line.</summary>
    /// <exception cref="CommandFailedException">Double quotes hold an escape that Go does not know.</exception>
    public static string[] Split(string line) => [.. Word().Matches(line).Select(m => Unquote(m.Value))];

    private static string Unquote(string word)
    {
        if (word[0] == '\'' && word.Length > 1)
            return word[1..^1];

        if (word[0] != '"')
            return word;

        return GoQuoted.Take(word, out string value) > 0 ? value : throw new CommandFailedException(ExitCodes.InvalidInput, "invalid syntax");
    }

    [GeneratedRegex("""
        "(?:[^"\\]|\\.)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*[^'"\t\n\f\r ]?
        """)]
    private static partial Regex Word();
}
