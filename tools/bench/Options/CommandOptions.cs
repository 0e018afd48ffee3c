using System.CommandLine;

namespace Etcd.Bench.Options;

internal static class CommandOptions
{
    public static Option<string> Markdown(string where) => new("--markdown") { Description = $"report file; {where}", HelpName = "FILE" };

    /// <summary>Whether any of the options was given: a narrowed run must not overwrite a published table.</summary>
    public static bool HasAny(this ParseResult typed, params ReadOnlySpan<Option> options)
    {
        foreach (Option option in options)
        {
            if (typed.GetResult(option) is { Implicit: false })
                return true;
        }

        return false;
    }

    /// <summary>The command line, for the report.</summary>
    public static string Command(this ParseResult typed) =>
        $"dotnet run -c Release --project tools/bench -- {string.Join(' ', typed.Tokens.Select(token => token.Value))}";
}
