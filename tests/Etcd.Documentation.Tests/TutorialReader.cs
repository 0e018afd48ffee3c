using System.Globalization;
using System.Text.RegularExpressions;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Documentation.Tests;

/// <summary>
/// Does what the tutorial says, in a temporary directory and on free ports. The paragraph before a code block says what to do with it:
/// <list type="bullet">
/// <item>"Create `FILE`" or "Replace `FILE`" writes a file, and "In `FILE`, add this before `TEXT`" edits it.</item>
/// <item>With "in terminal N", the block's command keeps running, and must print the lines that follow it. <c>^C</c> stops it.</item>
/// <item>Otherwise, each command must succeed. If lines follow it, they are its whole output, or its end if the first is <c>...</c>.
/// If the last one is an <c>Error:</c>, the command must fail with it.</item>
/// </list>
/// </summary>
internal sealed partial class TutorialReader : IAsyncDisposable
{
    private readonly Queue<(string Paragraph, string Code)> _steps =
        new(MarkdownPage.All["docs/tutorial.md"].Steps.Concat(MarkdownPage.All["docs/production.md"].Steps));

    private readonly Dictionary<string, int> _ports = [];
    private readonly Dictionary<int, Terminal> _terminals = [];
    private readonly TempFolder _home = new();
    private readonly Dictionary<string, string> _variables;
    private readonly string _folder;

    public TutorialReader()
    {
        _folder = Directory.CreateDirectory(_home.File("tutorial")).FullName;
        _variables = new()
        {
            // Tools and packages go to the temporary directory. Packages that the user has already are not downloaded again.
            ["DOTNET_CLI_HOME"] = _home.Path,
            ["XDG_DATA_HOME"] = _home.File("data"),
            ["PATH"] = $"{_home.File(".dotnet/tools")}:{Environment.GetEnvironmentVariable("PATH")}",
            ["NUGET_PACKAGES"] = _home.File("cache"),
            ["NUGET_FALLBACK_PACKAGES"] = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
                ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages"),
            // The SDK takes a new home for its first run, and would change the machine.
            ["DOTNET_ADD_GLOBAL_TOOLS_TO_PATH"] = "false",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            // Nothing may outlive the test.
            ["MSBUILDDISABLENODEREUSE"] = "1",
            ["UseSharedCompilation"] = "false",
            ["DcpPublisher__WaitForResourceCleanup"] = "true",
            ["ETCDCTL_ENDPOINTS"] = Relocate("http://localhost:2379"),
            ["no_proxy"] = "localhost",
        };
    }

    /// <summary>The command that runs in a terminal.</summary>
    public Terminal this[int terminal] => _terminals[terminal];

    public int RunningCommands => _terminals.Count;

    private string Feed => _home.File("artifacts/packages");

    [GeneratedRegex(@"^(?:Create|Replace) `(?<file>[^`]+)`|^In `(?<file>[^`]+)`, add this before `(?<before>[^`]+)`")]
    private static partial Regex FileInstruction { get; }

    [GeneratedRegex(@"\bin terminal (\d)")]
    private static partial Regex TerminalNumber { get; }

    [GeneratedRegex(@"(?<=localhost:|Port\()\d+")]
    private static partial Regex Port { get; }

    [GeneratedRegex("warning(?! NU190)|fail:|crit:")]
    private static partial Regex Complaint { get; }

