using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Etcd.Server.Peers.Http;
using Etcd.Server.Tls;

namespace Etcd.Server.Tests.Peers;

/// <summary>A member that dies resets connections that it has just accepted. That is a failed request like any other, which the callers repeat.</summary>
public sealed class ResetConnectionTests
{
    private const int Requests = 1500;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_connection_that_is_reset_at_once_is_a_failed_request()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Task resets = ResetAsync(listener);
        using var http = new PeerHttp(TimeSpan.FromSeconds(10), new PeerClientTls(new SslClientAuthenticationOptions(), null));
        for (int i = 0; i < Requests; i++)
        {
            using HttpRequestMessage request = http.NewRequest(HttpMethod.Get, $"http://{listener.LocalEndpoint}", "/version");
            await Assert.ThrowsAnyAsync<HttpRequestException>(() => http.Requests.SendAsync(request, Cancel));
        }

        listener.Stop();
        await resets;
    }

    private static async Task ResetAsync(TcpListener listener)
    {
        try
        {
            while (true)
            {
                using Socket accepted = await listener.AcceptSocketAsync(Cancel);
                accepted.Close(0);
            }
        }
        catch (Exception e) when (e is SocketException or InvalidOperationException)
        {
            // The listener has stopped, during an accept or between two.
        }
    }
}
