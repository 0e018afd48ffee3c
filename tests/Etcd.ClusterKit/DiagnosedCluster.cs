using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.ClusterKit;

/// <summary>Members, and an operator who diagnoses them and follows the advice.</summary>
internal sealed class DiagnosedCluster : IAsyncDisposable
{
    private readonly List<DiagnosedMember> _members = [];

    public DiagnosedCluster(int members, params string[] flags)
        : this(MemberAddresses.OnLoopback(members), flags)
    {
    }

    public DiagnosedCluster(IReadOnlyList<MemberAddresses> places, params string[] flags)
    {
        string initial = "--initial-cluster=" + string.Join(',', places.Select(static p => $"{p.Name}={p.PeerUrl}"));
        _members.AddRange(places.Select(p => new DiagnosedMember(p, Folder.File(p.Name)) { Flags = [initial, .. flags] }));
    }

    public TempFolder Folder { get; } = new();

    public IReadOnlyList<DiagnosedMember> Members => _members;

    /// <summary>etcdctl's endpoints; null for all members.</summary>
    public string[]? Endpoints { get; set; }

    /// <summary>etcdctl's flags for TLS and the user.</summary>
    public string[] Credentials { get; set; } = [];

    /// <summary>What the operator types at prompts.</summary>
    public string Input { get; set; } = "";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public DiagnosedMember this[int member] => _members[member];

    /// <summary>Launches all members, and waits until they have no findings.</summary>
    public async Task<Report> StartAsync()
    {
        await LaunchAsync();
        return await UntilHealthyAsync();
    }

    public Task LaunchAsync() => Task.WhenAll(_members.Select(static m => m.LaunchAsync()));

    /// <summary>Runs <c>member add</c>, and gives the member the flags that it prints.</summary>
    public async Task AnnounceAsync(DiagnosedMember member, params string[] flags)
    {
        string printed = await RunAsync(["member", "add", member.Addresses.Name, "--peer-urls", member.Addresses.PeerUrl, .. flags]);
        string initial = printed.Split('\n').Single(static line => line.StartsWith("ETCD_INITIAL_CLUSTER=", StringComparison.Ordinal)).Split('"')[1];
        member.Flags = [.. member.Flags, $"--initial-cluster={initial}", "--initial-cluster-state=existing"];
    }

    public void Ask(params int[] members) => Endpoints = [.. members.Select(i => this[i].Url)];

    public EtcdClient Connect() => new(new EtcdClientOptions { Endpoints = { this[0].Url }, Timeout = Patience });

    public async Task EnableAuthAsync(string password)
    {
        await RunAsync("user", "add", $"root:{password}");
        await RunAsync("user", "grant-role", "root", "root");
        await RunAsync("auth", "enable");
        Credentials = [.. Credentials, $"--user=root:{password}"];
    }

    public Task<CommandResult> TryAsync(string timeout, params string[] words) => CtlProgram.Own.RunAsync(
        [$"--endpoints={string.Join(',', Endpoints ?? _members.Select(static m => m.Url))}", .. Credentials, .. words],
        Input,
        Cancel,
        new Dictionary<string, string> { ["ETCDCTL_COMMAND_TIMEOUT"] = timeout });

    /// <summary>Repeats a command until it succeeds: a cluster refuses changes during an election, and new members for some seconds after it.</summary>
    public async Task<string> RunAsync(params string[] words) =>
        (await PollAsync(string.Join(' ', words), () => TryAsync("50s", words), static result => result.ExitCode == 0)).Stdout;

    /// <summary>Runs commands as the advice prints them, and returns their output.</summary>
    public async Task<string> FollowAsync(params string[] commands)
    {
        Assert.NotEmpty(commands);
        string output = "";
        foreach (string[] words in commands.SelectMany(ShellLine.Commands))
        {
            Assert.Equal("etcdctl", words[0]);
            output += await RunAsync(words[1..]);
        }

        return output;
    }

    public async Task<Report> DiagnoseAsync(string timeout = "50s", params string[] flags) => new(await TryAsync(timeout, ["diagnose", "-w", "json", .. flags]));

    /// <summary>Diagnoses until the report has exactly these codes. The timeout is short, because a lasting fault uses all of it.</summary>
    public async Task<Report> UntilAsync(params string[] codes)
    {
        Report report = await UntilAsync(string.Join(", ", codes), r => r.Codes.SequenceEqual(codes.Order(StringComparer.Ordinal)));
        Assert.NotEqual(0, report.ExitCode);
        return report;
    }

    public Task<Report> UntilAsync(string what, Func<Report, bool> holds) => PollAsync(what, () => DiagnoseAsync("1s"), holds);

    public async Task<Report> UntilHealthyAsync()
    {
        Report report = await PollAsync("no findings", () => DiagnoseAsync("5s"), static r => r.Codes.Length == 0);
        Assert.Equal(0, report.ExitCode);
        return report;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (DiagnosedMember member in _members)
            await member.DisposeAsync();

        Folder.Dispose();
    }

    private async Task<T> PollAsync<T>(string what, Func<Task<T>> read, Func<T, bool> holds)
    {
        T seen = default!;
        await Waiting.UntilAsync(async () => holds(seen = await read()), what, () => $"last: {seen}\n{string.Join('\n', _members.Select(static m => m.Log))}");
        return seen;
    }
}
