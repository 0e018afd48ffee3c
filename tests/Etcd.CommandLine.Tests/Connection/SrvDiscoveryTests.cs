using DnsClient;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Server.Tests.Lifecycle.Discovery;

namespace Etcd.CommandLine.Tests.Connection;

/// <summary>Goal: --discovery-srv finds the members that etcdctl finds. Method: a DNS server of the test's own.</summary>
public sealed class SrvDiscoveryTests
{
    [Fact]
    public void Records_are_addresses_and_those_for_TLS_come_first()
    {
        using var dns = new DnsServer(new()
        {
            ["_etcd-client._tcp.example.com"] = [("a.example.com", 2379)],
            ["_etcd-client-ssl._tcp.example.com"] = [("b.example.com", 2380)],
            ["_etcd-client-green._tcp.example.com"] = [("c.example.com", 2381)],
        });

        Assert.Equal(["https://b.example.com:2380", "http://a.example.com:2379"], Find(dns, "", acceptsInsecure: true).Endpoints);
        Assert.Equal(["http://c.example.com:2381"], Find(dns, "green", acceptsInsecure: true).Endpoints);
        (IReadOnlyList<string> secure, string told) = Find(dns, "", acceptsInsecure: false);
        Assert.Equal(["https://b.example.com:2380"], secure);
        Assert.Equal("ignoring discovered insecure endpoint \"http://a.example.com:2379\"\n", told);
    }

    [Fact]
    public void A_search_domain_completes_the_domain()
    {
        using var dns = new DnsServer(new() { ["_etcd-client._tcp.example.com.cluster.local"] = [("a.example.com", 2379)] });
        Assert.Equal(["http://a.example.com:2379"], Find(dns, "", acceptsInsecure: true).Endpoints);
    }

    [Fact]
    public void A_domain_without_records_is_refused_by_name()
    {
        using var dns = new DnsServer([]);
        CommandFailedException failure = Assert.Throws<CommandFailedException>(() => Find(dns, "", acceptsInsecure: true));
        Assert.StartsWith("dns lookup errors: lookup _etcd-client-ssl._tcp.example.com: ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_interrupted_command_does_not_wait_for_DNS()
    {
        using var dns = new DnsServer([]);
        Assert.ThrowsAny<OperationCanceledException>(() => SrvDiscovery.Find(
            new(new LookupClient(dns.Address), [], ndots: 1), "example.com", "", true, new ByteOutput(Stream.Null), new CancellationToken(canceled: true)));
    }

    private static (IReadOnlyList<string> Endpoints, string Told) Find(DnsServer dns, string name, bool acceptsInsecure)
    {
        using var error = new MemoryStream();
        var output = new ByteOutput(error);
        IReadOnlyList<string> endpoints = SrvDiscovery.Find(
            new(new LookupClient(dns.Address), ["cluster.local"], ndots: 5), "example.com", name, acceptsInsecure, output,
            TestContext.Current.CancellationToken);
        output.Flush();
        return (endpoints, RawText.Decode(error.ToArray()));
    }
}
