using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Headers;
using System.Net.WebSockets;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Hosting.SocketThread;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Api;
using Etcd.Server.Tests.Clusters;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Hosting.SocketThread;

/// <summary>
/// Goal: short calls need no thread of the pool, no other request runs without one, and no answer is lost when the threads take turns. Method: a whole
/// member; the log of Kestrel and gRPC tells which thread does what. These tests also fail if a new version of Kestrel has moved a switch.
/// </summary>
public sealed class SocketThreadCallsTests : IDisposable
{
    private const string OnlyPool = "On Windows and on an untested .NET, the pool serves all calls";
    private const string FrameSent = "Http2FrameSending";
    private const string RequestRead = "ReceivedMessage";
    private const string ResponseWritten = "SendingMessage";
    private const string Compressed = "a request that may be compressed";

    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    private readonly Witness _witness = new();

    public static bool HasSocketThread => !OperatingSystem.IsWindows() && Environment.Version.Major == KestrelInternals.TestedMajorVersion;

    public static TheoryData<string> LongRequests => [.. Requests.Keys];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>With the event of gRPC from which on they must be on the pool.</summary>
    private static Dictionary<string, (string Method, IMessage Request, string Event)> Requests => new()
    {
        ["a range"] = ("KV/Range", new RangeRequest { Key = Key, RangeEnd = ByteString.CopyFromUtf8("z") }, ResponseWritten),
        ["a past revision"] = ("KV/Range", new RangeRequest { Key = Key, Revision = 2 }, ResponseWritten),
        ["a long request"] = ("KV/Range", new RangeRequest { Key = ByteString.CopyFrom(new byte[100_000]) }, ResponseWritten),
        [Compressed] = ("KV/Range", new RangeRequest { Key = Key }, ResponseWritten),
        ["a put with the last value"] = ("KV/Put", new PutRequest { Key = Key, PrevKv = true }, ResponseWritten),
        ["a delete with the last value"] = ("KV/DeleteRange", new DeleteRangeRequest { Key = Key, PrevKv = true }, ResponseWritten),
        ["a transaction that only reads"] = ("KV/Txn", new TxnRequest { Compare = { new Compare { Key = Key } } }, ResponseWritten),
        ["a transaction that also reads"] = ("KV/Txn", new TxnRequest
        {
            Success = { new RequestOp { RequestPut = new PutRequest { Key = Key } } },
            Failure = { new RequestOp { RequestTxn = new TxnRequest { Success = { new RequestOp { RequestRange = new RangeRequest { Key = Key } } } } } },
        }, ResponseWritten),
        ["another method"] = ("Lease/LeaseLeases", new LeaseLeasesRequest(), RequestRead),
    };

