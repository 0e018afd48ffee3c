using System.Globalization;
using System.Text;

namespace Etcd.CommandLine.Output;

/// <summary>A table as olekukonko/tablewriter draws it for etcd's tools since 3.6: the header in capitals and centred, the cells to the right.</summary>
/// <param name="header">The names of the columns.</param>
/// <param name="rows">The rows, each with a cell for every column.</param>
public sealed class TextTable(IReadOnlyList<string> header, IEnumerable<IReadOnlyList<string>> rows)
{
    private readonly string[] _names = [.. header.Select(n => n.Replace('_', ' ').ToUpperInvariant())];
    private readonly string[][] _rows = [.. rows.Select(r => r.Select(c => c.Trim()).ToArray())];

    /// <summary>Renders the table.</summary>
    public override string ToString()
    {
        int[] widths = [.. _names.Select((n, i) => _rows.Select(r => WidthOf(r[i])).Append(WidthOf(n)).Max())];
        var text = new StringBuilder();
        AppendLine(text, widths, "┌┬┐");
        AppendRow(text, _names.Select((n, i) => Centre(n, widths[i])));
        if (_rows.Length > 0)
            AppendLine(text, widths, "├┼┤");

        foreach (string[] row in _rows)
            AppendRow(text, row.Select((c, i) => new string(' ', widths[i] - WidthOf(c)) + c));

        AppendLine(text, widths, "└┴┘");
        return text.ToString();
    }

    private static void AppendLine(StringBuilder text, int[] widths, string corners) =>
        text.Append(corners[0]).AppendJoin(corners[1], widths.Select(w => new string('─', w + 2))).Append(corners[2]).Append('\n');

    private static void AppendRow(StringBuilder text, IEnumerable<string> cells) => text.Append("│ ").AppendJoin(" │ ", cells).Append(" │\n");

    private static string Centre(string cell, int width)
    {
        int space = width - WidthOf(cell);
        return new string(' ', space / 2) + cell + new string(' ', space - (space / 2));
    }

    private static int WidthOf(string cell) => new StringInfo(cell).LengthInTextElements;
}
