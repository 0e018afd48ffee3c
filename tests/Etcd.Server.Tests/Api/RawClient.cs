using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;

namespace Etcd.Server.Tests.Api;

/// <summary>A client that writes HTTP/2 frame by frame, for what no client library does.</summary>
internal sealed class RawClient : IDisposable
{
    public const byte Data = 0;
    public const byte Headers = 1;
    public const byte Reset = 3;
    public const byte Settings = 4;
    public const byte GoAway = 7;
    public const byte WindowUpdate = 8;
    public const byte Continuation = 9;

    public const byte EndStream = 1;
    public const byte EndHeaders = 4;

    private const byte Ping = 6;
    private const int FrameHeadBytes = 9;

    private readonly NetworkStream _stream;

    // What never comes fails its test, and does not hold up all others.
    private readonly CancellationTokenSource _limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);

    private RawClient(Socket socket)
    {
        _stream = new NetworkStream(socket, ownsSocket: true);
        _limit.CancelAfter(Patience);
    }

    private CancellationToken Cancel => _limit.Token;

    /// <summary>Connects.</summary>
    /// <param name="host">Where.</param>
    /// <param name="windowBytes">How much it takes of each stream, and of all, before it says more; null for HTTP/2's 64 KiB.</param>
    public static async Task<RawClient> ConnectAsync(ApiHost host, int? windowBytes = null)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 8192, NoDelay = true };
        await socket.ConnectAsync(host.Http.BaseAddress!.Host, host.Http.BaseAddress.Port, TestContext.Current.CancellationToken);
        var client = new RawClient(socket);
        await client._stream.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray(), client.Cancel);
        await client.SendAsync(Settings, 0, 0, windowBytes is { } window ? [0, 4, .. BigEndian(window)] : []);
        if (windowBytes is { } more)
            await client.WidenAsync(0, more - ushort.MaxValue);

        return client;
    }

    /// <summary>The headers of a call, none of them packed.</summary>
    /// <param name="method">The path.</param>
    /// <param name="more">Further ones.</param>
    public static byte[] Call(string method, params (string Name, string Value)[] more) => CallWithScheme("http", method, more);

    /// <summary>The same, by a client that says another scheme than that of its connection.</summary>
    public static byte[] CallWithScheme(string scheme, string method, params (string Name, string Value)[] more) =>
    [
        .. Header(":method", "POST"),
        .. Header(":scheme", scheme),
        .. Header(":path", method),
        .. Header(":authority", "localhost"),
        .. Header("content-type", "application/grpc"),
        .. Header("te", "trailers"),
        .. more.SelectMany(m => Header(m.Name, m.Value)),
    ];

    /// <summary>The headers of a call as grpc-go packs them, to an authority that is packed already, or is not.</summary>
    /// <param name="method">The path.</param>
    /// <param name="authority">The field's value with its length.</param>
    public static byte[] CallTo(string method, byte[] authority) =>
        [0x83, 0x86, 0x44, .. Text(method), 0x41, .. authority, .. Header("content-type", "application/grpc"), .. Header("te", "trailers")];

    /// <summary>The headers of the next call of the connection, to the same authority, which both sides have kept behind the newest path.</summary>
    /// <param name="method">The path.</param>
    public static byte[] CallToTheSame(string method) =>
        [0x83, 0x86, 0x44, .. Text(method), 0xBF, .. Header("content-type", "application/grpc"), .. Header("te", "trailers")];

    /// <summary>Sends bytes, in pieces of one byte if they are to come slowly.</summary>
    public async Task SendRawAsync(byte[] bytes, bool isSlow)
    {
        foreach (byte[] piece in bytes.Chunk(isSlow ? 1 : bytes.Length))
            await _stream.WriteAsync(piece, Cancel);
    }

    /// <summary>Sends a frame.</summary>
    public Task SendAsync(byte type, byte flags, int stream, byte[] payload) => SendRawAsync(Frame(type, flags, stream, payload), isSlow: false);

    /// <summary>A frame.</summary>
    public static byte[] Frame(byte type, byte flags, int stream, byte[] payload) =>
        [(byte)(payload.Length >> 16), (byte)(payload.Length >> 8), (byte)payload.Length, type, flags, .. BigEndian(stream), .. payload];

    /// <summary>Begins a call and sends its first request, or its only one.</summary>
    public async Task CallAsync(int stream, string method, IMessage request, bool isLast = false)
    {
        await SendAsync(Headers, EndHeaders, stream, Call(method));
        byte[] message = request.ToByteArray();
        await SendAsync(Data, isLast ? EndStream : (byte)0, stream, [0, .. BigEndian(message.Length), .. message]);
    }

    /// <summary>Takes more bytes of a stream, or with zero of the connection.</summary>
    public Task WidenAsync(int stream, int bytes) => SendAsync(WindowUpdate, 0, stream, BigEndian(bytes));

    /// <summary>The next frame that says something of a call, or ends the connection.</summary>
    public async Task<(byte Type, byte Flags, int Stream, byte[] Payload)> ReceiveAsync()
    {
        while (true)
        {
            byte[] head = new byte[FrameHeadBytes];
            await _stream.ReadExactlyAsync(head, Cancel);
            byte[] payload = new byte[(head[0] << 16) | (head[1] << 8) | head[2]];
            await _stream.ReadExactlyAsync(payload, Cancel);
            if (head[3] is not (Settings or WindowUpdate or Ping))
                return (head[3], head[4], BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(5)), payload);
        }
    }

    /// <summary>Reads until a stream ends; how many bytes other streams sent meanwhile, and the trailers, which Kestrel does not pack.</summary>
    public async Task<(int OfOthers, string Trailers)> ReceiveEndAsync(int stream)
    {
        int others = 0;
        while (true)
        {
            (byte type, byte flags, int from, byte[] payload) = await ReceiveAsync();
            Assert.False(type == Reset && from == stream, "the stream was reset");
            if (from == stream && type is Headers or Data && (flags & EndStream) != 0)
                return (others, Encoding.ASCII.GetString(payload));

            others += from != stream && type == Data ? payload.Length : 0;
        }
    }

    /// <summary>Reads until the server closes the connection; the code with which it says goodbye, if it does.</summary>
    public async Task<int?> ReceiveGoAwayAsync()
    {
        int? code = null;
        try
        {
            while (true)
            {
                (byte type, _, _, byte[] payload) = await ReceiveAsync();
                code = type == GoAway ? BinaryPrimitives.ReadInt32BigEndian(payload.AsSpan(4)) : code;
            }
        }
        catch (IOException)
        {
            return code;
        }
    }

    /// <summary>Is gone without a word.</summary>
    public void Vanish()
    {
        _stream.Socket.LingerState = new LingerOption(enable: true, 0);
        _stream.Dispose();
    }

    public void Dispose()
    {
        _stream.Dispose();
        _limit.Dispose();
    }

    private static byte[] BigEndian(int value)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return bytes;
    }

    // A literal that is not indexed; lengths of 127 and more go on in further bytes of seven bits.
    private static byte[] Header(string name, string value) => [0, .. Text(name), .. Text(value)];

    public static byte[] Text(string text)
    {
        const int Direct = 127;
        List<byte> bytes = [(byte)Math.Min(text.Length, Direct)];
        if (text.Length >= Direct)
        {
            int rest = text.Length - Direct;
            for (; rest >= 128; rest >>= 7)
                bytes.Add((byte)(128 | (rest & 127)));

            bytes.Add((byte)rest);
        }

        return [.. bytes, .. Encoding.ASCII.GetBytes(text)];
    }
}
