using System.Text;
using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.Documentation.Tests;

/// <summary>
/// Runs a page's code blocks in order, and requires each command to succeed. Files move to a temporary directory and ports to free ones,
/// and a command that names another host is refused. Starting a server stops the previous one.
/// </summary>
internal sealed partial class Walkthrough(string page) : IAsyncDisposable
{
    private readonly Queue<string> _commands = new(MarkdownPage.All[page].BlockCommands);
    private readonly Dictionary<string, int> _ports = [];
    private readonly Dictionary<string, string> _variables = [];
    private readonly List<CapturedProcess> _servers = [];

    public TempFolder Folder { get; } = new();

    /// <summary>Texts to replace in commands, such as a member's ID.</summary>
    public Dictionary<string, string> Placeholders { get; } = [];

    public string Endpoint => $"http://127.0.0.1:{Port("2379")}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Runs the next commands, to the end of the page or until one contains a text, and returns their output.</summary>
    public async Task<string> FollowAsync(string? until = null)
    {
        var output = new StringBuilder();
        while (until is null ? _commands.Count > 0 : !_commands.Peek().Contains(until, StringComparison.Ordinal))
            output.AppendLine(await RunAsync(_commands.Dequeue()));

        return output.ToString();
    }

    /// <summary>Leaves out the commands before the one with a text.</summary>
    public void SkipTo(string text)
    {
        while (!_commands.Peek().Contains(text, StringComparison.Ordinal))
            _commands.Dequeue();
    }

    /// <summary>Starts the next command as member a, and its equivalents as b and c, on ports 223xx and 323xx.</summary>
    public Task FollowWithThreeMembersAsync()
    {
        string[] flags = Words(_commands.Dequeue())[1..];
        return StartAsync(flags, Member("b", ":223"), Member("c", ":323"));

        string[] Member(string name, string ports) => [.. flags.Select((word, i) => flags.ElementAtOrDefault(i - 1) switch
        {
            "--name" or "--data-dir" => name,
            "--initial-cluster" => word,
            _ => word.Replace(":23", ports, StringComparison.Ordinal),
        })];
    }

    /// <summary>Runs one command, and returns its output.</summary>
    public async Task<string> RunAsync(string line)
    {
        if (Words(line) is ["Etcd.Server", .. var flags])
        {
            await StartAsync(flags);
            return "";
        }

        if (Words(line) is ["export", .. var variables])
        {
            foreach (string[] variable in variables.Select(static text => text.Split('=', 2)))
                _variables[variable[0]] = variable[1];

            return "";
        }

        CommandResult result = await TryAsync(line);
        Assert.True(result.ExitCode == 0, $"{page}: {line}\n{result}");
        return result.Stdout.Trim();
    }

    /// <summary>Runs a client's command that may fail; by default, the page's next one.</summary>
    public async Task<CommandResult> TryAsync(string? line = null)
    {
        line ??= _commands.Dequeue();
        return await RunClientAsync(Words(line), line.Split(" < ") is [_, var file] ? await File.ReadAllTextAsync(Folder.File(file), Token) : "");
    }

    /// <summary>Repeats a command until it succeeds and prints a text.</summary>
    public Task RetryAsync(string line, string output = "") => _servers[0].WaitUntilAsync(
        line,
        async () => await TryAsync(line) is { ExitCode: 0 } result && result.Stdout.Contains(output, StringComparison.Ordinal),
        Token);

    public async Task StopServersAsync()
    {
        foreach (CapturedProcess server in _servers)
        {
            await using (server)
            {
                if (!server.HasExited)
                    server.Send(_servers.Count == 1 ? Signal.Terminate : Signal.Kill);
                await server.WaitForExitAsync(CancellationToken.None);
            }
        }

        _servers.Clear();
    }

    public async ValueTask DisposeAsync()
    {
        await StopServersAsync();
        Folder.Dispose();
    }

    private async Task StartAsync(params string[][] members)
    {
        await StopServersAsync();
        foreach (string[] flags in members)
        {
            string[] arguments = [
                .. Default(flags, "--listen-client-urls", 2379), .. Default(flags, "--advertise-client-urls", 2379),
                .. Default(flags, "--listen-peer-urls", 2380), .. Default(flags, "--initial-advertise-peer-urls", 2380), .. flags];
            _servers.Add(CapturedProcess.Start(ServerProgram.Ours.Executable, Relocate(arguments), _variables, folder: Folder.Path));
        }

        await Task.WhenAll(_servers.Select(server => server.WaitForLineAsync("serving client traffic", Token)));
    }

    private Task<CommandResult> RunClientAsync(string[] words, string input)
    {
        string[] arguments = Relocate(words[0] == "etcdctl" ? [.. Default(words, "--endpoints", 2379), .. words[1..]] : words[1..]);
        return words switch
        {
            // It saves a backup in its working directory.
            ["etcdctl", "restore", ..] =>
                CapturedProcess.RunAsync(CtlProgram.Own.Executable, arguments, CtlProgram.Patient, folder: Folder.Path, cancellation: Token),
            ["etcdctl", ..] => CtlProgram.Own.RunAsync(arguments, input, Token, _variables),
            ["etcdutl", ..] => CtlProgram.Own.RunUtlAsync(arguments, Token),
            ["curl", ..] => CapturedProcess.RunAsync("curl", ["--fail-with-body", "--noproxy", "*", .. arguments], cancellation: Token),
            _ => throw new NotSupportedException($"{page}: cannot run {words[0]}"),
        };
    }

    private static string[] Default(string[] words, string flag, int port) => words.Contains(flag) ? [] : [flag, $"http://127.0.0.1:{port}"];

    private string[] Words(string line) => Assert.Single(ShellLine.Commands(
        Placeholders.Aggregate(line, (text, placeholder) => text.Replace(placeholder.Key, placeholder.Value, StringComparison.Ordinal))));

    private string[] Relocate(string[] words)
    {
        Assert.All(words, word => Assert.DoesNotMatch(@"://|:\d{4}", Loopback().Replace(word, "")));
        return [.. words.Select((word, i) => FileName().IsMatch(word) || words.ElementAtOrDefault(i - 1) is "--data-dir" or "--output-dir"
            ? Folder.File(Path.GetFileName(word))
            : Loopback().Replace(word, address => $"{address.Groups[1]}:{Port(address.Groups[2].Value)}"))];
    }

    private int Port(string documented) => _ports.TryGetValue(documented, out int port) ? port : _ports[documented] = FreePorts.Take();

    [GeneratedRegex(@"((?:https?://)?(?:127\.0\.0\.1|localhost)):(\d+)")]
    private static partial Regex Loopback();

    [GeneratedRegex(@"^/(mnt|run|var)/|^[\w.]+\.(db|pem|key|json)$")]
    private static partial Regex FileName();
}
