using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Hosting.Listeners;

/// <summary>Goal: <c>localhost</c> is served on both loopback addresses, and ::1 never prevents a start.</summary>
public sealed class LocalhostTests
{
    private readonly int _port = FreePorts.Take();

    public LocalhostTests() => Assert.SkipUnless(
        NetworkInterface.GetAllNetworkInterfaces().SelectMany(static network => network.GetIPProperties().UnicastAddresses)
            .Any(static unicast => unicast.Address.Equals(IPAddress.IPv6Loopback)),
        "This machine has no ::1.");

    [Theory]
    [InlineData("http://localhost:PORT")]
    [InlineData("http://localhost:PORT,http://[::1]:PORT")]
    [InlineData("http://127.0.0.1:PORT,http://localhost:PORT")]
    public async Task Both_addresses_are_served_and_released(string list)
    {
        string[] urls = list.Replace("PORT", $"{_port}", StringComparison.Ordinal).Split(',');
        await using ListenerHost host = await ListenerHost.StartAsync(urls);

        Assert.Equal(urls, host.Endpoints.Select(e => e.ToString()));
        Assert.Equal("http HTTP/1.1", await host.AskAsync($"http://127.0.0.1:{_port}", HttpVersion.Version11));
        Assert.Equal("http HTTP/2", await host.AskAsync($"http://[::1]:{_port}", HttpVersion.Version20));
        await host.StopAsync();
        await Assert.ThrowsAsync<HttpRequestException>(() => host.AskAsync($"http://[::1]:{_port}", HttpVersion.Version11));
    }

    [Fact]
    public async Task Another_program_may_have_the_IPv6_address()
    {
        using var other = new TcpListener(IPAddress.IPv6Loopback, _port);
        other.Start();
        await using ListenerHost host = await ListenerHost.StartAsync($"http://localhost:{_port}");

        Assert.Equal("http HTTP/2", await host.AskAsync($"http://127.0.0.1:{_port}", HttpVersion.Version20));
    }
}
