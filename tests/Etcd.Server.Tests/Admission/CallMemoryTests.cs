using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.V3Electionpb;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Api;
using Etcd.TestKit.Network;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using LockClient = Etcd.Protocol.V3Lockpb.Lock.LockClient;

namespace Etcd.Server.Tests.Admission;

/// <summary>
/// Goal: calls are counted from their first byte to their last, what has no room is refused without effect, and a stalled client cannot keep
/// others out. Method: a whole member with the budget of 128 MiB.
/// </summary>
public sealed class CallMemoryTests : IAsyncLifetime
{
    private const int Keys = 25;
    private const string TooMany = "etcdserver: too many requests";
    private const string TooLarge = "etcdserver: request is too large";

    private static readonly ByteString Value = ByteString.CopyFrom(new byte[200_000]);
    private static readonly RangeRequest All = new() { Key = Key(0), RangeEnd = Key(Keys) };
    private static readonly PutRequest LargePut = new() { Key = Text("large"), Value = ByteString.CopyFrom(new byte[1_400_000]) };

    private ApiHost _host = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static CallOptions Call => new(cancellationToken: Cancel);

    private KV.KVClient Kv => new(_host.Channel);

    private AdmissionControl Admission => _host.Member.Admission;

    public async ValueTask InitializeAsync()
    {
        _host = await ApiHost.StartAsync(static options => options with { MemoryLimitBytes = 128 << 20 });
        for (int i = 0; i < Keys; i++)
            await Kv.PutAsync(new() { Key = Key(i), Value = Value }, Call);
    }

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Theory]
    [InlineData("sending")]
    [InlineData("sending JSON")]
    [InlineData("reading")]
    [InlineData("reading JSON")]
    [InlineData("reading a stream")]
    [InlineData("reading a snapshot")]
    [Trait("Category", "CI")]
    public async Task A_client_that_stops_is_evicted_for_one_that_needs_its_memory(string stops)
    {
        using (var stalled = new HttpClient(new SocketsHttpHandler { InitialHttp2StreamWindowSize = ushort.MaxValue }) { BaseAddress = _host.Http.BaseAddress })
        {
            List<Task<HttpResponseMessage>> calls = [];
            void Stall() => calls.Add(stalled.SendAsync(Stalling(stops), HttpCompletionOption.ResponseHeadersRead, Cancel).MayFailLate());
            await UntilAsync(() =>
            {
                Stall();
                return Admission.RefusalRecorder[Refusal.Memory] + Admission.RefusalRecorder[Refusal.Stalled] > 0;
            }, "the memory to be full");

            // More than any of the stalled calls holds.
            var read = new TxnRequest { Success = { new RequestOp { RequestRange = All } } };
            using var channel = GrpcChannel.ForAddress(_host.Http.BaseAddress!, new GrpcChannelOptions { MaxReceiveMessageSize = null });
            await UntilAsync(async () =>
            {
                bool isServed = await Record.ExceptionAsync(async () => await new KV.KVClient(channel).TxnAsync(read, Call)) is null;
                bool hasEvicted = Admission.RefusalRecorder[Refusal.Stalled] > 0;
                // A call holds more while it builds its response than after it stalls, so there may be room again.
                if (isServed && !hasEvicted)
                    Stall();
                return isServed && hasEvicted;
            }, "a large read after an eviction");
            await Kv.PutAsync(LargePut, Call);
            stalled.CancelPendingRequests();
            foreach (Task<HttpResponseMessage> call in calls)
                await Record.ExceptionAsync(async () => (await call).Dispose());
        }

        await UntilFreeAsync();
        await UntilAsync(() => _host.Member.Store.OpenReads == 0, "the files to be released");
    }

    [Theory]
    [InlineData("reading")]
    [InlineData("reading JSON")]
    [Trait("Category", "CI")]
    public async Task A_reader_that_keeps_the_minimum_rate_finishes_while_memory_is_short(string reads)
    {
        var clock = new FakeTimeProvider();
        await _host.DisposeAsync();
        _host = await ApiHost.StartAsync(static options => options with { MemoryLimitBytes = 128 << 20 }, clock);
        for (int i = 0; i < 5; i++)
            await Kv.PutAsync(new() { Key = Key(i), Value = Value }, Call);

        using HttpResponseMessage response = await _host.Http.SendAsync(Stalling(reads), HttpCompletionOption.ResponseHeadersRead, Cancel);
        Stream body = await response.Content.ReadAsStreamAsync(Cancel);
        byte[] step = new byte[3 * Reservation.ReadBytesPerSecondMin];

        // Lasting memory leaves so small a share that this one reader is the cause of the shortage.
        using Reservation streams = Admission.Open(new SlotPool("streams", 1, SlotKind.Lasting))!;
        streams.Set(MemoryUse.Kept, Admission.LimitBytes - 300_000);
        while (await body.ReadAtLeastAsync(step, step.Length, throwOnEndOfStream: false, Cancel) > 0)
        {
            clock.Advance(TimeSpan.FromSeconds(3));
            Admission.Tick(0);
        }

        Assert.Equal(0, Admission.RefusalRecorder[Refusal.Stalled]);
    }

    [Fact]
    public async Task A_request_that_is_evicted_before_it_is_complete_gets_etcds_error()
    {
        var clock = new FakeTimeProvider();
        await _host.DisposeAsync();
        _host = await ApiHost.StartAsync(static options => options with { MemoryLimitBytes = 128 << 20 }, clock);
        Task<HttpResponseMessage> stalled = _host.BeginAsync("/etcdserverpb.KV/Put", LargePut.ToByteArray(), missing: 1, Cancel);
        await UntilAsync(() => Admission.UsedBytes > LargePut.Value.Length, "the request");
        using (TakeAll())
        {
            await UntilAsync(() =>
            {
                clock.Advance(AdmissionControl.StallTimeout);
                return Admission.RefusalRecorder[Refusal.Stalled] > 0;
            }, "the eviction");
        }

        using HttpResponseMessage refused = await stalled;
        Assert.Equal(TooMany, Assert.Single(refused.Headers.GetValues("grpc-message")));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Without_memory_large_calls_are_refused_without_effect_and_small_ones_are_served()
    {
        var delete = new DeleteRangeRequest { Key = Key(0), RangeEnd = Key(10), PrevKv = true };
        using (TakeAll())
        {
            Assert.Equal(TooMany, await RefusalAsync(Kv.PutAsync(LargePut, Call)));
            Assert.Equal(TooMany, await RefusalAsync(Kv.DeleteRangeAsync(delete, Call)));
            Assert.Equal(TooMany, await RefusalAsync(Kv.TxnAsync(new() { Success = { new RequestOp { RequestDeleteRange = delete } } }, Call)));
            Assert.Equal(TooMany, await RefusalAsync(Kv.RangeAsync(All, Call)));
            using HttpResponseMessage json = await _host.Http.PostAsync("/v3/kv/put", new StringContent(LargePut.ToString()), Cancel);
            Assert.Equal(HttpStatusCode.TooManyRequests, json.StatusCode);
            Assert.Contains(TooMany, await json.Content.ReadAsStringAsync(Cancel), StringComparison.Ordinal);

            await Kv.PutAsync(new() { Key = Text("small"), PrevKv = true }, Call);
            Assert.Contains("etcd_server_refusals_total{reason=\"memory\"} 5\n", await _host.Http.GetStringAsync("/metrics", Cancel), StringComparison.Ordinal);
        }

        Assert.Equal(10, (await Kv.DeleteRangeAsync(delete, Call)).PrevKvs.Count);
        await UntilFreeAsync();
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_transaction_that_would_read_the_store_too_often_is_refused()
    {
        var compare = new Compare { Key = All.Key, RangeEnd = All.RangeEnd, Result = Compare.Types.CompareResult.Greater };
        var nested = new RequestOp { RequestTxn = new() { Compare = { Enumerable.Repeat(compare, 64) } } };

        Assert.Equal(TooLarge, await RefusalAsync(Kv.TxnAsync(new() { Success = { Enumerable.Repeat(nested, 64) } }, Call)));
        Assert.Equal(1, Admission.RefusalRecorder[Refusal.TxnSize]);
        await Kv.TxnAsync(new() { Success = { nested } }, Call);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Copying_more_than_the_quota_is_refused_without_an_alarm_and_tells_strangers_nothing()
    {
        await using ApiHost host = await ApiHost.StartAsync(static options => options with { QuotaBackendBytes = 8_000_000 });
        var kv = new KV.KVClient(host.Channel);
        for (int i = 0; i < Keys; i++)
            await kv.PutAsync(new() { Key = Key(i), Value = Value }, Call);

        var copy = new TxnRequest { Success = { Enumerable.Range(0, Keys).Select(static i => new RequestOp { RequestPut = new() { Key = Key(i), IgnoreValue = true } }) } };
        Assert.Equal("etcdserver: mvcc: database space exceeded", await RefusalAsync(kv.TxnAsync(copy, Call)));
        await kv.PutAsync(new() { Key = Text("small") }, Call);

        var auth = new Protocol.Etcdserverpb.Auth.AuthClient(host.Channel);
        await auth.UserAddAsync(new() { Name = "root", Password = "secret" }, Call);
        await auth.UserGrantRoleAsync(new() { User = "root", Role = "root" }, Call);
        await auth.AuthEnableAsync(new(), Call);
        LogIndex applied = host.Member.Applied;
        Assert.Equal("etcdserver: user name is empty", await RefusalAsync(kv.TxnAsync(copy, Call)));
        Assert.Equal("etcdserver: user name is empty", await RefusalAsync(kv.DeleteRangeAsync(new() { Key = All.Key, RangeEnd = All.RangeEnd, PrevKv = true }, Call)));
        Assert.Equal(applied, host.Member.Applied);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Connections_that_never_call_are_evicted()
    {
        List<TcpClient> idle = [];
        try
        {
            while (Admission.RefusalRecorder[Refusal.Connections] + Admission.RefusalRecorder[Refusal.Stalled] == 0)
            {
                idle.Add(new TcpClient());

                // The last ones are closed.
                await Record.ExceptionAsync(async () =>
                {
                    await idle[^1].ConnectAsync(_host.Http.BaseAddress!.Host, _host.Http.BaseAddress.Port, Cancel);
                    await idle[^1].Client.SendAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0004\0\0\0\0\0"u8.ToArray(), Cancel);
                    await idle[^1].Client.ReceiveAsync(new byte[1], Cancel);
                });
                Assert.InRange(idle.Count, 1, 2 * Admission.Budget.Connections);
            }

            using var http = new HttpClient { BaseAddress = _host.Http.BaseAddress };
            await UntilServedAsync(() => http.GetStringAsync("/livez", Cancel));
            await Kv.PutAsync(new() { Key = Text("small") }, Call);
        }
        finally
        {
            idle.ForEach(static client => client.Dispose());
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Streams_that_never_send_are_evicted()
    {
        using var channel = GrpcChannel.ForAddress(_host.Http.BaseAddress!);
        var leases = new Protocol.Etcdserverpb.Lease.LeaseClient(channel);
        Task<bool>[] silent = [.. Enumerable.Range(0, Admission.Budget.CallsPerMethod + 1).Select(_ => leases.LeaseKeepAlive(Call).ResponseStream.MoveNext(Cancel))];
        await Task.WhenAny(silent);

        await UntilServedAsync(async () =>
        {
            using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals = leases.LeaseKeepAlive(Call);
            await renewals.RequestStream.WriteAsync(new() { ID = 1 }, Cancel);
            Assert.True(await renewals.ResponseStream.MoveNext(Cancel));
        });
    }

    [Fact]
    public async Task A_message_beyond_the_limit_of_grpc_is_counted()
    {
        await RefusalAsync(Kv.PutAsync(new() { Key = Text("large"), Value = ByteString.CopyFrom(new byte[5_000_000]) }, Call));
        Assert.Equal(1, Admission.RefusalRecorder[Refusal.RequestSize]);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Cached_response_of_a_retried_write_waits_for_memory()
    {
        var once = new Protocol.Oncepb.KV.KVClient(_host.Channel);
        var delete = new Protocol.Oncepb.WriteRequest
        {
            Id = Text("0123456789abcdef"),
            Since = (await once.PositionAsync(new(), Call)).Position,
            DeleteRange = new() { Key = Key(0), PrevKv = true },
        };
        await once.DeleteRangeAsync(delete, Call);

        Task<Protocol.Oncepb.WriteResponse> repeated;
        using (TakeAll())
        {
            repeated = once.DeleteRangeAsync(delete, Call).ResponseAsync;
            for (int i = 0; i < 20; i++)
                await Kv.PutAsync(new() { Key = Text("small") }, Call);

            Assert.False(repeated.IsCompleted);
        }

        Assert.Equal(Value, Assert.Single((await repeated).DeleteRange.PrevKvs).Value);
    }

    [Fact]
    public async Task A_snapshot_can_be_saved_however_large_requests_may_be()
    {
        await using ApiHost host = await ApiHost.StartAsync(static options => options with { MemoryLimitBytes = 128 << 20, MaxRequestBytes = 64 << 20 });
        using AsyncServerStreamingCall<SnapshotResponse> snapshot = new Maintenance.MaintenanceClient(host.Channel).Snapshot(new(), Call);
        Assert.True(await snapshot.ResponseStream.MoveNext(Cancel));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Roles_stop_growing_at_their_share_and_keys_are_still_written()
    {
        var auth = new Protocol.Etcdserverpb.Auth.AuthClient(_host.Channel);
        Assert.Equal(TooLarge, await RefusalAsync(auth.RoleAddAsync(new() { Name = new string('r', 1_000_000) }, Call)));

        RpcException full = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            for (int i = 0; i < 100; i++)
                await auth.RoleAddAsync(new() { Name = $"{i}".PadRight(50_000) }, Call);
        });
        Assert.Equal("etcdserver: mvcc: database space exceeded", full.Status.Detail);
        await Kv.PutAsync(LargePut, Call);
        await auth.RoleDeleteAsync(new() { Role = (await auth.RoleListAsync(new(), Call)).Roles[0] }, Call);
        await auth.RoleAddAsync(new() { Name = "fits" }, Call);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Locks_and_elections_work_at_the_watcher_limit()
    {
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watches = new Protocol.Etcdserverpb.Watch.WatchClient(_host.Channel).Watch(Call);
        var creating = Task.Run(async () =>
        {
            for (int i = 0; i <= Admission.Budget.Watchers; i++)
                await watches.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Text("idle") } }, Cancel);
        }, Cancel);
        for (int i = 0; i <= Admission.Budget.Watchers; i++)
        {
            Assert.True(await watches.ResponseStream.MoveNext(Cancel));
            Assert.Equal(i < Admission.Budget.Watchers ? "" : TooMany, watches.ResponseStream.Current.CancelReason);
        }

        await creating;

        var elections = new Election.ElectionClient(_host.Channel);
        LeaderKey leader = (await elections.CampaignAsync(new() { Name = Text("e"), Value = Text("first") }, Call)).Leader;
        using AsyncServerStreamingCall<LeaderResponse> observer = elections.Observe(new() { Name = Text("e") }, Call);
        Assert.True(await observer.ResponseStream.MoveNext(Cancel));
        await elections.ProclaimAsync(new() { Leader = leader, Value = Text("second") }, Call);
        Assert.True(await observer.ResponseStream.MoveNext(Cancel));
        Assert.Equal(Text("second"), observer.ResponseStream.Current.Kv.Value);

        var locks = new LockClient(_host.Channel);
        ByteString held = (await locks.LockAsync(new() { Name = Text("l") }, Call)).Key;
        Task waiting = locks.LockAsync(new() { Name = Text("l") }, Call).ResponseAsync;
        await UntilAsync(() => _host.Member.Watches.Metrics.Watchers == Admission.Budget.Watchers + 2, "the waiter's watch");
        await locks.UnlockAsync(new() { Key = held }, Call);
        await waiting;
        Assert.Equal(1, Admission.RefusalRecorder[Refusal.Watchers]);
    }

    /// <summary>Counts bytes rather than time: what the connection has carried when the put's response arrives.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task A_put_does_not_wait_for_the_lists_on_its_connection()
    {
        await using ApiHost roomy = await ApiHost.StartAsync();
        for (int i = 0; i < Keys; i++)
            await new KV.KVClient(roomy.Channel).PutAsync(new() { Key = Key(i), Value = Value }, Call);

        const int Lists = 10, PutStream = (2 * Lists) + 1;
        using RawClient client = await RawClient.ConnectAsync(roomy, windowBytes: 64 << 20);
        for (int stream = 1; stream < PutStream; stream += 2)
            await client.CallAsync(stream, "/etcdserverpb.KV/Range", All, isLast: true);

        long received = 0;
        while (received < 1 << 20)
            received += (await client.ReceiveAsync()).Payload.Length;

        // The client reads nothing until the response is ready, so the speed of the machine adds no bytes.
        await client.CallAsync(PutStream, "/etcdserverpb.KV/Put", new PutRequest { Key = Text("small") }, isLast: true);
        await UntilAsync(() => MetricsTests.Page.Of(roomy.Member)["grpc_server_handled_total", "OK", "Put", "etcdserverpb.KV", "unary"] > Keys);
        (int ahead, _) = await client.ReceiveEndAsync(PutStream);
        Assert.InRange(ahead, 0, 20_000_000);

        // No list was refused.
        for (received += ahead; received < Lists * Keys * Value.Length;)
            received += (await client.ReceiveAsync()).Payload.Length;
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static ByteString Key(int number) => Text($"k{number:D2}");

    private static async Task<string> RefusalAsync<T>(AsyncUnaryCall<T> call) => (await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync)).Status.Detail;

    // After LongStallTimeout, a stalled holder is evicted in any case, which would prove nothing.
    private static async Task UntilServedAsync(Func<Task> call)
    {
        long began = TimeProvider.System.GetTimestamp();
        Exception? refusal = null;
        await UntilAsync(async () => (refusal = await Record.ExceptionAsync(call)) is null, "a call that is served", () => $"{refusal}");
        Assert.InRange(TimeProvider.System.GetElapsedTime(began), TimeSpan.Zero, AdmissionControl.LongStallTimeout * 2 / 3);
    }

    private static HttpRequestMessage Stalling(string stops)
    {
        var some = new RangeRequest { Key = Key(0), RangeEnd = Key(5) };
        (string Path, HttpContent Content) call = stops switch
        {
            "sending" => ("/etcdserverpb.KV/Put", new EndlessContent(ApiHost.Frame(LargePut.ToByteArray()).AsMemory(..^1))),
            "sending JSON" => ("/v3/kv/put", new EndlessContent(Encoding.UTF8.GetBytes(new PutRequest { Value = Value }.ToString()).AsMemory(..^1))),
            "reading" => ("/etcdserverpb.KV/Txn", Framed(new TxnRequest { Success = { new RequestOp { RequestRange = some } } })),
            "reading JSON" => ("/v3/kv/range", new StringContent(some.ToString())),
            "reading a stream" => ("/etcdserverpb.KV/RangeStream", Framed(All)),
            _ => ("/etcdserverpb.Maintenance/Snapshot", Framed(new SnapshotRequest())),
        };
        call.Content.Headers.ContentType = new(stops.EndsWith("JSON", StringComparison.Ordinal) ? "application/json" : "application/grpc");
        return new(HttpMethod.Post, call.Path) { Version = new(2, 0), VersionPolicy = HttpVersionPolicy.RequestVersionExact, Content = call.Content };

        static HttpContent Framed(IMessage request) => new ByteArrayContent(ApiHost.Frame(request.ToByteArray()));
    }

    private Reservation TakeAll()
    {
        Reservation others = Admission.Open(new SlotPool("others", 1))!;
        others.Set(MemoryUse.Work, Admission.LimitBytes);
        return others;
    }

    // A few connections stay.
    private Task UntilFreeAsync() => UntilAsync(() => Admission.UsedBytes < 100_000, "the memory to be free");
}
