using System.Text;
using System.Text.RegularExpressions;

namespace Etcd.Browser.Values;

/// <summary>
/// Changes the whitespace between the tokens of valid JSON, and nothing else. <c>Utf8JsonWriter</c> cannot do that: it re-encodes strings,
/// and all of its encoders escape emoji.
/// </summary>
internal static partial class JsonLayout
{
    private const int IndentSize = 2;

    // A string, a punctuation mark, or a number or literal.
    [GeneratedRegex("""
        "(?>[^"\\]*(?:\\.[^"\\]*)*)"|[{}\[\],:]|[^\s{}\[\],:]+
        """)]
    private static partial Regex Token { get; }

    public static string Compact(string json) => string.Concat(TokensOf(json));

    public static string Indent(string json)
    {
        var text = new StringBuilder();
        (string previous, int depth) = ("", 0);
        foreach (string token in TokensOf(json))
        {
            (bool isFirst, bool isEnd) = (previous is "{" or "[", token is "}" or "]");
            depth += (isFirst ? 1 : 0) - (isEnd ? 1 : 0);
            if (previous == "," || isFirst != isEnd)
                text.Append('\n').Append(' ', depth * IndentSize);

            text.Append(token == ":" ? ": " : token);
            previous = token;
        }

        return text.ToString();
    }

    private static IEnumerable<string> TokensOf(string json) => Token.Matches(json).Select(static match => match.Value);
}
