using System.Collections.Concurrent;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: whatever a client does to its connection, others do not feel it, and the member keeps nothing of it. Method: a whole member, and clients
/// that write their frames by hand.
/// </summary>
public sealed class ConnectionTests
{
    private const string WatchMethod = "/etcdserverpb.Watch/Watch";
    private const string PutMethod = "/etcdserverpb.KV/Put";
    private const int ProtocolError = 1;
    private const int StreamClosed = 5;
    private const int FrameSizeError = 6;
    private const int CompressionError = 9;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string, byte, byte, int, byte[], int[]> BrokenFrames => new()
    {
        { "CONTINUATION without HEADERS", RawClient.Continuation, 4, 1, [], [ProtocolError] },
        { "DATA on a stream that is not open", RawClient.Data, 0, 99, [1], [ProtocolError, StreamClosed] },
        { "HEADERS on an even stream", RawClient.Headers, 5, 2, RawClient.Call(PutMethod), [ProtocolError] },
        { "HEADERS that are no HPACK", RawClient.Headers, 5, 1, [0xFF, 0xFF, 0xFF, 0xFF, 0xFF], [CompressionError] },
        { "SETTINGS of a wrong length", RawClient.Settings, 0, 0, [1, 2, 3], [FrameSizeError] },
        { "a frame above the limit", RawClient.Data, 0, 1, new byte[20_000], [FrameSizeError] },
    };

    [Theory]
    [MemberData(nameof(BrokenFrames))]
    public async Task A_broken_frame_ends_its_connection_only(string what, byte type, byte flags, int stream, byte[] payload, int[] codes)
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using RawClient client = await RawClient.ConnectAsync(host);

        await client.SendAsync(type, flags, stream, payload);

