using Etcd.Server.Admission;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;

namespace Etcd.Server.Tests.Tls;

/// <summary>Goal: what a member knows for a security review is right and bounded.</summary>
public sealed class ExposureTests
{
    [Fact]
    public void Clients_that_have_left_are_forgotten_but_a_connected_one_never_is()
    {
        var clock = new FakeTimeProvider();
        var clients = new ExposedClients(clock);
        var lasting = new ExposedClients.Connection();
        foreach (string user in (string[])["", "app", ""])
            clients.Note(lasting, new Exposure("lasting", user, IsPlaintext: true, UsesRoot: false));

        for (int i = 0; i < 1000; i++)
        {
            var brief = new ExposedClients.Connection();
            clients.Note(brief, new Exposure($"{i}", "", IsPlaintext: true, UsesRoot: false));
            clients.Close(brief);
            clients.Note(brief, new Exposure($"{i}", "late", IsPlaintext: true, UsesRoot: false));
        }

        Assert.Equal((1, 1001L, ExposedClients.ClosedMax + 1), (clients.PlaintextOpen, clients.PlaintextTotal, clients.List(static _ => true).Count));
        clock.Advance(TimeSpan.FromDays(1));
        Assert.Equal("app", Assert.Single(clients.List(static _ => true)).Use.User);
    }

    [Theory]
    [InlineData("http://localhost:1", "", false)]
    [InlineData("http://[::1]:1", "", false)]
    [InlineData("http://0.0.0.0:1", "ca.pem", true)]
    [InlineData("https://0.0.0.0:1", "", true)]
    [InlineData("https://0.0.0.0:1", "ca.pem", false)]
    public void A_peer_port_is_open_unless_it_is_local_or_verifies_peers(string url, string ca, bool isOpen) =>
        Assert.Equal(isOpen, PeerTls.IsOpen(new ServerOptions { ListenPeerUrls = [EtcdUrl.Parse(url)], PeerTrustedCaFile = ca }));
}
