using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Membership;

/// <summary>The programs as an orchestrator runs them: one command line for each member, probes, and <c>member shrink</c>.</summary>
public sealed class AutoBootstrapTests : IAsyncDisposable
{
    private const string Password = "hush;\"x=1";
    private const string Idle = "was removed and stays idle";

    private readonly TempFolder _folder = new();
    private readonly Dictionary<int, CapturedProcess> _running = [];
    private readonly (int Client, int Peer, int Metrics)[] _ports =
        [.. Enumerable.Range(0, 5).Select(static _ => (FreePorts.Take(), FreePorts.Take(), FreePorts.Take()))];

    private string[] _flags = ["--join-secret=hush-hush-hush-hush"];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_member_that_shrink_removes_stays_alive_but_not_ready()
    {
        using var authority = new TestCa();
        TestCertificate peer = authority.Issue("peer", ["127.0.0.1"]);
        _flags =
        [
            $"--peer-trusted-ca-file={authority.File}", $"--peer-cert-file={peer.File}", $"--peer-key-file={peer.Key}",
            "--heartbeat-interval=30", "--election-timeout=300", "--strict-reconfig-check=false",
        ];
        await DeployAsync(listed: 2, 0, 1);
        CommandResult anonymous = await CtlProgram.Own.RunAsync([Endpoint(0), "get", "k"], "", Cancel);
        Assert.Contains("user name is empty", anonymous.Stderr, StringComparison.Ordinal);

        Assert.Contains("\"ml\", which is not", (await CtlAsync(0, "member shrink --keep m0,ml")).Stderr, StringComparison.Ordinal);
        Assert.Equal(["m0", "m1"], await VotersAsync("member shrink --keep m0,m1,m2"));
        Assert.Equal(["m0"], await VotersAsync("member shrink --keep m0"));

        await _running[1].WaitForLineAsync(Idle, Cancel);
        await _running[1].WaitUntilAsync("liveness", () => ProbeAsync(1, "livez"), Cancel);
        Assert.False(await ProbeAsync(1, "readyz"));
        await StopAsync(0, 1);
    }

    [Fact]
    public async Task A_member_is_not_ready_while_it_creates_its_users()
    {
        // At this cost, a hash takes days.
        _flags = [.. _flags, "--bcrypt-cost=30"];
        using var http = new HttpClient();
        CapturedProcess member = Launch(listed: 1, 0);
        await member.WaitForLineAsync("became leader", Cancel);
        await member.WaitUntilAsync("a read", () => ProbeAsync(0, "readyz/serializable_read"), Cancel);

        await member.WaitUntilAsync("the cause", async () =>
        {
            using HttpResponseMessage ready = await http.GetAsync(new Uri($"http://127.0.0.1:{_ports[0].Metrics}/readyz"), Cancel);
            Assert.False(ready.IsSuccessStatusCode);
            return (await ready.Content.ReadAsStringAsync(Cancel)).Contains("not serving clients yet", StringComparison.Ordinal);
        }, Cancel);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Three_members_become_five_then_three_then_five_on_their_old_volumes()
    {
        await DeployAsync(listed: 3, 0, 1, 2);
        await CtlAsync(0, "put k v");
        await DeployAsync(listed: 5, 3, 4);
        await DeployAsync(listed: 5, 0, 1, 2);
        await StopAsync(4);
        Assert.Equal(["m0", "m1", "m2"], await VotersAsync("member shrink --keep m0,m1,m2"));

        await StopAsync(3);
        await Launch(listed: 5, 3).WaitForLineAsync(Idle, Cancel);
        await DeployAsync(listed: 3, 0, 1, 2);
        Assert.Equal(["m0", "m1", "m2"], await VotersAsync("member list"));

        await DeployAsync(listed: 5, 0, 1, 2, 3, 4);
        Assert.Equal(["m0", "m1", "m2", "m3", "m4"], await VotersAsync("member list"));
        Assert.Equal("k\nv\n", (await CtlAsync(4, "get k")).Stdout);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task The_only_listed_member_finds_the_later_ones_after_losing_its_volume()
    {
        await DeployAsync(listed: 1, 0);
        await DeployAsync(listed: 3, 1, 2);
        await CtlAsync(0, "put k v");
        await StopAsync(0);
        Directory.Delete(_folder.File("m0"), recursive: true);

        await DeployAsync(listed: 1, 0);

        Assert.Equal("k\nv\n", (await CtlAsync(0, "get k")).Stdout);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (CapturedProcess process in _running.Values)
            await process.DisposeAsync();

        _folder.Dispose();
    }

    /// <summary>Starts or restarts members at once, and waits until they are ready.</summary>
    private async Task DeployAsync(int listed, params int[] members)
    {
        await StopAsync([.. members.Where(_running.ContainsKey)]);
        await Task.WhenAll(members.Select(async i =>
        {
            CapturedProcess process = Launch(listed, i);
            await process.WaitForLineAsync("serving client traffic", Cancel);
            await process.WaitUntilAsync("readiness", () => ProbeAsync(i, "readyz"), Cancel);
        }));
    }

    private CapturedProcess Launch(int listed, int i) => _running[i] = CapturedProcess.Start(
        ServerProgram.Ours.Executable,
        [
            "--auto-bootstrap", $"--name=m{i}", $"--data-dir={_folder.File($"m{i}")}", "--unsafe-no-fsync", "--bcrypt-cost=4",
            $"--initial-cluster={string.Join(',', Enumerable.Range(0, listed).Select(m => $"m{m}={PeerUrl(m)}"))}",
            $"--listen-peer-urls={PeerUrl(i)}", $"--initial-advertise-peer-urls={PeerUrl(i)}",
            $"--listen-client-urls=http://127.0.0.1:{_ports[i].Client}", $"--advertise-client-urls=http://127.0.0.1:{_ports[i].Client}",
            $"--listen-metrics-urls=http://127.0.0.1:{_ports[i].Metrics}", .. _flags,
        ],
        new Dictionary<string, string> { ["ETCD_INITIAL_ROOT_PASSWORD"] = Password });

    private async Task StopAsync(params int[] members)
    {
        foreach (int i in members)
        {
            await using CapturedProcess process = _running[i];
            _running.Remove(i);
            process.Send(Signal.Terminate);
            CommandResult result = await process.WaitForExitAsync(Cancel);
            Assert.True(result.ExitCode == 0, result.ToString());
            Assert.DoesNotContain("hush", result.Output, StringComparison.Ordinal);
        }
    }

    private string PeerUrl(int i) => $"https://127.0.0.1:{_ports[i].Peer}";

    private string Endpoint(int i) => $"--endpoints=127.0.0.1:{_ports[i].Client}";

    private async ValueTask<bool> ProbeAsync(int i, string path) => (await CapturedProcess.RunAsync(
        ServerProgram.Ours.Executable, ["probe", $"http://127.0.0.1:{_ports[i].Metrics}/{path}"], cancellation: Cancel)).ExitCode == 0;

    private Task<CommandResult> CtlAsync(int i, string command) =>
        CtlProgram.Own.RunAsync([Endpoint(i), $"--user=root:{Password}", .. command.Split(' ')], "", Cancel);

    private async Task<IEnumerable<string>> VotersAsync(string command)
    {
        CommandResult result = await CtlAsync(0, command);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout.TrimEnd().Split('\n')
            .Select(static line => line.Split(", ") is [_, _, var name, .., "false"] ? name : line)
            .Order();
    }
}
