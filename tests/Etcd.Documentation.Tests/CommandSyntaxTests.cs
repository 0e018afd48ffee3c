using AppHost.Arguments;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Help;
using Etcd.Ctl;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.TestKit.Processes;
using Etcd.Utl;

namespace Etcd.Documentation.Tests;

/// <summary>
/// Goal: the commands in all pages use subcommands, flags and projects that exist. Method: each program's own parser reads them, and
/// nothing is executed. The flags of third-party programs are not checked.
/// </summary>
public sealed class CommandSyntaxTests
{
    [Fact]
    public async Task Every_command_parses()
    {
        var errors = new List<string>();
        foreach (MarkdownPage page in MarkdownPage.All.Values)
            errors.AddRange(await ErrorsAsync(page));

        Assert.True(errors.Count == 0, string.Join('\n', errors));
    }

    [Theory]
    [InlineData("`etcdctl missing`")]
    [InlineData("`etcdctl member missing`")]
    [InlineData("`etcdctl get a --limit many`")]
    [InlineData("`Etcd.Server --missing`")]
    [InlineData("`Etcd.Server snapshot restore a --missing`")]
    [InlineData("    etcdutl verify \\\n      --missing")]
    [InlineData("    $ etcdctl get --missing\n    etcdctl prints this")]
    [InlineData("    cd deploy && docker compose exec etcd-0 etcdctl missing")]
    [InlineData("```sh\nkubectl exec etcd-0 -- etcdutl missing\n```")]
    [InlineData("    dotnet run --project AppHost -- --members 2")]
    [InlineData("    dotnet test tests/Missing")]
    public async Task A_wrong_command_is_reported(string text) => Assert.Single(await ErrorsAsync(new MarkdownPage("README.md", text)));

    private static async Task<List<string>> ErrorsAsync(MarkdownPage page)
    {
        var errors = new List<string>();
        foreach (string line in page.BlockCommands.Concat(page.CodeSpans))
        {
            foreach (string[] words in ShellLine.Commands(line))
            {
                // Prose may name a flag without its value.
                if (await ErrorAsync(words) is { } error
                    && !(error.Contains("flag needs an argument", StringComparison.Ordinal) && !page.BlockCommands.Contains(line)))
                {
                    errors.Add($"{page.Name}: {line}: {error.Split('\n')[0]}");
                }
            }
        }

        return errors;
    }

    private static async Task<string?> ErrorAsync(string[] words) => words switch
    {
        [_, "...", ..] => null,
        ["etcdctl" or "etcdutl", "--version"] => null,
        ["etcdctl", .. var rest] => await ToolErrorAsync(new EtcdctlCommand(), rest),
        ["etcdutl", .. var rest] => await ToolErrorAsync(new UtlCommand(), rest),
        ["Etcd.Server", "--help"] or ["Etcd.Server", "probe", _] => null,
        ["Etcd.Server", "snapshot", "restore", .. var rest] => FlagError(new FlagSet<RestoreOptions>(RestoreOptions.Flags), rest, []),
        ["Etcd.Server", "snapshot", "export", .. var rest] => FlagError(new FlagSet<ExportOptions>(ExportOptions.Flags), rest, []),
        ["Etcd.Server" or "./etcd", .. var rest] => FlagError(ServerFlags.Flags, rest, null),
        ["kubectl", "exec", _, "--", .. var rest] => await ErrorAsync(rest),
        ["docker", "compose", "exec", _, .. var rest] => await ErrorAsync(rest),
        ["dotnet", "run", "--project", "packages/Etcd.Ctl", "--", .. var rest] => await ErrorAsync(["etcdctl", .. rest]),
        ["dotnet", "run", "--project", "AppHost", "--", .. var rest] =>
            AppHostArguments.Parse(rest).ExitMessage is { ExitCode: not 0 } refusal ? refusal.Text : null,
        _ => words.Where(IsMissingPath).Select(path => $"{path} does not exist").FirstOrDefault(),
    };

    // A path may name a class without its extension. Placeholders are in upper case.
    private static bool IsMissingPath(string word) =>
        word.Split('/') is ["tools" or "tests" or "packages" or "deploy" or ".ci", _, ..] parts
        && !parts.Any(part => part == "bin" || (part.Length > 0 && part.All(char.IsUpper)) || part.Contains('*', StringComparison.Ordinal))
        && !MarkdownPage.Paths.Overlaps([word.TrimEnd('/'), word + ".cs"]);

    private static async Task<string?> ToolErrorAsync(ProgramCommand tool, string[] arguments)
    {
        // With --help first, the tool parses the rest but runs nothing.
        CommandResult help = tool is UtlCommand
            ? await CtlProgram.Own.RunUtlAsync(["--help", .. arguments], TestContext.Current.CancellationToken)
            : await CtlProgram.Own.RunAsync(["--help", .. arguments], "", TestContext.Current.CancellationToken);
        if (help.ExitCode != 0)
            return help.Stderr;

        // Like etcd's tools, these respond to an unknown subcommand with the help of its parent.
        return tool.Subcommands.OfType<ParentCommand>()
            .Where(family => help.Stdout == HelpText.Of(family, tool) && arguments.Last(word => word != "--help") != family.Name)
            .Select(family => $"unknown subcommand of {family.Name}")
            .FirstOrDefault();
    }

    private static string? FlagError<T>(FlagSet<T> flags, string[] arguments, List<string>? operands)
        where T : new() =>
        Record.Exception(() => flags.Parse(new T(), arguments, new Dictionary<string, string>(), operands))?.Message;
}
