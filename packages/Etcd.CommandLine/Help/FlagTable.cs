using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Help;

/// <summary>Lists flags as pflag does: by name, with their descriptions in one column.</summary>
public static class FlagTable
{
    /// <summary>A line for each flag.</summary>
    public static string Of(IEnumerable<IFlag> flags)
    {
        (string Head, IFlag Flag)[] rows = [.. flags.OrderBy(f => f.LongName, StringComparer.Ordinal).Select(f => (HeadOf(f), f))];
        int width = rows.Select(r => r.Head.Length).DefaultIfEmpty().Max();
        return string.Concat(rows.Select(r => $"{r.Head.PadRight(width)}   {r.Flag.Description}{DefaultOf(r.Flag)}\n"));
    }

    private static string HeadOf(IFlag flag) =>
        $"  {(flag.Letter is { } letter ? $"-{letter}," : "   ")} --{flag.LongName}{(flag.ValueName.Length > 0 ? " " + flag.ValueName : "")}";

    // A zero or empty default is not shown.
    private static string DefaultOf(IFlag flag) => (flag.ValueName, flag.DefaultText) switch
    {
        (_, "") or ("", "false") or ("int" or "uint", "0") or ("duration", "0s") or ("strings", "[]") => "",
        ("string", var text) => $" (default {GoText.Quote(text)})",
        (_, var text) => $" (default {text})",
    };
}
