using System.Net;
using System.Net.Sockets;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;

namespace Etcd.Executable.Tests.Member;

/// <summary>
/// Goal: a client that closes its side of a connection while it watches hears the end of the other side, and no reset, which Node's
/// clients take for a fault. Method: the frames of such a client, written by hand, to etcd and to ours.
/// </summary>
public sealed class ClosedConnectionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public Task Half_closed_connection_is_closed_without_a_reset() => CloseAsync(ServerProgram.Ours);

    [Fact]
    [Needs("etcd")]
    public Task Etcd_also_closes_a_half_closed_connection_without_a_reset() => CloseAsync(ServerProgram.Real);

    private static async Task CloseAsync(ServerProgram program)
    {
        await using ServerProcess server = await ServerProcess.StartAsync(program, [], Token);
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPEndPoint.Parse(server.Endpoint), Token);
        byte[] create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") } }.ToByteArray();
        await socket.SendAsync(
            (byte[])
            [
                .. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, .. Frame(4, 0, 0, []), .. Frame(1, 4, 1, Watch()), .. Frame(0, 0, 1, [0, 0, 0, 0, (byte)create.Length, .. create]),
            ],
            Token);
        using var stream = new NetworkStream(socket);
        while ((await ReadFrameAsync(stream)).Type != 0)
        {
            // The watch is open when its first response comes.
        }

        socket.Shutdown(SocketShutdown.Send);

        using var rest = new MemoryStream();
        await stream.CopyToAsync(rest, Token);
    }

    private static byte[] Watch() =>
    [
        0x83, 0x86, .. Field(":path", "/etcdserverpb.Watch/Watch"), .. Field(":authority", "localhost"),
        .. Field("content-type", "application/grpc"), .. Field("te", "trailers"),
    ];

    // A field that is neither packed nor kept.
    private static byte[] Field(string name, string value) =>
        [0, (byte)name.Length, .. name.Select(c => (byte)c), (byte)value.Length, .. value.Select(c => (byte)c)];

    private static byte[] Frame(byte type, byte flags, byte stream, byte[] content) =>
        [0, 0, (byte)content.Length, type, flags, 0, 0, 0, stream, .. content];

    private static async Task<(byte Type, byte[] Content)> ReadFrameAsync(Stream stream)
    {
        byte[] head = new byte[9];
        await stream.ReadExactlyAsync(head, Token);
        byte[] content = new byte[(head[0] << 16) | (head[1] << 8) | head[2]];
        await stream.ReadExactlyAsync(content, Token);
        return (head[3], content);
    }
}
