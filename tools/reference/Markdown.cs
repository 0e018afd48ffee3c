using System.Text.RegularExpressions;

namespace Etcd.Reference;

internal static partial class Markdown
{
    public static string Table(string[] header, IEnumerable<string[]> rows) =>
        string.Join('\n', [Row(header), Row(header.Select(static _ => "---")), .. rows.Select(Row)]);

    public static string Code(string? text) => string.IsNullOrEmpty(text) ? "" : $"`{text}`";

    /// <summary>Plain text, with Markdown's special characters escaped.</summary>
    public static string Text(string text) => Special().Replace(text, @"\$0");

    public static string OneLine(string text) => Space().Replace(text, " ").Trim();

    private static string Row(IEnumerable<string> cells) =>
        $"| {string.Join(" | ", cells.Select(static cell => OneLine(cell).Replace("|", @"\|", StringComparison.Ordinal)))} |";

    // The site reads "@name" as a reference to an API.
    [GeneratedRegex(@"[<*\[`@]")]
    private static partial Regex Special();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Space();
}
