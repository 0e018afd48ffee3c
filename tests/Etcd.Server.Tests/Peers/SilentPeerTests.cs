using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Peers;

/// <summary>The reader of a stream blocks in the system. A member that falls silent at any point holds neither it nor its connection for good.</summary>
public sealed class SilentPeerTests
{
    private const string Head = "HTTP/1.1 200 OK\r\nX-Server-Version: 3.7.0\r\n";

    [Theory]
    [InlineData("")]
    [InlineData(Head)]
    [InlineData(Head + "\r\n")]
    [InlineData(Head + "Transfer-Encoding: chunked\r\n\r\n")]
    [InlineData(Head + "Transfer-Encoding: chunked\r\n\r\n20\r\n\0")]
    [Trait("Category", "CI")]
    public async Task A_silent_stream_is_closed_and_opened_again(string answer)
    {
        using var deadline = new CancellationTokenSource(Patience);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var rig = new LoopbackRig { StreamTimeout = TimeSpan.FromMilliseconds(200), DialTimeout = TimeSpan.FromMilliseconds(300) };
        await using IPeerSide member = await rig.StartAsync(1, 7, null);
        member.Transport.SetPeers([new PeerAddress(new MemberId(2), [$"http://{listener.LocalEndpoint}"])], []);

        for (int streams = 0; streams < 2;)
        {
            using TcpClient connection = await listener.AcceptTcpClientAsync(deadline.Token);
            using var request = new StreamReader(connection.GetStream());
            try
            {
                if (await request.ReadLineAsync(deadline.Token) != "GET /raft/stream/message/1 HTTP/1.1")
                    continue;

                streams++;
                await connection.GetStream().WriteAsync(Encoding.ASCII.GetBytes(answer), deadline.Token);
                Assert.EndsWith("\r\n\r\n", await request.ReadToEndAsync(deadline.Token), StringComparison.Ordinal);
            }
            catch (IOException)
            {
                // A reset closes it too.
            }
        }
    }
}
