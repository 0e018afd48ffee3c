using System.Reflection;
using System.Text;
using System.Text.RegularExpressions;
using AppHost.Arguments;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl;
using Etcd.Server.Hosting.Flags;
using Etcd.TestKit.Processes;
using Etcd.Utl;
using Microsoft.Extensions.Configuration;
using static Etcd.Executable.Tests.Secrets.OptionDeclarations;

namespace Etcd.Executable.Tests.Secrets;

/// <summary>
/// Goal: no program or library shows a secret. Method: give each secret in <see cref="OptionDeclarations"/> a marker, use it correctly and
/// with mistakes, and search all output.
/// </summary>
public sealed partial class LeakTests : IDisposable
{
    private const string Nowhere = "--endpoints=http://127.0.0.1:1";

    private readonly SecretMarkers _secretMarkers = new();
    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [GeneratedRegex("(pass(word|phrase|wd)|secret|token|credential|(api|access|private)-?key|connection-?string)(?!.*(file|ttl)$)|-user$", RegexOptions.IgnoreCase)]
    private static partial Regex LooksSecret { get; }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void A_flag_or_option_that_looks_like_a_secret_is_declared_as_one()
    {
        IEnumerable<CommandLine.Parsing.IFlag> tools = Commands(new EtcdctlCommand()).Concat(Commands(new UtlCommand())).SelectMany(static c => c.Command.OwnFlags);
        string[] plain =
        [
            .. ServerFlags.All.Where(static flag => !flag.IsSecret && !flag.IsBool).Select(static flag => "--" + flag.Name),
            .. tools.Where(static flag => !flag.IsSecret && !flag.IsSwitch).Select(static flag => "--" + flag.LongName),
            .. BrowserFlags.Where(static flag => !IsSecret(flag) && flag.ValueType != typeof(bool)).Select(static flag => flag.Name),
            .. LibraryOptions.Where(static option => !IsSecret(option)).Select(static option => option.Name),
        ];

        // These name a kind of token, a cluster, users or an issuer, and grant no access.
        Assert.Equal(
            ["--auth-token", "--discovery-token", "--initial-cluster-token", "--managed-token-users", "--oidc-token", "AccessTokenIssuer"],
            plain.Where(static name => LooksSecret.IsMatch(name)).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Server_settings_and_their_errors_show_no_secret()
    {
        foreach (Flag<ServerOptions> flag in ServerSecrets)
        {
            (string name, string value) = (flag.Name, _secretMarkers[flag.Name]);
            string[][] misplaced = [["--name", $"--{name}={value}"], [$"--name=a --{name}={value}"], ["--", $"--{name}={value}"]];
            foreach (string[] arguments in _secretMarkers.Spellings(name).Concat(misplaced))
                ParseServer(arguments);

            ParseServer([], new() { [flag.EnvironmentVariable] = value, [flag.EnvironmentVariable + "X"] = value });
            ParseServer([$"--{name}={value}"], new() { [flag.EnvironmentVariable] = value });
            string[] files =
            [
                .. " *&!%@`|>[{\"'".Select(first => $"{name}: {first}{value}"),
                $"{name}x: {value}", $"{name}:{value}", $"{name}={value}: a", $"{name}: {value}\n{name}: {value}", $"name:\n  {name}: {value}",
            ];
            foreach (string file in files)
                ParseServer(["--config-file", _folder.Write("etcd.yml", file)], new() { [flag.EnvironmentVariable] = value });
        }

        foreach (string variable in ManagedUserFlag.VariablesOf("app"))
            ParseServer(["--managed-users=app:read:a"], new(ManagedPasswords()) { [variable] = _secretMarkers[variable] + new string('x', 72) });

        IEnumerable<Flag<ServerOptions>> mayHaveUrls = ServerFlags.All.Where(static flag => flag.IsSecret || !flag.IsVerbatim);
        foreach (string argument in mayHaveUrls.SelectMany(flag => _secretMarkers.Urls.Select(url => $"--{flag.Name}={url}")))
            ParseServer([argument]);

        _secretMarkers.AssertNoLeak();
    }

    [Fact]
    public async Task Mistakes_in_the_arguments_of_tools_show_no_secret()
    {
        string[] offline = [Nowhere, "--debug", "--command-timeout=1ms", "--dial-timeout=1ms"];
        foreach ((string[] words, ConsoleCommand command) in Commands(new EtcdctlCommand()))
        {
            foreach (string name in command.OwnFlags.Where(static flag => flag.IsSecret).Select(static flag => flag.LongName))
            {
                // Surplus arguments keep a command from taking a stray value for a name, which it may show.
                string[] rest = words.Length == 0 ? ["get", "a"] : ["a", "b"];
                foreach (string[] arguments in _secretMarkers.Spellings(name).Append(["--cacert", $"--{name}={_secretMarkers[name]}"]))
                    await RunAsync(new EtcdctlCommand(), [.. offline, .. words, .. arguments, .. rest]);
            }
        }

        foreach (string url in _secretMarkers.Urls)
        {
            await RunAsync(new EtcdctlCommand(), [.. offline, "--endpoints", url, "get", "a"]);
            await RunAsync(new EtcdctlCommand(), [.. offline, "make-mirror", url]);
            await RunAsync(new EtcdctlCommand(), [.. offline, "member", "add", "a", "--peer-urls", url]);
            await RunAsync(new UtlCommand(), ["archive", "list", url]);
            await RunAsync(new UtlCommand(), ["snapshot", "restore", _folder.File("none"), "--initial-advertise-peer-urls", url]);
        }

        foreach (string[] arguments in _secretMarkers.Spellings("Parameters:etcd-password").Append([$"--password={_secretMarkers["password"]}"]))
            _secretMarkers.Search("the AppHost's error", AppHostArguments.Parse(arguments).ExitMessage?.Text ?? "");

        _secretMarkers.AssertNoLeak();
    }

    [Fact]
    public async Task Mistakes_in_the_arguments_of_the_browser_show_no_secret()
    {
        string[][] mistakes =
        [
            .. BrowserFlags.Where(IsSecret).SelectMany(flag => _secretMarkers.Spellings(flag.Name[2..])),
            ["--listen", _secretMarkers.Urls[^1]], ["--endpoints", _secretMarkers.Urls[^1]], ["--oidc-issuer", _secretMarkers.Urls[0]],
        ];
        foreach (string[] arguments in mistakes)
        {
            // The missing file ends the program if the rest is valid.
            CommandResult result = await CapturedProcess.RunAsync(BrowserProgram, [Nowhere, "--cacert=none", .. arguments], cancellation: Cancel);
            Assert.InRange(result.ExitCode, 1, 2);
            _secretMarkers.Search("the browser's error", result.Output);
        }

        _secretMarkers.AssertNoLeak();
    }

    [Fact]
    public async Task Library_options_and_connection_string_errors_show_no_secret()
    {
        List<string> connections = [.. _secretMarkers.Urls, $"Endpoints=http://user:a;{_secretMarkers["URL"]}@127.0.0.1:1;Timeout=1"];
        foreach (PropertyInfo option in LibraryOptions.Where(IsSecret))
        {
            (string name, string value) = (option.Name, _secretMarkers[option.Name]);
            object options = Activator.CreateInstance(option.ReflectedType!)!;
            option.SetValue(options, value);
            _secretMarkers.Search($"{option.ReflectedType}.ToString()", $"{options}");
            string[] pairs = [$"{name}={value}", $"{name}x={value}", $"{name}='{value}", $"{name}=a;{value}=b", $"{name}:{value};Timeout=1"];
            string[] starts = ["Endpoints=127.0.0.1:1;", "http://127.0.0.1:1;", "127.0.0.1:1,"];
            connections.AddRange(starts.SelectMany(start => pairs.Select(pair => start + pair)));
        }

        foreach (string connection in connections)
        {
            Exception? error = await Record.ExceptionAsync(async () => await new EtcdClient(connection).DisposeAsync());
            _secretMarkers.Search("the SDK's error", $"{error}");
            if (error is not null)
            {
                var source = new Etcd.Configuration.EtcdConfigurationSource { ConnectionString = connection };
                _secretMarkers.Search("the provider's error", $"{Record.Exception(() => new ConfigurationBuilder().Add(source).Build())}");
            }
        }

        _secretMarkers.AssertNoLeak();
    }

    private Dictionary<string, string> ManagedPasswords() => ManagedUserFlag.VariablesOf("app").ToDictionary(static name => name, name => _secretMarkers[name]);

    private void ParseServer(string[] arguments, Dictionary<string, string>? environment = null)
    {
        try
        {
            FlagSet<ServerOptions>.Result parsed = ServerFlags.Parse(arguments, environment ?? []);
            object[] shown = [parsed.Options, .. parsed.Warnings, .. EffectiveSettings.Of(parsed.Options, ""), .. ServerFlags.Flags.Redact(arguments)];
            _secretMarkers.Search("the server's settings", string.Join(' ', shown));
        }
        catch (FlagException e)
        {
            _secretMarkers.Search("the server's error", e.Message);
        }
    }

    private async Task<CommandResult> RunAsync(ProgramCommand program, string[] arguments, Dictionary<string, string>? variables = null)
    {
        using var output = new MemoryStream();
        using var error = new MemoryStream();
        var terminal = new Terminal(new(Stream.Null), new ByteOutput(output), new ByteOutput(error), variables ?? []);
        int exitCode = await program.RunAsync(arguments, terminal, Cancel).WaitAsync(Patience, Cancel);
        var result = new CommandResult(exitCode, Encoding.UTF8.GetString(output.ToArray()), Encoding.UTF8.GetString(error.ToArray()));
        _secretMarkers.Search($"the output of {program.Name}", result.Output);
        return result;
    }
}
