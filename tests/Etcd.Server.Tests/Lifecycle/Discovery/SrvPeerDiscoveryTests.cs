using DnsClient;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.Discovery;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.Discovery;

/// <summary>Goal: members find each other by SRV records as etcd's do, with the same ids. Method: a DNS server of the test's own.</summary>
public sealed class SrvPeerDiscoveryTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Member_matches_its_own_record_and_the_others_get_numbered_names()
    {
        using var dns = new DnsServer(new() { ["_etcd-server._tcp.example.com"] = [("localhost", 1001), ("localhost", 1002), ("localhost", 1003)] });
        string first = await FindAsync(dns, "--name=a", "--initial-advertise-peer-urls=http://127.0.0.1:1001");
        string second = await FindAsync(dns, "--name=b", "--initial-advertise-peer-urls=http://localhost:1002");

        Assert.Equal("a=http://localhost:1001,0=http://localhost:1002,1=http://localhost:1003", first);
        Assert.Equal("0=http://localhost:1001,b=http://localhost:1002,1=http://localhost:1003", second);
        Assert.Equal(BootstrapOf("a", first).ClusterId, BootstrapOf("b", second).ClusterId);
        Assert.Equal(BootstrapOf("a", first).InitialMembers.Single(m => m.Name == "0").Id, BootstrapOf("b", second).Id);
    }

    [Fact]
    public async Task Records_for_TLS_are_https_URLs_and_a_service_may_have_a_name()
    {
        using var dns = new DnsServer(new() { ["_etcd-server-ssl-blue._tcp.example.com"] = [("localhost", 1001)] });
        Assert.Equal(
            "default=https://localhost:1001",
            await FindAsync(dns, "--discovery-srv-name=blue", "--initial-advertise-peer-urls=https://localhost:1001", "--listen-peer-urls=http://127.0.0.1:1"));
    }

    [Theory]
    [InlineData("error querying DNS SRV records for _etcd-server lookup _etcd-server._tcp.example.org: no such host", "--discovery-srv=example.org")]
    [InlineData("lookup _etcd-server._tcp.a..b: no such host", "--discovery-srv=a..b")]
    [InlineData("cannot find local etcd member \"default\" in SRV records", "--initial-advertise-peer-urls=http://127.0.0.1:5")]
    [InlineData("has scheme mismatch with expected peer https://127.0.0.1:1001", "--initial-advertise-peer-urls=https://127.0.0.1:1001")]
    public async Task Discovery_errors_are_reported(string problem, string flag)
    {
        using var dns = new DnsServer(new() { ["_etcd-server._tcp.example.com"] = [("localhost", 1001)] });
        Assert.Contains(problem, (await Assert.ThrowsAsync<ClusterStartException>(() => FindAsync(dns, flag))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_search_domain_completes_the_domain_even_after_another_has_failed()
    {
        using var dns = new DnsServer(new() { ["_etcd-server._tcp.etcd.ns.svc.cluster.local"] = [("localhost", 2380)] });
        dns.Failing = "_etcd-server._tcp.etcd.ns.svc.svc.cluster.local";
        Assert.Equal("default=http://localhost:2380", await FindAsync(dns, "--discovery-srv=etcd.ns.svc"));
    }

    [Theory]
    [InlineData("a.b", "", "host", "a.b")]
    [InlineData("a.b", "search x y", "host", "a.b")]
    [InlineData("a.b", "search x y|options ndots:2", "host", "a.b.x")]
    [InlineData("a.b.", "search x y|options ndots:5", "host", "a.b")]
    [InlineData("a.b", "search none|options ndots:5", "host", "a.b")]
    [InlineData("a.b", "search x|search . none\ty.|# search x|options rotate ndots:2", "host", "a.b.y")]
    [InlineData("a.b", "search x|domain y|options ndots:2", "host", "a.b.y")]
    [InlineData("a.b", "options ndots:2", "host.y", "a.b.y")]
    [InlineData("a.b", "search x|options ndots:2|options ndots:0", "host", "a.b")]
    [InlineData("c.d", "search x y", "host", "c.d.y")]
    public async Task Names_are_tried_in_the_order_that_resolv_conf_gives(string name, string lines, string hostName, string found)
    {
        string[] names = ["a.b", "a.b.x", "a.b.y", "c.d.y"];
        using var dns = new DnsServer(names.ToDictionary(n => n, n => new[] { (n, (ushort)1) }));
        var resolver = SrvResolver.Parse(new LookupClient(dns.Address), lines.Split('|'), hostName);
        Assert.Equal(found + ".", Assert.Single((await resolver.LookUpAsync(name, Cancel)).Records).Target.Value);
    }

    [Fact]
    public void Name_servers_are_those_of_resolv_conf() => Assert.Equal(
        ["10.0.0.1", "::1"], NameServers.Parse(["# nameserver 1.1.1.1", "search x", "nameserver 10.0.0.1", "nameserver\t::1 ", "nameserver", "nameserver x"]).Select(a => $"{a}"));

    private static MemberBootstrap BootstrapOf(string name, string cluster) =>
        ClusterBootstrap.New(new ServerOptions { Name = name, InitialCluster = cluster }).Self;

    private static Task<string> FindAsync(DnsServer dns, params string[] flags)
    {
        ServerOptions options = ServerFlags.Parse(["--discovery-srv=example.com", .. flags], new Dictionary<string, string>()).Options;
        var resolver = new SrvResolver(new LookupClient(dns.Address), ["svc.cluster.local", "cluster.local"], ndots: 5);
        return new SrvDiscovery(resolver, NullLogger.Instance).FindAsync(options, Cancel);
    }
}
