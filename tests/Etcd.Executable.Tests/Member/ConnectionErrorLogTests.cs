using System.Text.Json;
using System.Text.RegularExpressions;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Member;

/// <summary>
/// Goal: why a connection fails is in the log in the original's words. Method: the original and ours turn the same clients away, and miss the same members. What
/// each says is tested one by one in Etcd.Server.Tests.
/// </summary>
[Needs("etcd")]
public sealed partial class ConnectionErrorLogTests : IDisposable
{
    private readonly TestCa _authority = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<string> Programs => ["etcd", "ours"];

    public void Dispose() => _authority.Dispose();

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task Rejected_clients_are_logged_with_etcds_messages(string program)
    {
        using var knocks = new RejectedTlsClients(_authority);
        await using ServerProcess server = Create(program, "--client-cert-auth", "--trusted-ca-file", _authority.File);
        await server.StartAsync("serving client traffic securely", Token);
        var expected = new List<string>();
        foreach (string name in RejectedTlsClients.Names)
        {
            expected.Add(await knocks.KnockAsync(name, int.Parse(server.Endpoint.Split(':')[1]), Token));
            await server.Process.WaitUntilAsync($"a line about {name}", () => new(Errors(server, "rejected connection on client endpoint").Count >= expected.Count), Token);
        }

        // The original lists behind some of them what the client has offered.
        Assert.Equal(expected, Errors(server, "rejected connection on client endpoint").Select(e => Offered().Replace(e, "")));
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task Unreachable_peers_are_logged_with_etcds_messages(string program)
    {
        await using var peers = new BrokenPeers(_authority);
        (string Url, string Cause)[] others = [.. BrokenPeers.Names.Select(peers.Open)];
        await using ServerProcess server = Create(program, "--log-level=debug");
        TestCertificate own = _authority.Issue("member", [RejectedTlsClients.Host]);
        string all = $"default=https://{server.PeerEndpoint},{string.Join(',', others.Select((o, i) => $"m{i}={o.Url}"))}";
        // Without data, it would wait for the others before it connects to them.
        await RestoreAsync(server, all);
        server.Flags =
        [
            .. server.Flags, $"--listen-peer-urls=https://{server.PeerEndpoint}", $"--initial-advertise-peer-urls=https://{server.PeerEndpoint}",
            $"--peer-cert-file={own.File}", $"--peer-key-file={own.Key}", $"--peer-trusted-ca-file={_authority.File}",
            $"--initial-cluster={all}",
        ];
        await server.LaunchAsync();
        foreach ((string url, string cause) in others)
        {
            await server.Process.WaitUntilAsync(
                $"\"{cause}\" about {url}", () => new(Errors(server, "peer deactivated again").Any(e => e.EndsWith($" ({cause})", StringComparison.Ordinal))), Token);
        }
    }

    /// <summary>OpenSSL's variable names the system's authorities, to Go and to .NET.</summary>
    [Theory]
    [MemberData(nameof(Programs))]
    public async Task System_roots_are_used_when_no_CA_is_configured(string program)
    {
        await using ServerProcess server = Create(program, "--client-cert-auth");
        server.Environment = new Dictionary<string, string> { ["SSL_CERT_FILE"] = _authority.File };
        await server.StartAsync("serving client traffic securely", Token);
        TestCertificate client = _authority.Issue("client");

        CommandResult put = await EtcdCtl.RunAsync(
            $"https://{server.Endpoint}", ["--cacert", _authority.File, "--cert", client.File, "--key", client.Key, "put", "k", "v"], Token);
        Assert.Equal("OK\n", put.Stdout);

        using var knocks = new RejectedTlsClients(_authority);
        string cause = await knocks.KnockAsync("another authority", int.Parse(server.Endpoint.Split(':')[1]), Token);
        await server.Process.WaitForLineAsync(cause, Token);
    }

    /// <summary>Gives a member the empty data of a cluster.</summary>
    private static async Task RestoreAsync(ServerProcess server, string initialCluster)
    {
        string file = Path.Combine(server.Folder, "empty.db");
        await using (ServerProcess empty = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token))
            Assert.Equal(0, (await EtcdCtl.RunAsync(empty.Endpoint, ["snapshot", "save", file], Token)).ExitCode);

        await using var restoring = CapturedProcess.Start(
            server.Program == ServerProgram.Ours ? ServerProgram.Ours.Executable : RealEtcd.Util,
            ["snapshot", "restore", file, "--data-dir", server.DataFolder, "--initial-cluster", initialCluster, "--initial-advertise-peer-urls", $"https://{server.PeerEndpoint}"]);
        Assert.Equal(0, (await restoring.WaitForExitAsync(Token)).ExitCode);
    }

    private ServerProcess Create(string program, params string[] flags)
    {
        var server = ServerProcess.Create(program == "ours" ? ServerProgram.Ours : ServerProgram.Real);
        TestCertificate own = _authority.Issue("server", [RejectedTlsClients.Host]);
        server.Flags =
        [
            "--unsafe-no-fsync", "--listen-client-urls", $"https://{server.Endpoint}", "--advertise-client-urls", $"https://{server.Endpoint}",
            "--cert-file", own.File, "--key-file", own.Key, .. flags,
        ];
        return server;
    }

    /// <summary>What lines with that message say went wrong, with T in place of times, and without the port that a connection came from.</summary>
    private static List<string> Errors(ServerProcess server, string message) =>
    [
        .. server.Process.Lines.Where(l => l.StartsWith('{') && l.Contains(message, StringComparison.Ordinal))
            .Select(l => JsonElement.Parse(l).GetProperty("error").GetString()!)
            .Select(e => From().Replace(Time().Replace(e, "T"), "")),
    ];

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")]
    private static partial Regex Time();

    [GeneratedRegex(@"127\.0\.0\.1:\d+->")]
    private static partial Regex From();

    [GeneratedRegex(@" \(\[.*\]\)$")]
    private static partial Regex Offered();
}
