using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Etcd.Client.Tests;

/// <summary>
/// An HTTP/2 server on a free port that does, frame by frame, what the test says: also what no proper server would do. Each connection gets
/// the script and is closed at its end.
/// </summary>
internal sealed class Http2Script : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly Func<Http2Connection, Task> _script;
    private readonly SslServerAuthenticationOptions? _tls;
    private readonly CancellationTokenSource _ending = new();
    private readonly Task _accepting;
    private int _accepted;

    private Http2Script(Func<Http2Connection, Task> script, SslServerAuthenticationOptions? tls)
    {
        _script = script;
        _tls = tls;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public string Url => $"{(_tls is null ? "http" : "https")}://127.0.0.1:{((IPEndPoint)_listener.LocalEndpoint).Port}";

    /// <summary>Connections taken so far.</summary>
    public int Accepted => Volatile.Read(ref _accepted);

    public static Http2Script Start(Func<Http2Connection, Task> script, SslServerAuthenticationOptions? tls = null) => new(script, tls);

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _ending.Dispose();
    }

    private async Task AcceptAsync()
    {
        var running = new List<Task>();
        try
        {
            while (true)
            {
                Socket socket = await _listener.AcceptSocketAsync(_ending.Token);
                Interlocked.Increment(ref _accepted);
                running.Add(RunAsync(socket));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(running);
        }
    }

    private async Task RunAsync(Socket socket)
    {
        await using Stream stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            await _script(new Http2Connection(await SecureAsync(stream), _ending.Token));
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or AuthenticationException)
        {
            // The client has gone, or the test is over.
        }
    }

    private async Task<Stream> SecureAsync(Stream stream)
    {
        if (_tls is null)
            return stream;

        var secured = new SslStream(stream);
        await secured.AuthenticateAsServerAsync(_tls, _ending.Token);
        return secured;
    }
}

/// <summary>One connection, from the server's side.</summary>
internal sealed class Http2Connection(Stream stream, CancellationToken ending)
{
    private const int PrefaceBytes = 24;
    private const int HeaderBytes = 9;
    private const byte Data = 0;
    private const byte Headers = 1;
    private const byte ResetStream = 3;
    private const byte Settings = 4;
    private const byte GoAway = 7;
    private const byte EndStream = 1;
    private const byte EndHeaders = 4;

    /// <summary>Ends with the test.</summary>
    public CancellationToken Ending => ending;

    /// <summary>The payload of the frame that was read last.</summary>
    public byte[] LastPayload { get; private set; } = [];

    /// <summary>Reads the client's greeting.</summary>
    public async Task ReadGreetingAsync() => await stream.ReadExactlyAsync(new byte[PrefaceBytes], ending);

    /// <summary>Greets the client.</summary>
    public async Task GreetAsync()
    {
        await ReadGreetingAsync();
        await WriteAsync(Settings, 0, []);
    }

    /// <summary>Waits for the beginning of a request.</summary>
    /// <returns>Its stream.</returns>
    public Task<int> TakeHeadersAsync() => TakeAsync((type, _) => type == Headers);

    /// <summary>Waits for a part of a request's content.</summary>
    /// <returns>Its stream.</returns>
    public Task<int> TakeDataAsync() => TakeAsync((type, _) => type == Data);

    /// <summary>Waits for the end of a request.</summary>
    /// <returns>Its stream.</returns>
    public Task<int> TakeRequestAsync() => TakeAsync((type, flags) => type == Data && (flags & EndStream) != 0);

    /// <summary>Says which streams it has looked at, and that it is going.</summary>
    public Task GoAwayAsync(int lastStream)
    {
        byte[] payload = new byte[8];
        BinaryPrimitives.WriteInt32BigEndian(payload, lastStream);
        return WriteAsync(GoAway, 0, payload);
    }

    /// <summary>Sends an answer's headers, encoded by HPACK, and a part of its content. The stream stays open.</summary>
    public async Task AnswerAsync(int id, byte[] headers, ReadOnlyMemory<byte> content)
    {
        await WriteAsync(Headers, id, headers, EndHeaders);
        if (!content.IsEmpty)
            await WriteAsync(Data, id, content.ToArray());
    }

    public Task ResetAsync(int id, byte code) => WriteAsync(ResetStream, id, [0, 0, 0, code]);

    public async Task WriteAsync(ReadOnlyMemory<byte> bytes) => await stream.WriteAsync(bytes, ending);

    private async Task<int> TakeAsync(Func<byte, byte, bool> isIt)
    {
        byte[] header = new byte[HeaderBytes];
        do
        {
            await stream.ReadExactlyAsync(header, ending);
            LastPayload = new byte[(header[0] << 16) | (header[1] << 8) | header[2]];
            await stream.ReadExactlyAsync(LastPayload, ending);
        }
        while (!isIt(header[3], header[4]));
        return BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5));
    }

    private async Task WriteAsync(byte type, int id, byte[] payload, byte flags = 0)
    {
        byte[] frame = new byte[HeaderBytes + payload.Length];
        frame[2] = (byte)payload.Length;
        frame[3] = type;
        frame[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), id);
        payload.CopyTo(frame, HeaderBytes);
        await stream.WriteAsync(frame, ending);
    }
}
