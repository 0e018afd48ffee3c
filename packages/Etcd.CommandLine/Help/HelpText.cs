using System.Text;
using Etcd.CommandLine.Commands;

namespace Etcd.CommandLine.Help;

/// <summary>The help of a command, laid out as cobra does.</summary>
public static class HelpText
{
    private const int NameWidthMin = 11;

    /// <summary>The whole help: what the command does, and how it is used.</summary>
    public static string Of(ConsoleCommand command, ProgramCommand program)
    {
        string what = program.ShowsOnlyUsage ? "" : (command.Details ?? command.Summary).TrimEnd() + "\n\n";
        return $"{what}{UsageOf(command, program)}{(program.HelpFooter is { } end ? end + "\n" : "")}";
    }

    /// <summary>How the command is used.</summary>
    public static string UsageOf(ConsoleCommand command, ProgramCommand program)
    {
        string path = string.Join(' ', command.Path.Select(c => c.Name));
        var text = new StringBuilder("Usage:");
        if (command.IsRunnable)
        {
            string parents = string.Concat(command.Path.SkipLast(1).Select(c => c.Name + " "));
            bool addsFlags = command.NamesFlagsInUsage && !command.Usage.Contains("[flags]", StringComparison.Ordinal);
            text.Append($"\n  {parents}{command.Usage}{(addsFlags ? " [flags]" : "")}");
        }

        ConsoleCommand[] below = [.. command.Subcommands.OrderBy(c => c.Name, StringComparer.Ordinal)];
        if (below.Length > 0)
            text.Append($"\n  {path} [command]");

        AppendCommands(text, below, command == program ? program.Groups : []);
        AppendFlags(text, "Flags", command.OwnFlags.Where(f => command != program || (program.ListsOwnFlags && f != program.Help)));
        if (command != program && program.ListsOwnFlags)
            AppendFlags(text, "Global Flags", program.OwnFlags.Where(f => f != program.Help));

        if (below.Length > 0)
            text.Append($"\n\nUse \"{path} [command] --help\" for more information about a command.");

        return text.Append('\n').ToString();
    }

    private static void AppendCommands(StringBuilder text, ConsoleCommand[] commands, IReadOnlyList<CommandGroup> groups)
    {
        int width = commands.Select(c => c.Name.Length).Append(NameWidthMin).Max();
        foreach (CommandGroup group in commands.Length == 0 ? [] : groups.Count == 0 ? [new("Available Commands:")] : groups)
        {
            text.Append("\n\n").Append(group.Title);
            foreach (ConsoleCommand command in commands.Where(c => groups.Count == 0 || c.Group == group))
                text.Append($"\n  {command.Name.PadRight(width)} {command.Summary}");
        }
    }

    private static void AppendFlags(StringBuilder text, string title, IEnumerable<Parsing.IFlag> flags)
    {
        string lines = FlagTable.Of(flags);
        if (lines.Length > 0)
            text.Append($"\n\n{title}:\n{lines.TrimEnd()}");
    }
}
