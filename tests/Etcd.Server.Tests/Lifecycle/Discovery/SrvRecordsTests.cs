using DnsClient;
using Etcd.Server.DataDirectory;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.Discovery;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.Discovery;

/// <summary>Goal: members find each other by SRV records as etcd's do, with the same ids. Method: a DNS server of the test's own.</summary>
public sealed class SrvRecordsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_member_is_the_record_that_leads_to_it_and_the_others_have_numbers()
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
    [InlineData("error querying DNS SRV records for _etcd-server ", "--discovery-srv=example.org")]
    [InlineData("cannot find local etcd member \"default\" in SRV records", "--initial-advertise-peer-urls=http://127.0.0.1:5")]
    [InlineData("has scheme mismatch with expected peer https://127.0.0.1:1001", "--initial-advertise-peer-urls=https://127.0.0.1:1001")]
    public async Task What_is_wrong_is_said(string problem, string flag)
    {
        using var dns = new DnsServer(new() { ["_etcd-server._tcp.example.com"] = [("localhost", 1001)] });
        Assert.Contains(problem, (await Assert.ThrowsAsync<ClusterStartException>(() => FindAsync(dns, flag))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Name_servers_are_those_of_resolv_conf() => Assert.Equal(
        ["10.0.0.1", "::1"], NameServers.Parse(["# nameserver 1.1.1.1", "search x", "nameserver 10.0.0.1", "nameserver\t::1 ", "nameserver", "nameserver x"]).Select(a => $"{a}"));

    private static MemberBootstrap BootstrapOf(string name, string cluster) =>
        ClusterBootstrap.New(new ServerOptions { Name = name, InitialCluster = cluster }).Self;

    private static Task<string> FindAsync(DnsServer dns, params string[] flags)
    {
        ServerOptions options = ServerFlags.Parse(["--discovery-srv=example.com", .. flags], new Dictionary<string, string>()).Options;
        return new SrvRecords(new LookupClient(dns.Address), NullLogger.Instance).FindAsync(options, Cancel);
    }
}
