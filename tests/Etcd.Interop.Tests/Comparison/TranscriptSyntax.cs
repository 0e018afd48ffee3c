using System.Globalization;
using System.Text.RegularExpressions;

namespace Etcd.Interop.Tests.Comparison;

/// <summary>How the lines of a transcript are read.</summary>
internal static partial class TranscriptSyntax
{
    /// <summary>Splits a command into its arguments at spaces; single quotes hold together what they enclose.</summary>
    public static IReadOnlyList<string> Split(string line) =>
        [.. Argument().Matches(line).Select(m => m.Value.Replace("'", "", StringComparison.Ordinal))];

    /// <summary>Writes out what is too long to stand in a text: <c>{1200 x}</c> is as many x, and a line with <c>{1..9}</c> is nine lines.</summary>
    public static string Expand(string line)
    {
        line = Many().Replace(line, m => new string(m.Groups[2].Value[0], int.Parse(m.Groups[1].ValueSpan, CultureInfo.InvariantCulture)));
        if (Row().Match(line) is not { Success: true } row)
            return line;

        int first = int.Parse(row.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
        int last = int.Parse(row.Groups[2].ValueSpan, CultureInfo.InvariantCulture);
        return string.Join('\n', Enumerable.Range(first, last - first + 1).Select(i => line.Replace(row.Value, i.ToString(CultureInfo.InvariantCulture), StringComparison.Ordinal)));
    }

    [GeneratedRegex("(?:[^ ']|'[^']*')+")]
    private static partial Regex Argument();

    [GeneratedRegex(@"\{([0-9]+) (.)\}")]
    private static partial Regex Many();

    [GeneratedRegex(@"\{([0-9]+)\.\.([0-9]+)\}")]
    private static partial Regex Row();
}