        int? code = await client.ReceiveGoAwayAsync();
        Assert.True(code is { } given && codes.Contains(given), $"{what}: GOAWAY code {code}");
        await PutAsync(host);
    }

    /// <summary>It is cut off, or refused once the message is whole: how much of the body has been read by then is up to the server.</summary>
    [Fact]
    public async Task A_client_that_ignores_its_window_is_refused()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using RawClient client = await RawClient.ConnectAsync(host);
        await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.Call("/etcdserverpb.Maintenance/Status"));

        Task<(byte Type, byte Flags, int Stream, byte[] Payload)> refusal = client.ReceiveAsync();
        try
        {
            // A message whose head says that it is within the limit, and that is not read before it is whole.
            await client.SendAsync(RawClient.Data, 0, 1, [0, 0, 0x1f, 0xff, 0xff]);
            while (!refusal.IsCompleted)
                await client.SendAsync(RawClient.Data, 0, 1, new byte[16_000]);

            Assert.Contains((await refusal).Type, (byte[])[RawClient.GoAway, RawClient.Reset, RawClient.Headers]);
        }
        catch (IOException)
        {
            // The server has closed the connection already.
        }

        await PutAsync(host);
    }

    [Fact]
    [Trait("Category", "Random")]
    public Task Garbage_does_not_stop_the_member() => Seeded.EachAsync(1, async seed =>
    {
        var random = new Random(seed);
        await using ApiHost host = await ApiHost.StartAsync();
        for (int i = 0; i < 100; i++)
        {
            using RawClient client = await RawClient.ConnectAsync(host);
            try
            {
                await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.Call(WatchMethod));
                for (int frame = 0; frame < 5; frame++)
                {
                    byte[] payload = new byte[random.Next(64)];
                    random.NextBytes(payload);
                    await client.SendAsync((byte)random.Next(12), (byte)random.Next(256), random.Next(5), payload);
                }
            }
            catch (IOException)
            {
                // The server did not wait for the rest.
            }
        }

        await PutAsync(host);
        await UntilAsync(() => host.Member.Watches.Metrics.Streams == 0, "the end of what they began");
    });

    [Fact]
    public async Task Headers_above_the_limit_are_refused()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var large = new Grpc.Core.Metadata { { "token", new string('t', 2 * 1024 * 1024) } };

        await Assert.ThrowsAsync<RpcException>(() => new KV.KVClient(host.Channel).PutAsync(Put("k"), large, cancellationToken: Cancel).ResponseAsync);

        await PutAsync(host);
    }

    /// <summary>As a proxy sends it that ends TLS: the scheme is still that of the client's connection.</summary>
    [Fact]
    public async Task A_call_of_an_https_client_is_served_behind_a_proxy_that_ends_tls()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using RawClient client = await RawClient.ConnectAsync(host);

        await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.CallWithScheme("https", "/etcdserverpb.Maintenance/Status"));
        await client.SendAsync(RawClient.Data, RawClient.EndStream, 1, new byte[5]);

        Assert.Contains("grpc-status\u00010", (await client.ReceiveEndAsync(1)).Trailers, StringComparison.Ordinal);
    }

    /// <summary>
    /// etcd does not look at it. The first is what clientv3 3.5.0 sends, the second that of a unix socket; grpc-go packs them (RFC 7541, appendix B).
    /// </summary>
    [Theory]
    [InlineData("#initially=[127.0.0.1:2379]", "ffa35464987451ea0ffd844eae05c0b86e09975fffe7")]
    [InlineData("localhost:m0", "a0e41d139d09b9483f")]
    [InlineData("[::1]:2379", "ffddcb81ffe5c132ebff")]
    [InlineData("[::]:2379", "ffddcb9ffcb8265d7f")]
    [InlineData("[fe80::1%25eth0]:2379", "ffdca578172e05513654ce0ffe5c132ebf")]
    [InlineData("[2001:db8::a]", "ffd88000dc9237ae5c1fff3f")]
    [InlineData("www.example.com", "f1e3c2e5f23a6ba0ab90f4ff")]
    [InlineData("etcd_members:2379", null)]
    [InlineData("who are you?", null)]
    [Trait("Category", "CI")]
    public async Task Any_authority_header_is_accepted(string authority, string? packed)
    {
        await using ApiHost host = await ApiHost.StartAsync();
        byte[] packedText = packed is null ? [] : Convert.FromHexString(packed);
        foreach (byte[] text in new byte[][] { RawClient.Text(authority), [(byte)(0x80 | packedText.Length), .. packedText] })
        {
            if (text.Length == 1)
                continue;

            foreach (bool isSlow in new[] { false, true })
            {
                using RawClient client = await RawClient.ConnectAsync(host);
                byte[] request = RawClient.Frame(RawClient.Data, RawClient.EndStream, 1, [0, 0, 0, 0, 0]);
                byte[] first = RawClient.Frame(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.CallTo("/etcdserverpb.Maintenance/Status", text));
                await client.SendRawAsync([.. first, .. request], isSlow);
                Assert.Contains("grpc-status\u00010", (await client.ReceiveEndAsync(1)).Trailers, StringComparison.Ordinal);

                // The next one names what both sides have kept, and its end is the one that the first had.
                await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 3, RawClient.CallToTheSame("/etcdserverpb.Maintenance/Status"));
                await client.SendAsync(RawClient.Data, RawClient.EndStream, 3, [0, 0, 0, 0, 0]);
                Assert.Single((await client.ReceiveEndAsync(3)).Trailers);

                // What is kept has its limit: clients that send many different fields name the authority anew from time to time.
                await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 5, RawClient.CallTo("/etcdserverpb.Maintenance/Status", text));
                await client.SendAsync(RawClient.Data, RawClient.EndStream, 5, [0, 0, 0, 0, 0]);
                await client.ReceiveEndAsync(5);
            }
        }
    }

    [Fact]
    public async Task A_client_that_vanishes_ends_its_streams()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        RawClient client = await RawClient.ConnectAsync(host);
        await client.CallAsync(1, WatchMethod, Create("a"));
        await client.CallAsync(3, WatchMethod, Create("b"));
        await UntilAsync(() => host.Member.Watches.Metrics.Watchers == 2, "the watches");

        client.Vanish();

        await UntilAsync(() => host.Member.Watches.Metrics is { Streams: 0, Watchers: 0 }, "the streams' end");
        await PutAsync(host);
    }

    /// <summary>Whatever its services were at: an operator who finds errors in the log looks for what is wrong with the member.</summary>
    [Fact]
    public async Task A_client_that_vanishes_is_no_error_of_the_member()
    {
        using var errors = new ErrorLog();
        using ILoggerFactory logging = LoggerFactory.Create(builder => builder.AddProvider(errors));
        await using (ApiHost host = await ApiHost.StartAsync(serverLog: logging))
        {
            await PutAsync(host);
            for (int i = 0; i < 100; i++)
            {
                RawClient client = await RawClient.ConnectAsync(host);
                await client.CallAsync(1, WatchMethod, Create("k"));
                await client.CallAsync(3, "/etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 1 });
                await client.CallAsync(5, "/etcdserverpb.KV/RangeStream", new RangeRequest { Key = Utf8("k") }, isLast: true);
                await client.CallAsync(7, "/etcdserverpb.Maintenance/Snapshot", new SnapshotRequest(), isLast: true);
                await client.CallAsync(9, PutMethod, Put("k"), isLast: true);
                for (int frames = i % 10; frames > 0; frames--)
                    await client.ReceiveAsync();

                client.Vanish();
            }

            await UntilAsync(() => host.Member.Watches.Metrics.Streams == 0, "the streams' end");
        }

        Assert.True(errors.Lines.IsEmpty, string.Join(Environment.NewLine, errors.Lines));
    }

    [Fact]
    public async Task A_reset_ends_one_stream_only()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using RawClient client = await RawClient.ConnectAsync(host);
        await client.CallAsync(1, WatchMethod, Create("k"));
        await client.CallAsync(3, WatchMethod, Create("k"));
        await UntilAsync(() => host.Member.Watches.Metrics.Watchers == 2, "the watches");

        await client.SendAsync(RawClient.Reset, 0, 3, [0, 0, 0, 8]);
        await UntilAsync(() => host.Member.Watches.Metrics.Streams == 1, "the stream's end");
        await client.CallAsync(5, PutMethod, Put("k"), isLast: true);

        Assert.Contains("grpc-status", (await client.ReceiveEndAsync(5)).Trailers, StringComparison.Ordinal);
        Assert.Equal(1, host.Member.Watches.Metrics.Watchers);
    }

    [Fact]
    public async Task A_slow_reader_delays_no_other_call_of_its_connection()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var kv = new KV.KVClient(host.Channel);
        await kv.PutAsync(new PutRequest { Key = Utf8("large"), Value = ByteString.CopyFrom(new byte[1_000_000]) }, cancellationToken: Cancel);
        using RawClient client = await RawClient.ConnectAsync(host);
        // The connection takes more than one stream can fill: that has the 64 KiB that HTTP/2 gives it.
        await client.WidenAsync(0, 1 << 20);

        await client.CallAsync(1, "/etcdserverpb.KV/Range", new RangeRequest { Key = Utf8("large") }, isLast: true);
        await client.CallAsync(3, PutMethod, Put("k"), isLast: true);

        (int slow, string trailers) = await client.ReceiveEndAsync(3);
        Assert.InRange(slow, 0, ushort.MaxValue);
        Assert.Contains("grpc-status", trailers, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_thousand_streams_of_one_connection_are_served_at_once()
    {
        const int Streams = 1000;
        await using ApiHost host = await ApiHost.StartAsync();
        var client = new Protocol.Etcdserverpb.Watch.WatchClient(host.Channel);
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse>[] calls = [.. Enumerable.Range(0, Streams).Select(_ => client.Watch(cancellationToken: Cancel))];
        await Task.WhenAll(calls.Select(call => call.RequestStream.WriteAsync(Create("k"), Cancel)));
        foreach (AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call in calls)
            Assert.True(await call.ResponseStream.MoveNext(Cancel) && call.ResponseStream.Current.Created);

        await PutAsync(host);

        foreach (AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call in calls)
        {
            Assert.True(await call.ResponseStream.MoveNext(Cancel));
            Assert.Single(call.ResponseStream.Current.Events);
            await call.RequestStream.CompleteAsync();
            call.Dispose();
        }

        await UntilAsync(() => host.Member.Watches.Metrics.Streams == 0, "the streams' end");
    }

    private static async Task PutAsync(ApiHost host) => await new KV.KVClient(host.Channel).PutAsync(Put("k"), cancellationToken: Cancel);

    private static PutRequest Put(string key) => new() { Key = Utf8(key) };

    private static WatchRequest Create(string key) => new() { CreateRequest = new WatchCreateRequest { Key = Utf8(key) } };

    private static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);

    private sealed class ErrorLog : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<string> Lines { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Error;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
                Lines.Enqueue($"{formatter(state, exception)} {exception}");
        }

        public void Dispose()
        {
        }
    }
}
