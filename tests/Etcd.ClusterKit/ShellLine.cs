using System.Text.RegularExpressions;

namespace Etcd.ClusterKit;

/// <summary>The shell syntax that the examples use: quotes, comments, and operators between spaces.</summary>
internal static partial class ShellLine
{
    /// <summary>The words of each command in a line, without comments and redirections.</summary>
    public static IEnumerable<string[]> Commands(string line)
    {
        List<List<string>> commands = [[]];
        foreach (string word in Word().Matches(line).Select(match => match.Value).TakeWhile(word => word[0] != '#'))
        {
            if (word is "&&" or "||" or "|")
                commands.Add([]);
            else
                commands[^1].Add(word);
        }

        return commands.Select(words => words.TakeWhile(word => word[0] != '>' && word != "<").Select(word => Quoted().Replace(word, "$2")).ToArray());
    }

    [GeneratedRegex("""(?:"[^"]*"|'[^']*'|\S)+""")]
    private static partial Regex Word();

    [GeneratedRegex("""(["'])(.*?)\1""")]
    private static partial Regex Quoted();
}
