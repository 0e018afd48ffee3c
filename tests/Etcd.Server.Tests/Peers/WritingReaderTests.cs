using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests.Peers;

/// <summary>The reader of appends may write the log itself. Neither heartbeats nor a backlog of appends must wait for that.</summary>
public sealed class WritingReaderTests
{
    [Fact]
    public async Task Heartbeats_arrive_while_the_reader_of_appends_waits_for_the_disk()
    {
        await using var rig = new LoopbackRig();
        await using IPeerSide leader = await rig.StartAsync(2, 7, null), follower = await rig.StartAsync(1, 7, null);
        leader.Transport.SetPeers([rig.Address(1)], []);
        follower.Transport.SetPeers([rig.Address(2)], []);
        follower.Inbox.Disk.Reset();

        // Messages take other ways, or get lost, until the streams are open.
        await rig.UntilAsync("a write by the reader", () =>
        {
            leader.Transport.Send([Append(1, 10)]);
            return follower.Inbox.Writes.Count > 0;
        });
        await rig.UntilAsync("heartbeats", () =>
        {
            leader.Transport.Send([MessageSamples.Heartbeat(2, 1, 1)]);
            return follower.Inbox.Messages.Count(static m => m.Type == MessageType.Heartbeat) >= 30;
        });
        Assert.Equal(MessageType.App, Assert.Single(follower.Inbox.Writes).Type);
    }

    /// <summary>With a sync for each read, a follower with a slow disk would never catch up. With these sizes, some of HTTP's reads of 4 KiB end where a message does.</summary>
    [Theory]
    [InlineData(60, 300)]
    [InlineData(3, 8000)]
    public async Task Of_a_backlog_the_reader_writes_at_most_the_end(int appends, int bytes)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        using var leader = new TcpListener(IPAddress.Loopback, 0);
        leader.Start();
        await using var rig = new LoopbackRig { StreamTimeout = TimeSpan.FromSeconds(60) };
        await using IPeerSide follower = await rig.StartAsync(1, 7, null);
        follower.Transport.SetPeers([new PeerAddress(new MemberId(2), [$"http://{leader.LocalEndpoint}"])], []);
        using TcpClient connection = await AcceptStreamOfAppendsAsync(leader, deadline.Token);
        var encoder = new MsgAppStreamEncoder();
        await connection.GetStream().WriteAsync(Chunk(encoder, Append(1, bytes)), deadline.Token);
        await rig.UntilAsync("the first append", () => follower.Inbox.Messages.Count == 1);
        int before = follower.Inbox.Writes.Count;

        byte[] backlog = [.. Enumerable.Range(2, appends).SelectMany(after => Chunk(encoder, Append(after, bytes)))];
        await connection.GetStream().WriteAsync(backlog, deadline.Token);
        await rig.UntilAsync("the backlog", () => follower.Inbox.Messages.Count == 1 + appends);

        Assert.Equal(Enumerable.Range(1, 1 + appends), follower.Inbox.Messages.Select(static m => (int)m.Index.Value));
        Assert.All(follower.Inbox.Writes.Skip(before), last => Assert.Equal(1 + appends, (int)last.Index.Value));
    }

    private static Message Append(int after, int bytes) => MessageSamples.App(2, 1, 3, (ulong)after, MessageSamples.Entry(3, (ulong)after + 1, bytes));

    private static byte[] Chunk(MsgAppStreamEncoder encoder, Message message)
    {
        using var encoded = new SendBuffer();
        encoder.Encode(message, encoded);
        return [.. Encoding.ASCII.GetBytes($"{encoded.Written.Length:x}\r\n"), .. encoded.Written.Span, .. "\r\n"u8];
    }

    private static async Task<TcpClient> AcceptStreamOfAppendsAsync(TcpListener listener, CancellationToken deadline)
    {
        while (true)
        {
            TcpClient connection = await listener.AcceptTcpClientAsync(deadline);
            using var request = new StreamReader(connection.GetStream(), leaveOpen: true);
            if (await request.ReadLineAsync(deadline) == "GET /raft/stream/msgapp/1 HTTP/1.1")
            {
                await connection.GetStream().WriteAsync("HTTP/1.1 200 OK\r\nX-Server-Version: 3.7.0\r\nTransfer-Encoding: chunked\r\n\r\n"u8.ToArray(), deadline);
                return connection;
            }

            connection.Dispose();
        }
    }
}