    /// <summary>Follows the first block, in the repository. The results go to the temporary directory, with a version that no cache has.</summary>
    public async Task PackAsync()
    {
        string command = _steps.Dequeue().Code[2..].Replace("artifacts/packages", Feed, StringComparison.Ordinal);
        await using var pack = new Terminal(
            $"{command} --artifacts-path {_home.File("build")} -p:Version=0.0.2 -p:RunAnalyzers=false --disable-build-servers",
            Repository.Root,
            new Dictionary<string, string>());
        CommandResult result = await pack.WaitForExitAsync();
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    /// <summary>Follows the pages up to the block whose paragraph contains a text.</summary>
    public async Task FollowAsync(string until)
    {
        // A reworded paragraph must not let the reader run on into the commands that deploy.
        Assert.Contains(_steps, step => step.Paragraph.Contains(until, StringComparison.Ordinal));
        while (!_steps.Peek().Paragraph.Contains(until, StringComparison.Ordinal))
        {
            (string paragraph, string code) = _steps.Dequeue();
            code = Relocate(code).Replace("/path/to/artifacts/packages", Feed, StringComparison.Ordinal);
            TestContext.Current.TestOutputHelper!.WriteLine($"{DateTime.Now:T} {paragraph}");
            if (FileInstruction.Match(paragraph) is { Success: true } instruction)
                Write(Path.Combine(_folder, instruction.Groups["file"].Value), instruction.Groups["before"].Value, code);
            else if (TerminalNumber.Match(paragraph) is { Success: true } number)
                await TypeAsync(int.Parse(number.Groups[1].Value, CultureInfo.InvariantCulture), code);
            else
                await RunAsync(code);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_terminals.Values.Select(static terminal => terminal.DisposeAsync().AsTask()));
        _home.Dispose();
    }

    private static void Write(string file, string before, string code)
    {
        string[] parts = before.Length == 0 ? ["", ""] : File.ReadAllText(file).Split(before);
        Assert.True(parts.Length == 2, $"{file} must contain {before} once");
        File.WriteAllText(file, $"{parts[0]}{code}\n{before}{parts[1]}");
    }

    private static bool Shows(string[] shown, string[] lines) => shown is ["...", .. var end]
        ? Shows(end, [.. lines.TakeLast(end.Length)])
        : shown.Length == lines.Length && shown.Zip(lines, Terminal.Matches).All(static ok => ok);

    private async Task TypeAsync(int terminal, string block)
    {
        foreach (string line in block.Split('\n'))
        {
            if (line == "^C")
            {
                CommandResult result = await _terminals[terminal].InterruptAsync();
                await _terminals[terminal].DisposeAsync();
                _terminals.Remove(terminal);
                Assert.True(result.ExitCode == 0, result.ToString());
                Assert.False(Complaint.IsMatch(result.Output), result.ToString());
            }
            else if (line.StartsWith("$ ", StringComparison.Ordinal))
            {
                Assert.DoesNotContain(terminal, _terminals.Keys);
                _terminals[terminal] = new Terminal(line[2..], _folder, _variables);
            }
            else
            {
                await _terminals[terminal].WaitForLineAsync(line);
            }
        }
    }

    private async Task RunAsync(string block)
    {
        Assert.StartsWith("$ ", block, StringComparison.Ordinal);
        foreach (string[] lines in block[2..].Split("\n$ ").Select(static part => part.Split('\n')))
            await RunAsync(lines[0], shown: lines[1..]);
    }

    // A reader types more slowly than a server starts or a change spreads. So a command whose output is shown is repeated until that appears.
    private async Task RunAsync(string command, string[] shown)
    {
        bool fails = shown is [.., var last] && last.StartsWith("Error: ", StringComparison.Ordinal);
        CommandResult? result = null;
        await UntilAsync(async () =>
        {
            await using var terminal = new Terminal(command, _folder, _variables);
            result = await terminal.WaitForExitAsync();
            string[] lines = (fails ? $"{result.Stdout}\n{result.Stderr}" : result.Stdout).Split('\n', StringSplitOptions.RemoveEmptyEntries);
            Assert.True(shown.Length > 0 || result.ExitCode == 0, $"{command}\n{result}");
            return result.ExitCode == (fails ? 1 : 0) && (shown.Length == 0 || Shows(shown, lines));
        }, command, () => $"{result}");
    }

    // The server also takes the port after its own.
    private string Relocate(string text) =>
        Port.Replace(text, port => $"{(_ports.TryGetValue(port.Value, out int free) ? free : _ports[port.Value] = FreePorts.TakeRow(2))}");
}
