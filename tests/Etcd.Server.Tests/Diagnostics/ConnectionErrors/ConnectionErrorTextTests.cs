using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Peers;
using Etcd.Server.Tls;
using Etcd.TestKit;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Diagnostics.ConnectionErrors;

/// <summary>
/// Goal: where a connection fails, the log says why, in etcd's words. Method: a member over loopback; clients that it turns away, and others that it does not
/// reach. That these are etcd's words is shown beside the original (Etcd.Executable.Tests).
/// </summary>
[Trait("Category", "CI")]
public sealed partial class ConnectionErrorTextTests : IDisposable
{
    private const ulong Other = 9;

    private readonly FakeLogCollector _log = new();
    private readonly TestCa _authority = new();

    public static TheoryData<string> Knocks => [.. RejectedTlsClients.Names];

    public static TheoryData<string> Peers => [.. BrokenPeers.Names];

    public static TheoryData<string> Silent => [.. BrokenPeers.Silent];

    public void Dispose() => _authority.Dispose();

    [Theory]
    [MemberData(nameof(Knocks))]
    public async Task Rejected_connection_is_logged_with_the_cause(string flaw)
    {
        Assert.SkipWhen(
            !OperatingSystem.IsLinux() && flaw is "another protocol" or "no common cipher" or "a distrustful client", "Only OpenSSL's errors are translated.");
        using var knocks = new RejectedTlsClients(_authority);
        await using LoopbackRig rig = Rig();
        await using IPeerSide member = await rig.StartAsync(1, 7, null);

        string cause = await knocks.KnockAsync(flaw, new Uri(rig.Address(1).Urls[0]).Port, TestContext.Current.CancellationToken);

        await rig.UntilAsync("the log", () => Errors("rejected connection on peer endpoint").Any());
        Assert.Equal([cause], Errors("rejected connection on peer endpoint"));
    }

    /// <summary>Whose certificate is good and not one that the flags let in.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Disallowed_client_is_logged_with_the_cause(bool isRevoked)
    {
        await using LoopbackRig rig = Rig();
        TestCertificate shown = _authority.Issue("stranger", ["127.0.0.1"]);
        string revoked = _authority.Revoke(shown);
        Func<ServerOptions, ServerOptions> good = rig.Flags;
        rig.Flags = o => good(o) with { PeerCertAllowedCns = isRevoked ? [] : ["member"], PeerCrlFile = isRevoked ? revoked : "" };
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        rig.Flags = o => good(o) with { PeerCertFile = shown.File, PeerKeyFile = shown.Key };
        await using IPeerSide stranger = await rig.StartAsync(Other, 7, null);
        stranger.Transport.SetPeers([rig.Address(1)], []);

        await rig.UntilAsync("the log", () => Errors("rejected connection on peer endpoint").Any());
        string serial = Convert.ToHexStringLower(shown.Certificate.SerialNumberBytes.Span[1..]);
        Assert.Equal(
            isRevoked ? $"transport: certificate serial {serial} revoked" : "client certificate authentication failed", Errors("rejected connection on peer endpoint").First());

        await rig.UntilAsync("the stranger's line", () => Errors("prober detected unhealthy status").Any());
        Assert.EndsWith("if the other member refuses this member's certificate, its log says why", Errors("prober detected unhealthy status").First(), StringComparison.Ordinal);
    }

    /// <summary>The client does not understand what it is answered. (The original says nothing.)</summary>
    [Fact]
    public async Task TLS_client_on_a_plaintext_port_is_logged()
    {
        using var knocks = new RejectedTlsClients(_authority);
        await using LoopbackRig rig = Rig();
        rig.Scheme = "http";
        await using IPeerSide member = await rig.StartAsync(1, 7, null);

        await knocks.KnockAsync("plain HTTP", new Uri(rig.Address(1).Urls[0]).Port, TestContext.Current.CancellationToken);
        await knocks.KnockAsync("no certificate", new Uri(rig.Address(1).Urls[0]).Port, TestContext.Current.CancellationToken);

        await rig.UntilAsync("the log", () => Errors("rejected connection on peer endpoint").Any());
        Assert.Equal(["tls: client sent a TLS handshake to a port without TLS"], Errors("rejected connection on peer endpoint"));
    }

    [Theory]
    [MemberData(nameof(Peers))]
    public async Task Unreachable_peer_is_logged_with_the_cause(string flaw)
    {
        await using var peers = new BrokenPeers(_authority);
        await using LoopbackRig rig = Rig();
        await using IPeerSide member = await rig.StartAsync(1, 7, null);

        (string url, string cause) = peers.Open(flaw);
        await RequireUnreachedAsync(rig, member, url, cause);
    }

