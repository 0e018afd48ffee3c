using System.Net;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Hosting;

/// <summary>
/// Goal: a member that listens on all addresses and is not told what to advertise advertises an address at which others reach it, as etcd does. Method: the
/// flags' way, with an address of the test's own.
/// </summary>
public sealed class AdvertisedHostTests
{
    private const string Default = "http://localhost:2380";

    private readonly FakeLogCollector _log = new();

    [Theory]
    [InlineData("http://10.5.6.7:2381", "--listen-peer-urls=http://0.0.0.0:2381")]
    [InlineData("https://10.5.6.7:2381", "--listen-peer-urls=https://0.0.0.0:2381", "--peer-auto-tls")]
    [InlineData("http://10.5.6.7:2381", "--listen-peer-urls=http://0.0.0.0:2381", "--initial-cluster=default=http://10.5.6.7:2381,b=http://10.5.6.8:2380")]
    [InlineData(Default, "--listen-peer-urls=http://127.0.0.1:2381")]
    [InlineData(Default, "--listen-peer-urls=http://[::]:2381")]
    [InlineData(Default, "--listen-peer-urls=http://0.0.0.0:2381", "--initial-advertise-peer-urls=" + Default)]
    [InlineData(Default, "--listen-peer-urls=http://0.0.0.0:2381", "--initial-cluster=default=" + Default)]
    [InlineData(Default)]
    public void Peers_are_told_where_the_member_is_reached(string expected, params string[] flags)
    {
        ServerOptions options = Provide(IPAddress.Parse("10.5.6.7"), flags);

        Assert.Equal([expected], options.InitialAdvertisePeerUrls.Select(u => u.Text));
        Assert.Equal(expected == Default ? [] : ["detected default host for advertise"], _log.Messages);
    }

    /// <summary>Flags that name where clients are served must say what they are told, too; a file need not.</summary>
    [Theory]
    [InlineData("http://10.5.6.7:2378", "listen-client-urls: http://0.0.0.0:2378")]
    [InlineData("http://a.test:2378", "listen-client-urls: http://0.0.0.0:2378", "advertise-client-urls: http://a.test:2378")]
    public void Clients_are_told_where_the_member_is_reached(string expected, params string[] settings)
    {
        string file = Path.GetTempFileName();
        try
        {
            File.WriteAllLines(file, settings);
            Assert.Equal([expected], Provide(IPAddress.Parse("10.5.6.7"), "--config-file=" + file).AdvertiseClientUrls.Select(u => u.Text));
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void IPv6_address_is_bracketed() => Assert.Equal(
        ["http://[fd00::7]:2381"], Provide(IPAddress.Parse("fd00::7"), "--listen-peer-urls=http://0.0.0.0:2381").InitialAdvertisePeerUrls.Select(u => u.Text));

    [Fact]
    public void Without_a_routable_address_the_default_is_kept_and_logged()
    {
        Assert.Equal([Default], Provide(null, "--listen-peer-urls=http://0.0.0.0:2380").InitialAdvertisePeerUrls.Select(u => u.Text));
        Assert.Equal(["failed to detect default host"], _log.Messages);
    }

    private ServerOptions Provide(IPAddress? host, params string[] flags)
    {
        FlagSet<ServerOptions>.Result parsed = ServerFlags.Parse(flags, new Dictionary<string, string>());
        return AdvertisedHost.Provide(parsed.Options, parsed.Set, () => host, _log.Factory.CreateLogger("test"));
    }
}
