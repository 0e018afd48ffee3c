using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Completion;

/// <summary>Goal: a shell completes commands, flags and their values. Method: the question that shells ask, and a real bash with the script.</summary>
public sealed class CompletionTests
{
    private const string Bash = "/bin/bash";

    [Theory]
    [InlineData("wa", "watch\tWatches keys for changes\n:4\n")]
    [InlineData("lease |gr", "grant\tGrants a lease with a TTL in seconds\n:4\n")]
    [InlineData("--endpoints a |lo", "lock\tAcquires a named lock\nlocks\tShows who holds locks and leads elections, and evicts holders\n:4\n")]
    [InlineData("get --write-out |j", "json\n:4\n")]
    [InlineData("get -w |f", "fields\n:4\n")]
    [InlineData("get --write-out=j", "json\n:4\n")]
    [InlineData("get --sort-by |V", "VALUE\nVERSION\n:4\n")]
    [InlineData("get --keys", "--keys-only\tshow only the keys\n:4\n")]
    [InlineData("completion |", "bash\nzsh\nfish\npowershell\n:4\n")]
    [InlineData("get |", ":0\n")]
    [InlineData("nothing |x", ":0\n")]
    public async Task Completions_match_the_cursor_position(string line, string expected)
    {
        int begun = line.Contains('|', StringComparison.Ordinal) ? line.IndexOf('|', StringComparison.Ordinal) : line.LastIndexOf(' ') + 1;
        string[] words = [.. line[..begun].Split(' ', StringSplitOptions.RemoveEmptyEntries), line[begun..].TrimStart('|')];
        Assert.Equal(new CommandResult(0, expected, ""), await Ctl.RunAsync(["__complete", .. words]));
        string names = string.Concat(expected.Split('\n').SkipLast(1).Select(l => l.Split('\t')[0] + "\n"));
        Assert.Equal(names, (await Ctl.RunAsync(["__completeNoDesc", .. words])).Stdout);
    }

    [Theory]
    [InlineData("wat", "watch")]
    [InlineData("lease ", "grant|keep-alive|list|revoke|timetolive")]
    [InlineData("get --write-out=js", "json")]
    [InlineData("get --prin", "--print-value-only")]
    [Needs(Bash)]
    public async Task Bash_completes_with_the_script(string line, string expected)
    {
        string script = (await Ctl.RunAsync("completion", "bash")).Stdout;
        string typed = $"{Ctl.Program} {line}";
        CommandResult result = await CapturedProcess.RunAsync(
            Bash,
            ["-c", $"{script}\nCOMP_LINE='{typed}' COMP_POINT={typed.Length}; _etcdctl; IFS='|'; echo \"${{COMPREPLY[*]}}\""],
            cancellation: TestContext.Current.CancellationToken);
        Assert.Equal(new CommandResult(0, expected + "\n", ""), result);
    }

    [Theory]
    [InlineData("completion", "accepts 1 arg(s), received 0")]
    [InlineData("completion nonsense", "invalid argument \"nonsense\" for \"etcdctl completion\"")]
    public async Task An_unknown_shell_is_refused(string line, string cause)
    {
        CommandResult result = await Ctl.RunAsync(line.Split(' '));
        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith($"Error: {cause}\n", result.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("zsh", "#compdef etcdctl")]
    [InlineData("fish", "complete -c etcdctl")]
    [InlineData("powershell", "Register-ArgumentCompleter -Native -CommandName etcdctl")]
    public async Task Each_shell_has_a_script(string shell, string line) =>
        Assert.Contains(line, (await Ctl.RunAsync("completion", shell)).Stdout, StringComparison.Ordinal);
}
