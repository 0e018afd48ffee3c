using System.Buffers.Binary;
using System.IO.Compression;
using System.Net;
using System.Text;
using Etcd.Protocol.GoogleApi;
using Etcd.TestKit.Network;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Etcd.Stress.Tests.Exhaustion.Abuse;

internal enum ClientMisbehavior
{
    Alone,

    /// <summary>Hundreds of calls at once, through all members.</summary>
    Flood,

    /// <summary>Hundreds of calls that omit the last byte of their requests.</summary>
    StopsSending,

    /// <summary>Hundreds of calls whose responses nobody reads.</summary>
    NeverReads,

    /// <summary>The same, but even the sockets are not read.</summary>
    Freezes,
}

internal enum Wire
{
    Grpc,
    Gzip,
    Json,
}

/// <summary>Calls of one method, sent as raw HTTP. They stay open until this is disposed of. Any outcome of a call is fine.</summary>
internal sealed class Burst : IAsyncDisposable
{
    private const int Calls = 300;

    private readonly CancellationTokenSource _ended = new();
    private readonly List<HttpClient> _clients = [];
    private readonly List<FaultProxy> _proxies = [];
    private readonly List<Task> _calls = [];
    private readonly MethodDescriptor _method;
    private readonly ClientMisbehavior _clientMisbehavior;
    private readonly Wire _wire;
    private readonly string? _token;
    private int _served;

    public Burst(MethodDescriptor method, ClientMisbehavior clientMisbehavior, Wire wire, string? token) => (_method, _clientMisbehavior, _wire, _token) = (method, clientMisbehavior, wire, token);

    /// <summary>Completes when all calls have their responses, or only the headers if they do not read.</summary>
    public Task Done => Task.WhenAll(_calls);

    /// <summary>Calls that have got the start of a response rather than an error.</summary>
    public int Served => Volatile.Read(ref _served);

    public static string? JsonPathOf(MethodDescriptor method) => method.GetOptions()?.GetExtension(AnnotationsExtensions.Http)?.Post;

    public async Task StartAsync(IReadOnlyList<string> urls, IReadOnlyList<IMessage> requests)
    {
        byte[][] bodies = [.. requests.Select(Encode)];
        if (_clientMisbehavior == ClientMisbehavior.Freezes)
        {
            _proxies.AddRange(urls.Select(FaultProxy.Start));
            urls = [.. _proxies.Select(static proxy => proxy.Url)];
        }

        for (int i = 0; i < 4 * urls.Count; i++)
        {
            // A window that never grows keeps on the server what nobody reads.
            var handler = new SocketsHttpHandler { InitialHttp2StreamWindowSize = _clientMisbehavior == ClientMisbehavior.Freezes ? 16 << 20 : ushort.MaxValue };
            _clients.Add(new HttpClient(handler) { BaseAddress = new Uri(urls[i % urls.Count]), Timeout = Timeout.InfiniteTimeSpan });
        }

        if (_clientMisbehavior == ClientMisbehavior.Freezes)
        {
            // The connections must be set up before they freeze.
            await Task.WhenAll(_clients.Select(client => SendAsync(client, Post("/version", new ByteArrayContent([]), HttpVersion.Version20), reads: true)));
            _served = 0;
            _proxies.ForEach(static proxy => proxy.Hold(ProxyDirection.ToClient));
        }

        for (int i = 0; i < (_clientMisbehavior == ClientMisbehavior.Alone ? 1 : Calls); i++)
            _calls.Add(SendAsync(_clients[i % _clients.Count], Call(bodies[i % bodies.Length], i), reads: _clientMisbehavior <= ClientMisbehavior.Flood));
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        _clients.ForEach(static client => client.Dispose());
        foreach (FaultProxy proxy in _proxies)
            await proxy.DisposeAsync();

        await Done;
        _ended.Dispose();
    }

    private static HttpRequestMessage Post(string path, HttpContent content, Version version) =>
        new(HttpMethod.Post, path) { Version = version, VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = content };

    private byte[] Encode(IMessage request)
    {
        byte[] message = _wire == Wire.Json ? Encoding.UTF8.GetBytes(JsonFormatter.Default.Format(request)) : Frame(request);

        // A stream carries as many as fit into a few megabytes.
        return [.. Enumerable.Repeat(message, _method.IsClientStreaming ? Math.Clamp(3_000_000 / message.Length, 1, 3000) : 1).SelectMany(static bytes => bytes)];
    }

    private byte[] Frame(IMessage request)
    {
        using var frame = new MemoryStream();
        frame.Write([_wire == Wire.Gzip ? (byte)1 : (byte)0, 0, 0, 0, 0]);
        using (GZipStream? gzip = _wire == Wire.Gzip ? new GZipStream(frame, CompressionLevel.Fastest, leaveOpen: true) : null)
            request.WriteTo(gzip ?? (Stream)frame);

        byte[] bytes = frame.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(1), bytes.Length - 5);
        return bytes;
    }

    private HttpRequestMessage Call(byte[] body, int number)
    {
        HttpContent content = _clientMisbehavior == ClientMisbehavior.StopsSending ? new EndlessContent(body.AsMemory(..^1)) : new ByteArrayContent(body);
        content.Headers.ContentType = new(_wire == Wire.Json ? "application/json" : "application/grpc");

        // HTTP/1.1 takes a connection for each call.
        Version version = _wire == Wire.Json && number % 4 == 0 ? HttpVersion.Version11 : HttpVersion.Version20;
        HttpRequestMessage call = Post(_wire == Wire.Json ? JsonPathOf(_method)! : $"/{_method.Service.FullName}/{_method.Name}", content, version);
        if (_wire == Wire.Gzip)
            call.Headers.Add("grpc-encoding", "gzip");
        if (number % 3 == 1)
            call.Headers.Add("grpc-timeout", "1H");
        if (_token is not null)
            call.Headers.TryAddWithoutValidation("authorization", _token);

        return call;
    }

    private async Task SendAsync(HttpClient client, HttpRequestMessage call, bool reads)
    {
        try
        {
            HttpResponseMessage response = await client.SendAsync(call, HttpCompletionOption.ResponseHeadersRead, _ended.Token);
            if (response.IsSuccessStatusCode && !response.Headers.Contains("grpc-status"))
                Interlocked.Increment(ref _served);

            _ended.Token.Register(response.Dispose);
            if (reads)
                await response.Content.CopyToAsync(Stream.Null, _ended.Token);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or InvalidOperationException)
        {
            // Refused, evicted, or ended by the test.
        }
    }
}
