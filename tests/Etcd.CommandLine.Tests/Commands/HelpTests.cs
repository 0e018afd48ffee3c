using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Commands;

/// <summary>Goal: help looks as cobra lays it out, and is there for every command.</summary>
public sealed class HelpTests
{
    private const string OfShow = """
        Shows what it was given

        Usage:
          sample show [options] <what> [flags]

        Flags:
          -a, --all            show everything
          -h, --help           help for show
              --limit int      the most to show
          -w, --write string   the format (default "simple")

        Global Flags:
              --places strings     where to look (default [here])
              --timeout duration   how long it may take (default 5s)

        """;

    private const string OfFamily = """
        Has commands below it

        Usage:
          sample family [command]

        Available Commands:
          first       Is the first
          second      Is the second

        Flags:
          -h, --help   help for family

        Global Flags:
              --places strings     where to look (default [here])
              --timeout duration   how long it may take (default 5s)

        Use "sample family [command] --help" for more information about a command.

        """;

    [Theory]
    [InlineData("show --help", OfShow)]
    [InlineData("show x -h --limit=3", OfShow)]
    [InlineData("family", OfFamily)]
    [InlineData("family nothing", OfFamily)]
    public async Task Help_is_laid_out_as_by_cobra(string line, string expected) =>
        Assert.Equal(new CommandResult(0, expected.ReplaceLineEndings("\n"), ""), await Ctl.RunAsync(new SampleProgram(), line.Split(' ')));

    [Fact]
    public async Task The_help_of_etcdctl_lists_its_commands_in_groups()
    {
        CommandResult help = await Ctl.RunAsync();
        Assert.Equal(0, help.ExitCode);
        Assert.Equal(help, await Ctl.RunAsync("help"));
        Assert.Equal(help, await Ctl.RunAsync("--help"));
        string keys = help.Stdout.Split("\n\n").Single(part => part.StartsWith("Key-value commands\n", StringComparison.Ordinal));
        Assert.Equal(["compaction", "config", "del", "get", "lease", "put", "rollback", "txn", "watch"], keys.Split('\n').Skip(1).Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[0]));
    }

    [Theory]
    [InlineData("get")]
    [InlineData("restore")]
    [InlineData("lease keep-alive")]
    [InlineData("completion")]
    public async Task A_command_shows_the_same_help_with_each_way_to_ask(string command)
    {
        CommandResult help = await Ctl.RunAsync(["help", .. command.Split(' ')]);
        Assert.Contains($"Usage:\n  etcdctl {command} ", help.Stdout, StringComparison.Ordinal);
        Assert.Equal(help, await Ctl.RunAsync([.. command.Split(' '), "--help"]));
    }

    [Fact]
    public async Task Flags_of_all_commands_are_listed_by_options()
    {
        CommandResult options = await Ctl.RunAsync("options");
        Assert.Contains("\n  -w, --write-out string ", options.Stdout, StringComparison.Ordinal);
        Assert.Contains(" (default [127.0.0.1:2379])\n", options.Stdout, StringComparison.Ordinal);
        Assert.DoesNotContain("--help", options.Stdout, StringComparison.Ordinal);
    }
}