    /// <summary>Where nobody has time to connect, that may be told first.</summary>
    [Theory]
    [MemberData(nameof(Silent))]
    public async Task Silent_peer_is_logged_with_the_cause(string flaw)
    {
        await using var peers = new BrokenPeers(_authority);
        await using LoopbackRig rig = Rig();
        rig.DialTimeout = rig.StreamTimeout = TimeSpan.FromMilliseconds(200);
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        (string url, string cause) = peers.Open(flaw);
        member.Transport.SetPeers([new PeerAddress(new MemberId(Other), [url])], []);

        await rig.UntilAsync(cause, () => Errors("peer deactivated again").Any(e => e.EndsWith($" ({cause})", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Unresolvable_name_is_logged()
    {
        await using LoopbackRig rig = Rig();
        rig.LookUp = (_, _) => throw new SocketException((int)SocketError.HostNotFound);
        await using IPeerSide member = await rig.StartAsync(1, 7, null);

        await RequireUnreachedAsync(rig, member, "http://member.test:2380", "dial tcp: lookup member.test: no such host");
    }

    /// <summary>It tells every five seconds.</summary>
    [Fact]
    public async Task Prober_logs_the_same_cause()
    {
        await using var peers = new BrokenPeers(_authority);
        await using LoopbackRig rig = Rig();
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        (string url, string cause) = peers.Open("another address");
        member.Transport.SetPeers([new PeerAddress(new MemberId(Other), [url])], []);

        await rig.UntilAsync("its line", () => Errors("prober detected unhealthy status").Any());
        Assert.Equal(cause, Errors("prober detected unhealthy status").First());
    }

    [Fact]
    public async Task Host_name_is_dialed_at_its_resolved_address()
    {
        await using LoopbackRig rig = Rig();
        rig.LookUp = (_, _) => Task.FromResult<IPAddress[]>([IPAddress.Loopback]);
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        int port = FreePorts.Take();

        await RequireUnreachedAsync(rig, member, $"http://member.test:{port}", $"dial tcp 127.0.0.1:{port}: connect: connection refused");
    }

    /// <summary>A member logs these texts when it joins a cluster, and when it asks others for their versions and hashes.</summary>
    [Theory]
    [InlineData("nobody", "dial tcp ADDRESS: connect: connection refused")]
    [InlineData("silence", "context deadline exceeded")]
    public async Task A_call_that_fails_names_what_was_asked(string flaw, string cause)
    {
        await using var peers = new BrokenPeers(_authority);
        await using LoopbackRig rig = Rig();
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        (string url, _) = peers.Open(flaw);
        using var limit = new CancellationTokenSource();
        Task<PeerVersions> asking = ((LoopbackRig.Side)member).Http.Calls.VersionAsync([url], limit.Token);
        if (flaw == "silence")
            await limit.CancelAsync();

        Type expected = flaw == "silence" ? typeof(OperationCanceledException) : typeof(PeerCallException);
        Exception failure = await Assert.ThrowsAsync(expected, () => asking);
        Assert.Equal($"Get \"{url}/version\": {cause.Replace("ADDRESS", url["http://".Length..], StringComparison.Ordinal)}", failure.Message);
    }

    [Fact]
    public async Task Another_cluster_is_logged_at_both_ends()
    {
        await using LoopbackRig rig = Rig();
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        await using IPeerSide other = await rig.StartAsync(Other, 8, null);
        member.Transport.SetPeers([rig.Address(Other)], []);

        await rig.UntilAsync("both lines", () => Records("request sent was ignored by remote peer due to cluster ID mismatch").Any() && Records("request cluster ID mismatch").Any());
        FakeLogRecord told = Records("request sent was ignored by remote peer due to cluster ID mismatch").First();
        Assert.Equal(("7", "8", "cluster ID mismatch"), (Value(told, "localMemberClusterId"), Value(told, "remotePeerClusterId"), Value(told, "error")));
        told = Records("request cluster ID mismatch").First();
        Assert.Equal(("8", "7"), (Value(told, "localMemberClusterId"), Value(told, "remotePeerClusterId")));
    }

    /// <summary>
    /// --discovery-srv without an authority of the members' own: their certificates must belong to the domain, because whoever forges its records could
    /// name any host. The name comes before the authority, which no system has here.
    /// </summary>
    [Theory]
    [InlineData("example.com", "x509: certificate signed by unknown authority")]
    [InlineData("member.example.com", "x509: certificate is valid for member.example.com, not example.com")]
    public async Task Members_that_srv_records_name_must_belong_to_the_domain(string name, string cause)
    {
        await using LoopbackRig rig = Rig();
        TestCertificate shown = _authority.Issue("member", ["127.0.0.1"], [name]);
        rig.Flags = o => PeerTls.NamePeers(
            o with { PeerCertFile = shown.File, PeerKeyFile = shown.Key, DiscoverySrv = "example.com", DataDir = shown.File + ".data" }, OsFileSystem.Instance);
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        await using IPeerSide other = await rig.StartAsync(Other, 7, null);

        await RequireUnreachedAsync(rig, member, rig.Address(Other).Urls[0], "tls: failed to verify certificate: " + cause);
    }

    private LoopbackRig Rig()
    {
        TestCertificate member = _authority.Issue("member", ["127.0.0.1"]);
        return new LoopbackRig
        {
            Scheme = "https",
            Logging = _log.Factory,
            Flags = o => o with { PeerCertFile = member.File, PeerKeyFile = member.Key, PeerTrustedCaFile = _authority.File },
        };
    }

    private async Task RequireUnreachedAsync(LoopbackRig rig, IPeerSide member, string url, string cause)
    {
        member.Transport.SetPeers([new PeerAddress(new MemberId(Other), [url])], []);
        await rig.UntilAsync("the log", () => Errors("peer deactivated again").Any());
        Assert.Equal($"failed to dial {Other} on stream X ({cause})", Stream().Replace(Errors("peer deactivated again").First(), "stream X"));
    }

    private IEnumerable<FakeLogRecord> Records(string message) => _log.GetSnapshot().Where(r => r.Message == message);

    private IEnumerable<string> Errors(string message) => Records(message).Select(r => Time().Replace(Value(r, "error")!, "T"));

    private static string? Value(FakeLogRecord record, string name) => record.GetStructuredStateValue(name);

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")]
    private static partial Regex Time();

    [GeneratedRegex(@"stream (MsgApp v2|Message)")]
    private static partial Regex Stream();
}
