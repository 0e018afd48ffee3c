using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Usagepb;
using Etcd.Server.Admission;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Api;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

using AuthClient = Etcd.Protocol.Etcdserverpb.Auth.AuthClient;
using LeaseClient = Etcd.Protocol.Etcdserverpb.Lease.LeaseClient;
using LockClient = Etcd.Protocol.V3Lockpb.Lock.LockClient;
using WatchClient = Etcd.Protocol.Etcdserverpb.Watch.WatchClient;

namespace Etcd.Server.Tests.Admission;

/// <summary>Goal: real calls count for their callers, and refusals say why and change nothing. Method: a whole member with two users.</summary>
public sealed class FairShareCallTests : IAsyncLifetime
{
    private ApiHost _host = null!;
    private CallOptions _root;
    private CallOptions _noisy;
    private CallOptions _quiet;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private KV.KVClient Kv => new(_host.Channel);

    private LeaseClient Leases => new(_host.Channel);

    public ValueTask InitializeAsync() => default;

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Calls_bytes_watches_and_leases_are_counted_by_user_or_address()
    {
        await StartAsync("--hide-callers=false");
        await Kv.PutAsync(Put("k", 999), _noisy);
        await Kv.TxnAsync(new() { Success = { new RequestOp { RequestPut = Put("k", 99) } } }, _noisy);
        long lease = (await Leases.LeaseGrantAsync(new() { TTL = 3600 }, _noisy)).ID;
        using (AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new WatchClient(_host.Channel).Watch(_noisy))
        {
            await CreateAsync(watch);
            CallerStatus noisy = (await CallersAsync()).Single(static c => c is { Name: "noisy", IsUser: true });
            Assert.Equal((4, 1256 + 356 + 64, 1, 1), (noisy.Calls.Total, noisy.WrittenBytes.Total, noisy.Watches, noisy.Leases));
        }

        await Leases.LeaseRevokeAsync(new() { ID = lease }, _root);
        await UntilAsync(async () => (await CallersAsync()).Any(static c => c is { Name: "noisy", Watches: 0, Leases: 0 }), "the counts to drop");
        string page = await _host.Http.GetStringAsync(new Uri("/metrics", UriKind.Relative), Cancel);
        Assert.Contains("etcd_server_caller_written_bytes_total{caller=\"noisy\",kind=\"user\"} 1676\n", page, StringComparison.Ordinal);
        Assert.Contains("etcd_server_caller_calls_total{caller=\"127.0.0.1\",kind=\"address\"}", page, StringComparison.Ordinal);

        for (int i = 0; i < 100; i++)
            _host.Member.Admission.CallerOf($"{i}", isUser: true).CountWritten(1);

        page = await _host.Http.GetStringAsync(new Uri("/metrics", UriKind.Relative), Cancel);
        Assert.Equal(10, page.Split('\n').Count(static line => line.StartsWith("etcd_server_caller_written_bytes_total{", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task With_authentication_callers_keep_their_series_and_only_root_sees_their_names()
    {
        await StartAsync();
        await Kv.PutAsync(Put("k", 999), _noisy);
        _host.Member.Api.Metrics.Peers.CountReceiveFailure("127.0.0.1");

        string page = await _host.Http.GetStringAsync(new Uri("/metrics", UriKind.Relative), Cancel);
        Assert.DoesNotMatch(@"noisy|quiet|""root""|127\.0\.0\.1", page);
        Assert.Contains($"written_bytes_total{{caller=\"{CallerAlias.Of("noisy")}\",kind=\"user\"}} 1256\n", page, StringComparison.Ordinal);
        Assert.Contains("etcd_network_peer_received_failures_total{From=\"hidden-", page, StringComparison.Ordinal);
        Assert.Contains(await CallersAsync(), static c => c.Name == "noisy");
    }

    [Fact]
    public async Task A_user_at_its_limits_is_told_which_and_for_how_long()
    {
        await StartAsync("--user-limits=noisy:write-bytes=10KB/720h,noisy:leases=1,noisy:watches=1,quiet:requests=1/720h");
        long lease = (await Leases.LeaseGrantAsync(new() { TTL = 3600 }, _noisy)).ID;
        Assert.Equal(("user_leases", true), await RefusalAsync(EtcdErrors.TooManyRequests, Leases.LeaseGrantAsync(new() { TTL = 3600 }, _noisy)));
        await Leases.LeaseRevokeAsync(new() { ID = lease }, _noisy);
        await Leases.LeaseGrantAsync(new() { TTL = 3600 }, _noisy);

        await Kv.PutAsync(Put("k", 8000), _noisy);
        ulong applied = _host.Member.Committed.Value;
        Assert.Equal(("user_write_bytes", true), await RefusalAsync(EtcdErrors.TooManyRequests, Kv.PutAsync(Put("k", 8000), _noisy)));
        PutRequest copy = new() { Key = Text("k"), IgnoreValue = true };
        Assert.Equal(("user_write_bytes", true), await RefusalAsync(EtcdErrors.TooManyRequests, Kv.PutAsync(copy, _noisy.WithDeadline(DateTime.UtcNow.AddHours(1)))));
        Assert.Equal(applied, _host.Member.Committed.Value);

        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new WatchClient(_host.Channel).Watch(_noisy);
        Assert.Equal(("", "etcdserver: too many requests; etcd-limit: user_watches"), (await CreateAsync(watch), await CreateAsync(watch)));

        await Kv.RangeAsync(new() { Key = Text("k") }, _quiet);
        using var json = new HttpRequestMessage(HttpMethod.Post, "/v3/kv/range") { Content = new StringContent("""{"key":"aw=="}""") };
        json.Headers.Add("Grpc-Metadata-Token", _quiet.Headers![0].Value);
        using HttpResponseMessage refused = await _host.Http.SendAsync(json, Cancel);
        Assert.Equal(["user_requests"], refused.Headers.GetValues(LimitTrailer.Key));
        await Kv.DeleteRangeAsync(new() { Key = Text("k") }, _quiet);
    }

    [Fact]
    public async Task Key_and_lease_calls_need_a_fair_share_slot_and_admin_calls_do_not()
    {
        await StartAsync("--user-limits=noisy:requests=1/720h");
        await Kv.PutAsync(Put("k", 1), _noisy);
        string[] limited =
        [
            "kv/range", "kv/put", "kv/txn", "lease/grant", "lease/timetolive", "lease/leases", "lock/lock", "election/campaign", "election/proclaim",
            "election/leader",
        ];
        string[] free =
        [
            "kv/deleterange", "kv/compaction", "lease/revoke", "lease/keepalive", "lock/unlock", "election/resign", "maintenance/status",
            "cluster/member/list", "auth/user/list",
        ];
        foreach (string path in limited.Concat(free))
        {
            using var json = new HttpRequestMessage(HttpMethod.Post, "/v3/" + path) { Content = new StringContent("{}") };
            json.Headers.Add("Grpc-Metadata-Token", _noisy.Headers![0].Value);
            using HttpResponseMessage response = await _host.Http.SendAsync(json, Cancel);
            Assert.Equal((path, limited.Contains(path)), (path, response.Headers.Contains(LimitTrailer.Key)));
        }
    }

    [Fact]
    public async Task Concurrent_watch_creations_are_queued_and_all_succeed()
    {
        const int Watches = 500;
        await StartAsync("--user-limits=noisy:requests=1/720h");
        using RawClient client = await RawClient.ConnectAsync(_host);
        byte[] create = ApiHost.Frame(new WatchRequest { CreateRequest = new() { Key = Text("k") } }.ToByteArray());
        await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.Call("/etcdserverpb.Watch/Watch", ("token", _noisy.Headers![0].Value)));
        await client.SendAsync(RawClient.Data, 0, 1, [.. Enumerable.Repeat(create, Watches).SelectMany(static bytes => bytes)]);

        Caller noisy = _host.Member.Admission.CallerOf("noisy", isUser: true);
        await UntilAsync(() => noisy is { Watchers: Watches, Queue: { ActiveAt: not null, RunningCost: 0 } }, "the watches and their turns");
    }

    [Fact]
    public async Task A_write_that_is_refused_for_another_reason_costs_no_allowance()
    {
        await StartAsync("--user-limits=noisy:write-bytes=10KB/720h", "--max-request-bytes=6000");
        for (int i = 0; i < 3; i++)
            Assert.Equal("request_size", (await RefusalAsync(EtcdErrors.RequestTooLarge, Kv.PutAsync(Put("k", 8000), _noisy))).Limit);

        await Kv.PutAsync(Put("k", 5000), _noisy);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_heavy_callers_put_waits_and_is_refused_while_that_helps_a_light_caller()
    {
        var clock = new FakeTimeProvider();
        await StartAsync(clock);
        AdmissionControl admission = _host.Member.Admission;
        CallerQueue noisy = admission.CallerOf("noisy", isUser: true).Queue;
        var slotPool = new SlotPool("fake", 10_000);
        Reservation[] flood = [];
        for (int i = 0; i < 120; i++)
        {
            Array.ForEach(flood, static call => call.Dispose());
            flood = [.. Enumerable.Range(0, 500).Select(_ => Begin("noisy"))];
            LightCall(noisy.RunningCost > FairShareLimiter.ShareMin ? 1000 : admission.IsSaturated ? 100 : 50);
        }

        Assert.True(admission.IsSaturated);
        long waits = noisy.Waits;
        AsyncUnaryCall<PutResponse> put = Kv.PutAsync(Put("k", 1), _noisy);
        await UntilAsync(() => noisy.Waits > waits, "the put's wait");
        for (int i = 0; i < 31; i++)
            LightCall(100);

        Assert.Equal(("fair_share", true), await RefusalAsync(EtcdErrors.TooManyRequests, put));
        await Kv.PutAsync(Put("light", 1), _quiet);

        Array.ForEach(flood, static call => call.Dispose());
        await Kv.PutAsync(Put("k", 1), _noisy);

        Reservation Begin(string user)
        {
            Reservation call = admission.Open(slotPool, new FakeCall(admission.CallerOf(user, isUser: true)))!;
            _ = admission.AcquireFairShareSlot(call, WorkKind.Write, 0, CancellationToken.None)?.ContinueWith(static turn => turn.Exception, TaskScheduler.Default);
            return call;
        }

        void LightCall(int milliseconds)
        {
            using (Begin("quiet"))
                clock.Advance(TimeSpan.FromMilliseconds(milliseconds));

            admission.Tick(0);
        }
    }

    [Fact]
    public async Task Locks_survive_a_full_store_and_a_compaction_ends_it()
    {
        await StartAsync("--quota-backend-bytes=4000000", "--quota-reserve-percent=10");
        long lease = (await Leases.LeaseGrantAsync(new() { TTL = 3600 }, _noisy)).ID;
        foreach (PutRequest put in new[] { Put("k", 100_000), Put("k", 3000), new(Put("leased", 3000)) { Lease = lease } })
        {
            Exception? full = null;
            for (int i = 0; i < 1000 && full is null; i++)
                full = await Record.ExceptionAsync(async () => await Kv.PutAsync(put, _noisy));

            RpcException refused = Assert.IsType<RpcException>(full);
            Assert.Equal(
                (EtcdErrors.NoSpace.Text, "reserve", null),
                (refused.Status.Detail, refused.Trailers.GetValue(LimitTrailer.Key), refused.Trailers.GetValue(LimitTrailer.RetryAfterKey)));
        }

        var locks = new LockClient(_host.Channel);
        await locks.UnlockAsync(new() { Key = (await locks.LockAsync(new() { Name = Text("lock") }, _quiet)).Key }, _quiet);
        Assert.Empty(_host.Api.Alarms.Raised);

        await Kv.CompactAsync(new() { Revision = _host.Member.Revision, Physical = true }, _root);
        await UntilAsync(async () => await Record.ExceptionAsync(async () => await Kv.PutAsync(Put("k", 100_000), _noisy)) is null, "room");
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task One_user_cannot_take_all_connections_even_from_the_same_address()
    {
        await StartAsync("--memory-limit-bytes=134217728");
        List<GrpcChannel> channels = [];
        try
        {
            // The shared channel is root's.
            int limit = _host.Member.Admission.Budget.Connections;
            for (int i = 1; i < limit; i++)
            {
                if (await Record.ExceptionAsync(() => ReadAsync(_noisy)) is { } failure)
                    Assert.Fail($"Connection {i + 1} of {limit} failed. Callers: {string.Join(", ", await CallersAsync())}\n{failure}");
            }

            await Assert.ThrowsAsync<RpcException>(() => ReadAsync(_noisy));
            await ReadAsync(_quiet);
            Assert.Equal(limit - 1, (await CallersAsync()).Single(static c => c.Name == "noisy").Connections);
        }
        finally
        {
            channels.ForEach(static channel => channel.Dispose());
        }

        async Task ReadAsync(CallOptions user)
        {
            // With its own HttpClient, a channel opens no sockets in the background.
            channels.Add(GrpcChannel.ForAddress(_host.Http.BaseAddress!, new() { HttpClient = new(), DisposeHttpClient = true }));
            await new KV.KVClient(channels[^1]).RangeAsync(new() { Key = Text("k") }, user);
        }
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static PutRequest Put(string key, int bytes) => new() { Key = Text(key), Value = ByteString.CopyFrom(new byte[bytes]) };

    private static async Task<string> CreateAsync(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch)
    {
        await watch.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = Text("watched") } }, Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));
        return watch.ResponseStream.Current.CancelReason;
    }

    private static async Task<(string? Limit, bool HasDelay)> RefusalAsync<T>(EtcdError error, AsyncUnaryCall<T> call)
    {
        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync);
        Assert.Equal((error.WireCode, error.Text), (refused.StatusCode, refused.Status.Detail));
        return (refused.Trailers.GetValue(LimitTrailer.Key), int.TryParse(refused.Trailers.GetValue(LimitTrailer.RetryAfterKey), out int delay) && delay > 0);
    }

    private async Task<IEnumerable<CallerStatus>> CallersAsync() => (await new Usage.UsageClient(_host.Channel).CallersAsync(new(), _root)).Callers;

    private Task StartAsync(params string[] flags) => StartAsync(TimeProvider.System, flags);

    private async Task StartAsync(TimeProvider clock, params string[] flags)
    {
        ServerOptions given = ServerFlags.Parse(["--bcrypt-cost=4", "--auth-token-ttl=3600", .. flags], new Dictionary<string, string>()).Options;
        // Connections are counted, so it takes a port that no client of an earlier test still dials.
        var url = EtcdUrl.Parse($"http://127.0.0.1:{FreePorts.Take()}");
        _host = await ApiHost.StartAsync(options => given with { DataDir = options.DataDir, ListenClientUrls = [url], UnsafeNoFsync = true }, clock);
        var auth = new AuthClient(_host.Channel);
        var anonymous = new CallOptions(cancellationToken: Cancel);
        string[] users = ["root", "noisy", "quiet"];
        await auth.RoleAddAsync(new() { Name = "root" }, anonymous);
        foreach (string user in users)
        {
            await auth.UserAddAsync(new() { Name = user, Password = user }, anonymous);
            await auth.UserGrantRoleAsync(new() { User = user, Role = "root" }, anonymous);
        }

        await auth.AuthEnableAsync(new(), anonymous);
        (_root, _noisy, _quiet) = (await SignInAsync("root"), await SignInAsync("noisy"), await SignInAsync("quiet"));
        await CallersAsync();

        async Task<CallOptions> SignInAsync(string user) =>
            anonymous.WithHeaders(new() { { "token", (await auth.AuthenticateAsync(new() { Name = user, Password = user }, anonymous)).Token } });
    }
}
