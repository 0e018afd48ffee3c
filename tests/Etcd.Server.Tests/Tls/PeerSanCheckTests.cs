using System.Net;
using System.Net.Sockets;
using DnsClient;
using Etcd.Server.Tests.Lifecycle.Discovery;
using Etcd.Server.Tls;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Tls;

/// <summary>From where a member may connect, by what its certificate says; names are looked up in a table.</summary>
public sealed class PeerSanCheckTests : IDisposable
{
    private static readonly PeerSanCheck Check = new(
        (address, _) => address.ToString() == "10.0.0.2"
            ? Task.FromResult<IReadOnlyList<string>>(["two.cluster.test."])
            : throw new SocketException((int)SocketError.HostNotFound),
        (name, _) => name == "one.test"
            ? Task.FromResult<IPAddress[]>([IPAddress.Parse("10.0.0.9"), IPAddress.Parse("10.0.0.1")])
            : throw new SocketException((int)SocketError.HostNotFound));

    private readonly TestCa _authority = new();

    public void Dispose() => _authority.Dispose();

    [Theory]
    [InlineData("10.0.0.1", "", "", true)]
    [InlineData("10.0.0.1", "10.0.0.1", "", true)]
    [InlineData("::ffff:10.0.0.1", "10.0.0.1", "", true)]
    [InlineData("10.0.0.1", "10.0.0.2", "", false)]
    [InlineData("10.0.0.1", "10.0.0.2", "one.test", true)]
    [InlineData("10.0.0.3", "", "one.test", false)]
    [InlineData("10.0.0.2", "", "two.cluster.test", true)]
    [InlineData("10.0.0.2", "", "*.cluster.test", true)]
    [InlineData("10.0.0.2", "", "*.other.test", false)]
    [InlineData("10.0.0.2", "", "unknown.test", false)]
    public async Task Peer_address_must_match_its_certificate(string from, string addresses, string hosts, bool expected)
    {
        TestCertificate certificate = _authority.Issue("member", addresses.Length > 0 ? [addresses] : null, hosts.Length > 0 ? [hosts] : null);
        string? refusal = await Check.RefuseAsync(certificate.Certificate, new IPEndPoint(IPAddress.Parse(from), 1), TestContext.Current.CancellationToken);
        Assert.Equal(expected, refusal is null);
    }

    [Theory]
    [InlineData("*.peers.test", true)]
    [InlineData("pod.peers.test", true)]
    [InlineData("*.other.test", false)]
    public async Task Any_PTR_record_may_match_although_the_system_returns_only_the_first(string host, bool expected)
    {
        using var dns = new DnsServer(new() { ["2.0.0.10.in-addr.arpa"] = [("pod.clients.test", 0), ("pod.peers.test", 0)] });
        var check = new PeerSanCheck((_, _) => Task.FromResult<IReadOnlyList<string>>(["pod.clients.test"]), (_, _) => Task.FromResult<IPAddress[]>([]))
        {
            OpenDns = () => new LookupClient(dns.Address),
        };

        string? refusal = await check.RefuseAsync(
            _authority.Issue("member", null, [host]).Certificate, IPEndPoint.Parse("10.0.0.2:1"), TestContext.Current.CancellationToken);

        Assert.Equal(expected, refusal is null);
    }

    [Fact]
    public async Task A_refusal_says_why()
    {
        var from = new IPEndPoint(IPAddress.Parse("10.0.0.3"), 1);
        Assert.Equal(
            "x509: certificate is valid for 10.0.0.1, not 10.0.0.3",
            await Check.RefuseAsync(_authority.Issue("m", ["10.0.0.1"]).Certificate, from, TestContext.Current.CancellationToken));
        Assert.StartsWith(
            "tls: \"10.0.0.3\" does not match any of DNSNames [\"a.test\"] (",
            await Check.RefuseAsync(_authority.Issue("m", null, ["a.test"]).Certificate, from, TestContext.Current.CancellationToken),
            StringComparison.Ordinal);
        Assert.Null(await Check.RefuseAsync(_authority.Issue("m", ["10.0.0.1"]).Certificate, new UnixDomainSocketEndPoint("/x"), TestContext.Current.CancellationToken));
    }
}
