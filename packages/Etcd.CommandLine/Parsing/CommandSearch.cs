using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Parsing;

/// <summary>
/// Finds the command in a command line by cobra's rules: flags may come before and between its words, and an unambiguous prefix of a
/// name is enough.
/// </summary>
internal static class CommandSearch
{
    private const int SimilarDistanceMax = 2;

    /// <summary>Finds a command.</summary>
    /// <param name="program">The program.</param>
    /// <param name="input">Its arguments.</param>
    /// <returns>The command, and the arguments without its name.</returns>
    /// <exception cref="UnknownCommandException">The first word does not name a command.</exception>
    public static (ConsoleCommand Command, IReadOnlyList<string> Input) Find(ProgramCommand program, IReadOnlyList<string> input)
    {
        ConsoleCommand command = program;
        List<string> rest = [.. input];
        while (FindWord(command, rest) is >= 0 and var at)
        {
            if (Match(command, rest[at]) is { } next)
            {
                command = next;
                rest.RemoveAt(at);
                continue;
            }

            if (command == program || command is ParentCommand { RejectsUnknownCommands: true })
            {
                string word = FollowsSecret(command, rest[..at]) ? Redaction.Mask : Redaction.OfUnknown(rest[at]);
                throw new UnknownCommandException(
                    $"unknown command {GoText.Quote(word)} for {GoText.Quote(command.Name)}{Propose(command, rest[at])}");
            }

            break;
        }

        return (command, rest);
    }

    // As in "--user root PASSWORD", or an unquoted password with a space.
    private static bool FollowsSecret(ConsoleCommand command, List<string> before) =>
        before.FindLast(static argument => argument.StartsWith('-')) is { } last
        && command.AllFlags.Any(flag => flag.IsSecret && last.Split('=')[0] == "--" + flag.LongName);

    // A flag's value is not a command word. An unknown flag is assumed to take a value.
    private static int FindWord(ConsoleCommand command, List<string> input)
    {
        IReadOnlyList<IFlag> flags = command.AllFlags;
        for (int i = 0; i < input.Count && input[i] != "--"; i++)
        {
            string argument = input[i];
            if (argument.Length > 0 && argument[0] != '-')
                return i;

            if (argument.Contains('=', StringComparison.Ordinal))
                continue;

            bool takesNext = argument.StartsWith("--", StringComparison.Ordinal)
                ? !flags.Any(f => f.IsSwitch && f.LongName == argument[2..])
                : argument.Length == 2 && !flags.Any(f => f.IsSwitch && f.Letter == argument[1]);
            i += takesNext ? 1 : 0;
        }

        return -1;
    }

    private static ConsoleCommand? Match(ConsoleCommand command, string word)
    {
        if (command.Subcommands.FirstOrDefault(c => c.Name == word) is { } exact)
            return exact;

        return command.Subcommands.Where(c => c.Name.StartsWith(word, StringComparison.Ordinal)).Take(2).ToArray() is [var single] ? single : null;
    }

    private static string Propose(ConsoleCommand parent, string word)
    {
        string[] similar = [.. parent.Subcommands.Select(c => c.Name).Order(StringComparer.Ordinal)
            .Where(n => Distance(word, n) <= SimilarDistanceMax || n.StartsWith(word, StringComparison.OrdinalIgnoreCase))];
        return similar.Length == 0 ? "" : $"\n\nDid you mean this?\n{string.Concat(similar.Select(n => $"\t{n}\n"))}";
    }

    /// <summary>The Levenshtein distance between two words, ignoring case.</summary>
    private static int Distance(string one, string other)
    {
        int[] row = [.. Enumerable.Range(0, other.Length + 1)];
        for (int i = 1; i <= one.Length; i++)
        {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= other.Length; j++)
            {
                int replaced = diagonal + (char.ToLowerInvariant(one[i - 1]) == char.ToLowerInvariant(other[j - 1]) ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.Min(replaced, Math.Min(row[j], row[j - 1]) + 1);
            }
        }

        return row[^1];
    }
}
