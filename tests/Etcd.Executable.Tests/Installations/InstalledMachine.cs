using System.Text.RegularExpressions;
using Etcd.Executable.Tests.Member;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Installations;

/// <summary>
/// A machine on which the archive is installed: a folder stands for its root, and this type for its systemd. The steps are those of the archive's README.
/// Disposing it ends the server and deletes the folder.
/// </summary>
internal sealed partial class InstalledMachine : IAsyncDisposable
{
    private const string Unit = "/etc/systemd/system/etcd.service";
    private const string Settings = "/etc/etcd/etcd.yaml";

    private readonly TempFolder _root = new();
    private readonly NotifySocket _systemd;
    private readonly string _unpacked;
    private readonly int _firstPort = FreePorts.TakeRow(3);

    private InstalledMachine(string archive)
    {
        _systemd = new NotifySocket(_root.File("notify"));
        Endpoint = Url(2379);
        _unpacked = _root.File(Path.GetFileName(archive).Replace(".tar.gz", "", StringComparison.Ordinal));
    }

    /// <summary>The server, if it was started.</summary>
    public CapturedProcess? Server { get; private set; }

    /// <summary>The address that the tools use.</summary>
    public string Endpoint { get; set; }

    /// <summary>The names of what was in the archive.</summary>
    public IEnumerable<string> Content => Directory.EnumerateFileSystemEntries(_unpacked).Select(Path.GetFileName).Order(StringComparer.Ordinal)!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Unpacks the archive, and does the steps of "Install".</summary>
    public static async Task<InstalledMachine> InstallAsync(string archive)
    {
        var machine = new InstalledMachine(archive);
        try
        {
            await machine.SucceedAsync("tar", ["-xzf", archive, "-C", machine._root.Path]);
            await machine.FollowAsync("Install");
            machine.Change(Unit, machine.Rooted);
            machine.Configure(machine.Rooted);
            for (int port = 0; port < 3; port++)
                machine.Configure(text => text.Replace($":{2379 + port}", $":{machine._firstPort + port}", StringComparison.Ordinal));

            return machine;
        }
        catch
        {
            await machine.DisposeAsync();
            throw;
        }
    }

    /// <summary>Reads a file of the archive.</summary>
    public string ReadUnpacked(string name) => File.ReadAllText(Path.Combine(_unpacked, name));

    /// <summary>The place of a path of the machine.</summary>
    public string Place(string path) => _root.Path + path;

    /// <summary>The URL at which the configuration has a port of etcd.</summary>
    public string Url(int port, string scheme = "http") => $"{scheme}://localhost:{_firstPort + port - 2379}";

    /// <summary>The settings of the configuration that are on, without those in sections.</summary>
    public Dictionary<string, string> ReadSettings() => SettingLines().Matches(File.ReadAllText(Place(Settings)))
        .ToDictionary(line => line.Groups["name"].Value, line => line.Groups["value"].Value);

    /// <summary>Changes the configuration.</summary>
    public void Configure(Func<string, string> change) => Change(Settings, change);

    /// <summary>Does the steps that a section of the README has.</summary>
    public async Task FollowAsync(string section)
    {
        string readme = await File.ReadAllTextAsync(Path.Combine(_unpacked, "README.md"), Token);
        string text = readme.Split("\n## ").Single(s => s.StartsWith(section + '\n', StringComparison.Ordinal));
        string[] steps = [.. Steps().Matches(text).Select(step => step.Groups["step"].Value)];
        Assert.NotEmpty(steps);
        foreach (string step in steps)
            await DoAsync(step);
    }

    /// <summary>Runs an installed program, and requires that it succeeds.</summary>
    /// <returns>Its stdout.</returns>
    public Task<string> RunAsync(string program, params string[] arguments) => SucceedAsync(Place("/usr/local/bin/" + program), arguments);

    /// <summary>What systemd finds wrong with the unit.</summary>
    public async Task<string> VerifyUnitAsync()
    {
        CommandResult result = await CapturedProcess.RunAsync("systemd-analyze", ["verify", Place(Unit)], cancellation: Token);
        return result.ExitCode == 0 ? result.Output : result.ToString();
    }

    /// <summary>Starts the server as the unit says, until it is ready.</summary>
    public async Task StartAsync()
    {
        Assert.Equal(("notify", "etcd"), (Of("Type"), Of("User")));
        await SucceedAsync("install", ["-d", "-m", Of("StateDirectoryMode"), Place("/var/lib/" + Of("StateDirectory"))]);
        string[] command = Of("ExecStart").Split(' ');
        Server = CapturedProcess.Start(command[0], command[1..], _systemd.Environment, folder: _root.Path);
        Assert.Equal("READY=1", await _systemd.ReceiveAsync(Server, Token));
    }

    /// <summary>Stops the server as systemd does, and requires a clean end.</summary>
    public async Task StopAsync()
    {
        Server!.Send(Signal.Terminate);
        CommandResult result = await Server.WaitForExitAsync(Token);
        Assert.True(result.ExitCode == 0, result.ToString());
        Assert.Equal("STOPPING=1", await _systemd.ReceiveAsync(Server, Token));
        await Server.DisposeAsync();
        Server = null;
    }

    public async ValueTask DisposeAsync()
    {
        if (Server is not null)
            await Server.DisposeAsync();

        _systemd.Dispose();
        _root.Dispose();
    }

    [GeneratedRegex("^    (?<step>.+)$", RegexOptions.Multiline)]
    private static partial Regex Steps();

    private async Task DoAsync(string step)
    {
        string[] words = step.Split(' ');
        switch (words[0])
        {
            case "install":
                await SucceedAsync(words[0], [.. words[1..].Select(word => word.StartsWith('/') ? Place(word) : word)]);
                break;
            case "etcdctl" or "etcdutl":
                await RunAsync(words[0], words[1..]);
                break;
            case "systemctl" when words[^1] == "etcd":
                if (Server is not null)
                    await StopAsync();

                await StartAsync();
                break;
            case "systemctl" or "useradd":
                // The tests' own user runs the server, and its unit is read at each start.
                break;
            default:
                Assert.Fail($"the README has a step that this test does not know: {step}");
                break;
        }
    }

    private async Task<string> SucceedAsync(string program, string[] arguments)
    {
        var environment = new Dictionary<string, string> { ["ETCDCTL_ENDPOINTS"] = Endpoint };
        CommandResult result = await CapturedProcess.RunAsync(
            program, arguments, environment, folder: Directory.Exists(_unpacked) ? _unpacked : _root.Path, cancellation: Token);
        Assert.True(result.ExitCode == 0, $"{program} {string.Join(' ', arguments)}: {result}");
        return result.Stdout;
    }

    private string Of(string setting) =>
        File.ReadLines(Place(Unit)).Single(line => line.StartsWith(setting + '=', StringComparison.Ordinal))[(setting.Length + 1)..];

    private void Change(string path, Func<string, string> change) => File.WriteAllText(Place(path), change(File.ReadAllText(Place(path))));

    /// <summary>Every path in it begins at the machine's root.</summary>
    private string Rooted(string text) => Paths().Replace(text, _root.Path + '/');

    [GeneratedRegex("^(?<name>[a-z-]+): (?<value>.+)$", RegexOptions.Multiline)]
    private static partial Regex SettingLines();

    [GeneratedRegex("(?<=[ =])/(?=[a-z])")]
    private static partial Regex Paths();
}