    [Theory(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    [InlineData("http")]
    [InlineData("https")]
    public async Task A_short_call_is_read_served_and_answered_without_the_pool(string scheme)
    {
        using var authority = new TestCa();
        TestCertificate certificate = authority.Issue("server", ["127.0.0.1"]);
        await using ApiHost host = await StartAsync(o => scheme == "http" ? o
            : o with { ListenClientUrls = [EtcdUrl.Parse("https://127.0.0.1:0")], CertFile = certificate.File, KeyFile = certificate.Key });
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => certificate.Certificate.Equals(shown);
        using var channel = GrpcChannel.ForAddress(host.Http.BaseAddress!, new GrpcChannelOptions { HttpHandler = handler });
        var kv = new KV.KVClient(channel);
        var put = new PutRequest { Key = Key, Value = Key };

        await WithoutPoolAsync(async () => await kv.PutAsync(put, cancellationToken: Cancel));
        await WithoutPoolAsync(async () => Assert.Equal(Key, (await kv.RangeAsync(new RangeRequest { Key = Key }, cancellationToken: Cancel)).Kvs[0].Value));
        await WithoutPoolAsync(async () => await kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestPut = put } } }, cancellationToken: Cancel));
        await WithoutPoolAsync(async () => await kv.DeleteRangeAsync(new DeleteRangeRequest { Key = Key }, cancellationToken: Cancel));
        await RenewWithoutPoolAsync(channel);
    }

    [Theory(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    [MemberData(nameof(LongRequests))]
    [Trait("Category", "CI")]
    public async Task Potentially_slow_calls_always_run_on_the_pool(string name)
    {
        (string method, IMessage request, string from) = Requests[name];
        await using ApiHost host = await StartAsync();
        using RawClient client = await RawClient.ConnectAsync(host);
        int stream = -1;
        await WithoutPoolAsync(async () =>
        {
            await client.CallAsync(stream += 2, "/etcdserverpb.KV/Put", new PutRequest { Key = Key }, isLast: true);
            await client.ReceiveEndAsync(stream);
        });

        // The first part has all three, or lacks the end of the body, or the body too.
        foreach ((int first, string? awaited) in ((int, string?)[])[(3, null), (2, "DeserializingMessage"), (1, "ReadingMessage")])
        {
            _witness.Seen.Clear();
            stream += 2;
            (string, string)[] encoding = name == Compressed ? [("grpc-encoding", "gzip")] : [];
            byte[][] parts =
            [
                RawClient.Frame(RawClient.Headers, RawClient.EndHeaders, stream, RawClient.Call("/etcdserverpb." + method, encoding)),
                [.. ApiHost.Frame(request.ToByteArray()).Chunk(16_000).SelectMany(piece => RawClient.Frame(RawClient.Data, 0, stream, piece))],
                RawClient.Frame(RawClient.Data, RawClient.EndStream, stream, []),
            ];
            await client.SendRawAsync([.. parts[..first].SelectMany(part => part)], isSlow: false);
            if (awaited is not null)
            {
                await UntilAsync(() => _witness.Seen.Any(seen => seen.Event == awaited), "the call to wait for the rest");
                await client.SendRawAsync([.. parts[first..].SelectMany(part => part)], isSlow: false);
            }

            await client.ReceiveEndAsync(stream);
            Assert.True(Assert.Single(_witness.Seen, seen => seen.Event == from).IsOnPool);
        }
    }

    [Fact(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    public async Task A_watch_is_read_and_ended_on_the_pool()
    {
        await using ApiHost host = await StartAsync();
        await WithoutPoolAsync(async () => await new KV.KVClient(host.Channel).RangeAsync(new RangeRequest { Key = Key }, cancellationToken: Cancel));
        _witness.Seen.Clear();

        using (AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Protocol.Etcdserverpb.Watch.WatchClient(host.Channel).Watch(cancellationToken: Cancel))
        {
            for (int i = 0; i < 3; i++)
            {
                await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } }, Cancel);
                Assert.True(await watch.ResponseStream.MoveNext(Cancel).WaitAsync(Patience, Cancel));
            }
        }

        await UntilAsync(() => _witness.Seen.Any(seen => seen.Event == "RpcConnectionError"), "the end of the call");
        Assert.All(_witness.Seen.Where(seen => seen.Event is RequestRead or "RpcConnectionError"), seen => Assert.True(seen.IsOnPool));
    }

    [Fact(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    [Trait("Category", "CI")]
    public async Task In_a_cluster_short_calls_need_no_pool_either_and_a_range_is_read_there()
    {
        // A busy machine must not end a call with an election.
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3, static o => o with { ElectionMilliseconds = 5000 });
        foreach (RunningMember member in (RunningMember[])[await cluster.WaitForLeaderAsync(), await cluster.WaitForFollowerAsync()])
        {
            var options = new ServerOptions { ListenClientUrls = [EtcdUrl.Parse("http://127.0.0.1:0")] };
            await using WebApplication server = ClientServer.Build(options, member.Member, _witness, AlwaysSmall());
            await server.StartAsync(Cancel);
            using var channel = GrpcChannel.ForAddress(AddressOf(server));
            var kv = new KV.KVClient(channel);

            await WithoutPoolAsync(async () => await kv.PutAsync(new PutRequest { Key = Key, Value = Key }, cancellationToken: Cancel));
            await WithoutPoolAsync(async () => Assert.Equal(Key, (await kv.RangeAsync(new RangeRequest { Key = Key }, cancellationToken: Cancel)).Kvs[0].Value));

            _witness.Seen.Clear();
            await kv.RangeAsync((RangeRequest)Requests["a range"].Request, cancellationToken: Cancel);
            Assert.True(Assert.Single(_witness.Seen, seen => seen.Event == ResponseWritten).IsOnPool);
            if (member.Member.Leader == member.Member.MemberId)
                await RenewWithoutPoolAsync(channel);
        }
    }

    [Theory(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_long_value_is_read_on_the_pool(bool withAuth)
    {
        await using ApiHost host = await StartAsync(static o => o with { BcryptCost = 4 });
        var kv = new KV.KVClient(host.Channel);
        var put = new PutRequest { Key = Key, Value = ByteString.CopyFrom(new byte[100_000]) };
        await kv.PutAsync(put, cancellationToken: Cancel);
        Grpc.Core.Metadata? user = withAuth ? await EnableAuthAsync(host) : null;

        await UntilAsync(async () =>
        {
            _witness.Seen.Clear();
            Assert.Equal(put.Value, (await kv.RangeAsync(new RangeRequest { Key = Key }, user, cancellationToken: Cancel)).Kvs[0].Value);
            return _witness.Seen.Any(seen => seen is { Event: RequestRead, IsOnPool: false });
        }, "a request that is read without the pool");

        Assert.True(Assert.Single(_witness.Seen, seen => seen.Event == ResponseWritten).IsOnPool);
    }

    [Fact(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    public async Task Renewal_permissions_are_checked_on_the_pool()
    {
        await using ApiHost host = await StartAsync(static o => o with { BcryptCost = 4 });
        Grpc.Core.Metadata root = await EnableAuthAsync(host);
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals =
            new Protocol.Etcdserverpb.Lease.LeaseClient(host.Channel).LeaseKeepAlive(root, cancellationToken: Cancel);

        await UntilAsync(async () =>
        {
            _witness.Seen.Clear();
            await renewals.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 }, Cancel);
            Assert.True(await renewals.ResponseStream.MoveNext(Cancel).WaitAsync(Patience, Cancel));
            return _witness.Seen.Any(seen => seen is { Event: RequestRead, IsOnPool: false });
        }, "a renewal that is read without the pool");

        Assert.True(Assert.Single(_witness.Seen, seen => seen.Event == ResponseWritten).IsOnPool);
    }

    [Fact(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    public async Task A_web_socket_on_the_connection_of_short_calls_is_served_on_the_pool()
    {
        await using ApiHost host = await StartAsync();
        using var channel = GrpcChannel.ForAddress(host.Http.BaseAddress!, new GrpcChannelOptions { HttpClient = host.Http });
        await WithoutPoolAsync(async () => await new KV.KVClient(channel).RangeAsync(new RangeRequest { Key = Key }, cancellationToken: Cancel));
        using var socket = new ClientWebSocket { Options = { HttpVersion = HttpVersion.Version20, HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact } };
        await socket.ConnectAsync(new UriBuilder(new Uri(host.Http.BaseAddress!, "/v3/lease/keepalive")) { Scheme = "ws" }.Uri, host.Http, Cancel);
        _witness.Seen.Clear();

        byte[] answer = new byte[1000];
        for (int id = 1; id <= 3; id++)
        {
            await socket.SendAsync(Encoding.UTF8.GetBytes($$"""{"ID":{{id}}}"""), WebSocketMessageType.Text, endOfMessage: true, Cancel);
            int length = (await socket.ReceiveAsync(answer, Cancel).WaitAsync(Patience, Cancel)).Count;
            Assert.Contains($"\"ID\":\"{id}\"", Encoding.UTF8.GetString(answer, 0, length), StringComparison.Ordinal);
        }

        Assert.Equal([true, true, true], _witness.Seen.Where(seen => seen.Event == RequestRead).Select(seen => seen.IsOnPool));
    }

    [Fact]
    public async Task With_the_flag_off_the_pool_serves_all_calls()
    {
        ServerOptions flags = ServerFlags.Parse(["--socket-thread-calls=false"], new Dictionary<string, string>()).Options;
        await using ApiHost host = await StartAsync(o => o with { SocketThreadCalls = flags.SocketThreadCalls });
        var kv = new KV.KVClient(host.Channel);

        for (int version = 1; version <= 50; version++)
        {
            await kv.PutAsync(new PutRequest { Key = Key }, cancellationToken: Cancel);
            Assert.Equal(version, (await kv.RangeAsync(new RangeRequest { Key = Key }, cancellationToken: Cancel)).Kvs[0].Version);
        }

        Assert.Equal([true], _witness.Seen.Where(s => s.Event is RequestRead or ResponseWritten or FrameSent).Select(s => s.IsOnPool).Distinct());
        Assert.DoesNotContain(_witness.Seen, seen => seen.Level >= LogLevel.Warning);
    }

    [Theory(Skip = OnlyPool, SkipUnless = nameof(HasSocketThread))]
    [InlineData(false, KestrelInternals.TestedMajorVersion)]
    [InlineData(true, KestrelInternals.TestedMajorVersion + 1)]
    public async Task With_an_unknown_server_or_runtime_the_pool_serves_all_calls_and_the_log_says_so(bool isKestrel, int runtime)
    {
        var calls = new SocketThreadCalls(AlwaysSmall(), static () => false, _witness, runtime: new Version(runtime, 0));
        WebApplicationBuilder builder = ClientServer.NewBuilder(NullLoggerFactory.Instance, [EtcdUrl.Parse("http://127.0.0.1:0")], new ServerOptions(), tls: null, calls.Prepare);
        builder.Services.Configure<EtcdListenerOptions>(listeners => listeners.PrepareConnections = calls.Prepare);
        await using WebApplication server = builder.Build();
        await using ServiceProvider unknown = new ServiceCollection().AddSingleton<IServer, UnknownServer>().BuildServiceProvider();
        var app = new ApplicationBuilder(isKestrel ? server.Services : unknown);
        calls.Prepare(app);
        // No switch is tried after one was missing, so this logs nothing more.
        calls.Prepare(app.New());
        app.Run(static http => http.Response.WriteAsync(Thread.CurrentThread.IsThreadPoolThread ? "pool" : "socket thread"));
        ((IApplicationBuilder)server).Run(app.Build());
        await server.StartAsync(Cancel);
        using var client = new HttpClient { DefaultRequestVersion = HttpVersion.Version20, DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact };

        for (int i = 0; i < 20; i++)
        {
            using var call = new StringContent("", new MediaTypeHeaderValue("application/grpc"));
            using HttpResponseMessage answer = await client.PostAsync(new Uri(AddressOf(server), "/etcdserverpb.KV/Range"), call, Cancel);
            Assert.Equal("pool", await answer.Content.ReadAsStringAsync(Cancel));
        }

        Assert.Equal(nameof(ListenerLogMessages.CallsStayOnPool), Assert.Single(_witness.Seen).Event);
    }

    [Fact]
    public async Task Each_call_gets_its_own_response_while_threads_alternate()
    {
        // Time passes as fast as it is read: light and busy phases follow each other every few calls.
        var clock = new FakeTimeProvider { AutoAdvanceAmount = TimeSpan.FromMilliseconds(2) };
        await using ApiHost host = await ApiHost.StartAsync(serverLog: _witness, load: new SocketThreadLoad(clock, () => 0));
        var kv = new KV.KVClient(host.Channel);

        await Task.WhenAll(Enumerable.Range(0, 8).Select(seed => Task.Run(() => CallAsync(seed), Cancel))).WaitAsync(Patience, Cancel);

        Assert.Equal(HasSocketThread ? 2 : 1, _witness.Seen.Where(seen => seen.Event == RequestRead).DistinctBy(seen => seen.IsOnPool).Count());
        Assert.DoesNotContain(_witness.Seen, seen => seen.Level >= LogLevel.Warning && (HasSocketThread || seen.Event != nameof(ListenerLogMessages.CallsStayOnPool)));
        Assert.DoesNotContain(_witness.Seen, seen => seen.Event is RequestRead or ResponseWritten && seen.HasContext);

        async Task CallAsync(int seed)
        {
            var random = new Random(seed);
            var key = ByteString.CopyFromUtf8($"key-{seed}");
            for (int round = 0; round < 100; round++)
            {
                byte[] value = new byte[random.Next(10) == 0 ? random.Next(300_000) : random.Next(100)];
                random.NextBytes(value);
                await kv.PutAsync(new PutRequest { Key = key, Value = ByteString.CopyFrom(value) }, cancellationToken: Cancel);
                // Its client gives up, wherever it is by then.
                using (kv.RangeAsync(new RangeRequest { Key = key }, cancellationToken: Cancel))
                    await Task.Yield();

                RangeResponse read = await kv.RangeAsync(new RangeRequest { Key = key }, cancellationToken: Cancel);
                Assert.Equal(value, read.Kvs[0].Value.Span);
            }
        }
    }

    public void Dispose() => _witness.Dispose();

    /// <summary>On a clock that stands still, the load is always small.</summary>
    private static SocketThreadLoad AlwaysSmall() => new(new FakeTimeProvider(), () => null);

    /// <returns>The headers of root's calls.</returns>
    private static async Task<Grpc.Core.Metadata> EnableAuthAsync(ApiHost host)
    {
        var auth = new Protocol.Etcdserverpb.Auth.AuthClient(host.Channel);
        await auth.UserAddAsync(new AuthUserAddRequest { Name = "root", Password = "pw" }, cancellationToken: Cancel);
        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" }, cancellationToken: Cancel);
        await auth.AuthEnableAsync(new AuthEnableRequest(), cancellationToken: Cancel);
        return new() { { "token", (await auth.AuthenticateAsync(new AuthenticateRequest { Name = "root", Password = "pw" }, cancellationToken: Cancel)).Token } };
    }

    private static Uri AddressOf(WebApplication server) => new(server.Services.GetRequiredService<EtcdListenerFactory>().Endpoints[0].ToString());

    private Task<ApiHost> StartAsync(Func<ServerOptions, ServerOptions>? configure = null) => ApiHost.StartAsync(configure, serverLog: _witness, load: AlwaysSmall());

    /// <summary>The first calls of a connection use the pool, and so does one that finds a thread of the pool still at work for it.</summary>
    private Task WithoutPoolAsync(Func<Task> call) => UntilAsync(async () =>
    {
        _witness.Seen.Clear();
        await call().WaitAsync(Patience, Cancel);
        return ((string[])[RequestRead, ResponseWritten, FrameSent]).All(step =>
            _witness.Seen.Any(seen => seen.Event == step) && !_witness.Seen.Any(seen => seen.Event == step && seen.IsOnPool));
    }, "a call without the pool");

    private async Task RenewWithoutPoolAsync(GrpcChannel channel)
    {
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals =
            new Protocol.Etcdserverpb.Lease.LeaseClient(channel).LeaseKeepAlive(cancellationToken: Cancel);
        await WithoutPoolAsync(async () =>
        {
            await renewals.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 }, Cancel);
            Assert.True(await renewals.ResponseStream.MoveNext(Cancel));
        });
    }

    private sealed class UnknownServer : IServer
    {
        public IFeatureCollection Features { get; } = new FeatureCollection();

        public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
            where TContext : notnull => throw new NotSupportedException();

        public Task StopAsync(CancellationToken cancellationToken) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }

    private sealed class Witness : ILoggerFactory, ILogger
    {
        public ConcurrentQueue<(string? Event, LogLevel Level, bool IsOnPool, bool HasContext)> Seen { get; } = new();

        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Seen.Enqueue((eventId.Name, logLevel, Thread.CurrentThread.IsThreadPoolThread, SynchronizationContext.Current is not null));

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public void Dispose()
        {
        }
    }
}
