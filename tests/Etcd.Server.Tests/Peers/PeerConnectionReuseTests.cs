using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Etcd.Server.Peers.Http;
using Etcd.Server.Tls;

namespace Etcd.Server.Tests.Peers;

/// <summary>Which connections to another member stay open after their answer.</summary>
public sealed class PeerConnectionReuseTests : IDisposable
{
    private readonly TcpListener _member = new(IPAddress.Loopback, 0);
    private readonly PeerHttp _http = new(Patience, new PeerClientTls(new SslClientAuthenticationOptions(), null));

    public PeerConnectionReuseTests() => _member.Start();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_connection_of_a_refused_stream_is_closed()
    {
        Task<HttpResponseMessage> sent = SendAsync(_http.Streams);
        using TcpClient connection = await _member.AcceptTcpClientAsync(Cancel);
        await AnswerAsync(connection, "412 Precondition Failed", sent);

        Assert.Equal(0, await connection.GetStream().ReadAsync(new byte[1], Cancel).AsTask().WaitAsync(Patience, Cancel));
    }

    [Fact]
    public async Task Probes_share_a_connection()
    {
        Task<HttpResponseMessage> first = SendAsync(_http.Probes);
        using TcpClient connection = await _member.AcceptTcpClientAsync(Cancel);
        await AnswerAsync(connection, "200 OK", first);

        await AnswerAsync(connection, "200 OK", SendAsync(_http.Probes));
        Assert.False(_member.Pending());
    }

    public void Dispose()
    {
        _http.Dispose();
        _member.Dispose();
    }

    private static async Task AnswerAsync(TcpClient connection, string status, Task<HttpResponseMessage> sent)
    {
        using var request = new System.IO.StreamReader(connection.GetStream(), leaveOpen: true);
        while (await request.ReadLineAsync(Cancel).AsTask().WaitAsync(Patience, Cancel) is { Length: > 0 })
        {
        }

        await connection.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: 0\r\n\r\n"), Cancel);
        using HttpResponseMessage answer = await sent.WaitAsync(Patience, Cancel);
        Assert.Equal(status, $"{(int)answer.StatusCode} {answer.ReasonPhrase}");
    }

    private async Task<HttpResponseMessage> SendAsync(HttpMessageInvoker invoker)
    {
        using HttpRequestMessage request = _http.NewRequest(HttpMethod.Get, $"http://{_member.LocalEndpoint}", "/");
        return await invoker.SendAsync(request, Cancel);
    }
}
