using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Completion;

/// <summary>Computes the shell completions at the cursor; see <see cref="ShellScripts"/>.</summary>
internal static class ShellCompletions
{
    /// <summary>The hidden command that returns completions with descriptions.</summary>
    public const string Command = "__complete";

    /// <summary>The hidden command that returns completions without descriptions.</summary>
    public const string CommandWithoutDescriptions = "__completeNoDesc";

    // The directive that cobra's scripts read after the colon: whether the shell may complete file names instead.
    private const int MayBeFile = 0;
    private const int IsNoFile = 4;

    /// <summary>Writes one line per completion.</summary>
    /// <param name="program">The program.</param>
    /// <param name="words">The words of the command line up to the cursor. The last one is incomplete, and may be empty.</param>
    /// <param name="terminal">Where to write.</param>
    /// <param name="hasDescriptions">Whether to include descriptions.</param>
    public static void Write(ProgramCommand program, IReadOnlyList<string> words, Terminal terminal, bool hasDescriptions)
    {
        string begun = words.Count == 0 ? "" : words[^1].TrimStart();
        (string Name, string Description)[] all = [.. Find(program, [.. words.SkipLast(1)], ref begun)];
        foreach ((string name, string description) in all.Where(p => p.Name.StartsWith(begun, StringComparison.Ordinal)))
            terminal.Output.WriteLine(hasDescriptions && description.Length > 0 ? $"{name}\t{description}" : name);

        terminal.Output.WriteLine($":{(all.Length == 0 ? MayBeFile : IsNoFile)}");
        terminal.Output.Flush();
    }

    private static IEnumerable<(string Name, string Description)> Find(ProgramCommand program, string[] before, ref string begun)
    {
        ConsoleCommand command;
        try
        {
            command = CommandSearch.Find(program, before).Command;
        }
        catch (UnknownCommandException)
        {
            return [];
        }

        // --write-out=js and --write-out js
        int end = begun.StartsWith("--", StringComparison.Ordinal) ? begun.IndexOf('=', StringComparison.Ordinal) : -1;
        string flag = end > 0 ? begun[..end] : before.Length > 0 ? before[^1] : "";
        if (command.AllFlags.FirstOrDefault(f => !f.IsSwitch && (flag == "--" + f.LongName || flag == "-" + f.Letter)) is { } valued)
        {
            begun = begun[(end + 1)..];
            return valued.Choices.Select(c => (c, ""));
        }

        if (begun.StartsWith('-'))
            return command.AllFlags.OrderBy(f => f.LongName, StringComparer.Ordinal).Select(f => ("--" + f.LongName, f.Description));

        return
        [
            .. command.Subcommands.OrderBy(c => c.Name, StringComparer.Ordinal).Select(c => (c.Name, c.Summary)),
            .. command.ArgumentChoices.Select(c => (c, "")),
        ];
    }
}
