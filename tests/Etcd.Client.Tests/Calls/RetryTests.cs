using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Calls;

/// <summary>
/// Goal: calls fail over and are tried again exactly where that is safe. Method: a proxy holds answers back until the test has seen
/// that the member carried the request out.
/// </summary>
public sealed class RetryTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(300);

    protected override string Url => member.Url;

    private static string Nobody => $"http://127.0.0.1:{FreePorts.Take()}";

    [Fact]
    public async Task Reads_and_writes_fail_over_within_the_call()
    {
        EtcdClient client = NewClient($"{Nobody},{Url},{Nobody}");

        for (int i = 0; i < 20; i++)
        {
            await client.Kv.PutAsync(Prefix + "k", $"{i}", cancellationToken: Token);
            Assert.Equal($"{i}", (await client.Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.Value.ToString());
        }

        // Each once: a write that was sent to nobody is not a second write.
        Assert.Equal(20, (await client.Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.Version);
    }

    [Fact]
    public async Task Writes_whose_responses_are_lost_get_their_first_results()
    {
        FaultProxy proxy = NewProxy();
        EtcdClient direct = NewClient();
        EtcdClient client = await ConnectForWritesAsync(proxy);
        long before = (await direct.Kv.PutAsync(Prefix + "old", "v", null, Token)).Header.Revision;
        proxy.Hold(ProxyDirection.ToClient);

        Task<EtcdDeleteResult> delete = client.Kv.DeleteAsync(EtcdRange.Single(Prefix + "old"), null, Token).AsTask();
        Task<EtcdTxnResult> txn = client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put(Prefix + "new", "v")), null, Token).AsTask();
        await UntilAsync(async () => (await direct.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), null, Token)).Header.Revision == before + 2);
        proxy.Reset();
        proxy.Release();

        Assert.Equal(1, (await delete).Deleted);
        Assert.InRange((await txn).Header.Revision, before + 1, before + 2);
        Assert.Equal(1, (await direct.Kv.GetAsync(Prefix + "new", null, Token))!.Version);
    }

    [Fact]
    public async Task A_plain_write_that_may_have_been_applied_is_not_repeated()
    {
        FaultProxy proxy = NewProxy();
        EtcdClient direct = NewClient();
        EtcdClient client = NewPlainClient(proxy.Url);
        await client.Kv.GetAsync("connect", cancellationToken: Token);
        proxy.Hold(ProxyDirection.ToClient);

        Task<EtcdPutResult> put = client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token).AsTask();
        await UntilAsync(async () => await direct.Kv.GetAsync(Prefix + "k", cancellationToken: Token) is not null);
        proxy.Reset();
        proxy.Release();

        EtcdUnavailableException lost = await Assert.ThrowsAsync<EtcdUnavailableException>(() => put);
        Assert.Equal((StatusCode.Unavailable, true, true), (lost.Code, lost.IsTransient, lost.OutcomeUnknown));
        Assert.Equal(proxy.Url, lost.Endpoint);
        Assert.Equal(1, (await direct.Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.Version);
    }

    /// <summary>The first attempt revokes the lease and its answer is lost; the second finds no leader.</summary>
    [Fact]
    public async Task A_revoke_that_may_have_been_applied_succeeds_where_the_lease_is_gone()
    {
        var answers = new Revokes(
            new Status(StatusCode.Unavailable, "etcdserver: request timed out"),
            new Status(StatusCode.Unavailable, "etcdserver: no leader"),
            new Status(StatusCode.NotFound, "etcdserver: requested lease not found"));
        ScriptedServer server = Keep(await ScriptedServer.StartAsync(answers, Token));

        await NewClient(server.Url).Leases.RevokeAsync(new EtcdLeaseId(1), cancellationToken: Token);

        Assert.Equal(3, answers.Count);
    }

    /// <summary>A learner refuses until somebody promotes it. etcd's client gets an answer at once, too.</summary>
    [Fact]
    public async Task A_call_to_a_lone_learner_is_retried_only_on_a_new_connection()
    {
        int asked = 0;
        RequestDelegate learner = http =>
        {
            asked++;
            http.Response.ContentType = "application/grpc";
            http.Response.Headers["grpc-status"] = $"{(int)StatusCode.FailedPrecondition}";
            http.Response.Headers["grpc-message"] = "etcdserver: rpc not supported for learner";
            return Task.CompletedTask;
        };
        // The address may be a load balancer's. While the clock stands still, the client connects again only once.
        EtcdClient client = NewClient(
            Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, learner, Token)).Url,
            static options => (options.TimeProvider, options.Retry.BaseDelay) = (new FakeTimeProvider(), TimeSpan.Zero));

        EtcdException read = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.GetAsync("k", cancellationToken: Token));
        EtcdException write = await Assert.ThrowsAnyAsync<EtcdException>(async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token));
        EtcdException watch = await Assert.ThrowsAnyAsync<EtcdException>(
            async () => await client.Watch.StartAsync(EtcdRange.All, cancellationToken: Token));

        Assert.All([read, write, watch], e => Assert.Equal((EtcdErrorId.NotSupportedForLearner, false), (e.ErrorId, e.OutcomeUnknown)));
        Assert.Equal(4, asked);
    }

    /// <summary>Two of three cannot answer yet. The learner is no reason to give up on the others.</summary>
    [Fact]
    public async Task Members_without_a_leader_are_asked_again_though_a_learner_refuses()
    {
        var learner = new Refusing("etcdserver: rpc not supported for learner");
        var waiting = new Refusing("etcdserver: no leader") { UpTo = 4 };
        string[] urls = [Keep(await ScriptedServer.StartAsync(learner, Token)).Url, Keep(await ScriptedServer.StartAsync(waiting, Token)).Url];
        foreach (string endpoints in new[] { $"{urls[0]},{urls[1]}", $"{urls[1]},{urls[0]}" })
        {
            waiting.Count = 0;
            await NewClient(endpoints).Kv.PutAsync("k", "v", cancellationToken: Token);
            Assert.Equal(5, waiting.Count);
        }
    }

    [Fact]
    public async Task A_read_is_repeated_after_a_lost_connection()
    {
        FaultProxy proxy = NewProxy();
        EtcdClient client = NewClient(proxy.Url);
        await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
        proxy.Hold(ProxyDirection.ToClient);

        Task<EtcdKeyValue?> get = client.Kv.GetAsync(Prefix + "k", cancellationToken: Token).AsTask();
        Task<EtcdTxnResult> txn = client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Get(Prefix + "k")), cancellationToken: Token).AsTask();
        proxy.Reset();
        proxy.Release();

        Assert.Equal("v", (await get)!.Value.ToString());
        Assert.True((await txn).Succeeded);
    }

    [Fact]
    public async Task A_read_does_not_wait_for_a_silent_endpoint_where_there_is_another()
    {
        FaultProxy silent = NewProxy();
        EtcdClient client = NewClient($"{silent.Url},{Url}", options => options.Retry.AttemptTimeout = TimeSpan.FromMilliseconds(100));
        await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
        silent.Hold(ProxyDirection.Both);

        for (int i = 0; i < 4; i++)
            Assert.NotNull(await client.Kv.GetAsync(Prefix + "k", cancellationToken: Token));
    }

    [Fact]
    public async Task A_call_ends_with_its_timeout()
    {
        FaultProxy proxy = NewProxy();
        EtcdClient client = await ConnectForWritesAsync(proxy);
        proxy.Hold(ProxyDirection.Both);

        EtcdTimeoutException write = await Assert.ThrowsAsync<EtcdTimeoutException>(
            async () => await client.Kv.PutAsync(Prefix + "k", "v", new EtcdPutOptions { Timeout = Short }, Token));
        EtcdTimeoutException read = await Assert.ThrowsAsync<EtcdTimeoutException>(
            async () => await client.Kv.GetAsync(Prefix + "k", new EtcdGetOptions { Timeout = Short }, Token));

        Assert.Equal((StatusCode.DeadlineExceeded, true), (write.Code, write.OutcomeUnknown));
        Assert.False(read.OutcomeUnknown);
    }

    [Fact]
    public async Task A_call_reports_unreachable_endpoints_after_its_last_attempt()
    {
        EtcdClient client = NewClient($"{Nobody},{Nobody}", options => options.Retry.MaxRetries = 5);

        EtcdUnavailableException write = await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await client.Kv.PutAsync("k", "v", cancellationToken: Token));

        Assert.True(write.IsTransient);
        Assert.False(write.OutcomeUnknown);
    }

    [Fact]
    public async Task Without_retries_there_is_one_attempt()
    {
        EtcdClient client = NewClient($"{Nobody},{Url}", options => options.Retry.MaxRetries = 0);
        int failures = 0;
        for (int i = 0; i < 2; i++)
        {
            try
            {
                await client.Kv.GetAsync("k", cancellationToken: Token);
            }
            catch (EtcdUnavailableException)
            {
                failures++;
            }
        }

        Assert.Equal(1, failures);
    }

    [Fact]
    public async Task A_cancelled_call_is_cancelled_and_not_failed()
    {
        FaultProxy proxy = NewProxy();
        EtcdClient client = NewClient(proxy.Url);
        await client.Kv.GetAsync("connect", cancellationToken: Token);
        proxy.Hold(ProxyDirection.Both);
        using var cancelled = new CancellationTokenSource();

        Task<EtcdPutResult> put = client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: cancelled.Token).AsTask();
        await cancelled.CancelAsync();
        OperationCanceledException failure = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => put);

        Assert.Equal(cancelled.Token, failure.CancellationToken);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await client.Kv.GetAsync("k", cancellationToken: cancelled.Token));
    }

    [Fact]
    public async Task Calls_and_watches_outlive_a_restart_of_the_member()
    {
        InProcessMember mortal = Keep(await InProcessMember.StartAsync());
        EtcdClient client = NewClient(mortal.Url);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.All, cancellationToken: Token);
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token);
        await client.Kv.PutAsync("a", "1", cancellationToken: Token);

        await mortal.StopAsync();
        Task<EtcdKeyValue?> get = client.Kv.GetAsync("a", cancellationToken: Token).AsTask();
        await mortal.StartAgainAsync();
        Assert.Equal("1", (await get)!.Value.ToString());
        await client.Kv.PutAsync("b", "2", cancellationToken: Token);

        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
        Assert.Equal("a", (await NextAsync(batches)).Events.Single().Key.ToString());
        Assert.Equal("b", (await NextAsync(batches)).Events.Single().Key.ToString());
        Assert.False(session.IsLost);
    }

    [Fact]
    public async Task Calls_go_to_the_endpoints_in_turn_and_pass_over_one_that_fails()
    {
        FaultProxy[] proxies = [NewProxy(), NewProxy(), NewProxy()];
        EtcdClient client = NewClient(string.Join(',', proxies.Select(proxy => proxy.Url)), options => options.TimeProvider = new FakeTimeProvider());

        await ReadAsync(proxies.Length);
        Assert.Equal([1, 1, 1], proxies.Select(proxy => proxy.Accepted));

        await proxies[0].RefuseAsync();
        proxies[0].Reset();
        await ReadAsync(2 * proxies.Length);
        proxies[0].Accept();

        // By the clock of the client no time has passed since it failed.
        await ReadAsync(2 * proxies.Length);
        Assert.Equal([1, 1, 1], proxies.Select(proxy => proxy.Accepted));

        async Task ReadAsync(int times)
        {
            for (int i = 0; i < times; i++)
                await client.Kv.GetAsync("k", cancellationToken: Token);
        }
    }

    [Fact]
    public async Task Endpoints_are_synced_from_the_member_list()
    {
        InProcessMember advertising = Keep(await InProcessMember.StartAsync());
        FaultProxy proxy = Keep(FaultProxy.Start(advertising.Url));
        EtcdClient client = NewClient(proxy.Url);

        await client.Cluster.SyncEndpointsAsync(Token);
        await proxy.RefuseAsync();
        proxy.Reset();

        await client.Kv.PutAsync("k", "v", cancellationToken: Token);
    }

    /// <summary>Method: the only endpoint that was configured goes away, after the members were asked for theirs once.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task Endpoints_are_synced_periodically_if_configured()
    {
        InProcessMember advertising = Keep(await InProcessMember.StartAsync());
        FaultProxy proxy = Keep(FaultProxy.Start(advertising.Url));
        await proxy.RefuseAsync();
        var log = new FakeLogCollector();
        int Said(string what) => log.GetSnapshot().Count(record => record.Id.Name == what);
        var options = EtcdClientOptions.Parse(proxy.Url);
        options.Timeout = Patience;
        options.EndpointSyncInterval = TimeSpan.FromSeconds(1);
        options.Retry.MaxRetries = 2;
        EtcdClient client = Keep(new EtcdClient(options, log.Factory));

        // What cannot be read leaves the endpoints as they are, and is tried again.
        await UntilAsync(() => Said("EndpointSyncFailed") > 0);
        proxy.Accept();
        await UntilAsync(() => Said("EndpointsChanged") > 0);
        await proxy.RefuseAsync();
        proxy.Reset();

        await client.Kv.PutAsync("k", "v", cancellationToken: Token);
        await UntilAsync(() => proxy.Open == 0);
        Assert.Equal(1, Said("EndpointsChanged"));
    }

    /// <summary>A connection takes a few calls at a time, so calls of their own would need many connections.</summary>
    [Fact]
    public async Task All_watches_share_one_call_and_all_sessions_another()
    {
        InProcessMember few = Keep(await InProcessMember.StartAsync(configure: options => options with { MaxConcurrentStreams = 4 }));
        FaultProxy proxy = Keep(FaultProxy.Start(few.Url));
        EtcdClient client = NewClient(proxy.Url);

        for (int i = 0; i < 50; i++)
        {
            Keep(await client.Watch.StartAsync(EtcdRange.Single($"{i}"), cancellationToken: Token));
            Keep(await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(60), Token));
        }

        Assert.InRange(proxy.Accepted, 1, 2);
    }

    [Fact]
    public async Task A_unix_socket_is_an_endpoint()
    {
        using var folder = new TempFolder();
        string url = "unix://" + folder.File("etcd.sock");
        InProcessMember local = Keep(await InProcessMember.StartAsync(url));
        EtcdClient client = NewClient(local.Url);

        await client.Kv.PutAsync("k", "v", cancellationToken: Token);

        Assert.Equal("v", (await client.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());
    }

    // The clock stands still, so the position stays recent and the next write is sent at once.
    private async Task<EtcdClient> ConnectForWritesAsync(FaultProxy proxy)
    {
        EtcdClient client = NewClient(proxy.Url, options => (options.TimeProvider, options.Retry.BaseDelay) = (new FakeTimeProvider(), default));
        await client.Kv.PutAsync("connect", "v", cancellationToken: Token);
        return client;
    }

    /// <summary>Refuses reads and writes.</summary>
    private sealed class Refusing(string why) : KV.KVBase
    {
        /// <summary>How many to refuse.</summary>
        public int UpTo { get; init; } = int.MaxValue;

        /// <summary>How many came.</summary>
        public int Count { get; set; }

        public override Task<RangeResponse> Range(RangeRequest request, ServerCallContext context) => Task.FromResult(Answer(new RangeResponse { Header = new() }));

        public override Task<PutResponse> Put(PutRequest request, ServerCallContext context) => Task.FromResult(Answer(new PutResponse { Header = new() }));

        private T Answer<T>(T answer) => ++Count <= UpTo ? throw new RpcException(new Status(StatusCode.Unavailable, why)) : answer;
    }

    private sealed class Revokes(params Status[] answers) : Lease.LeaseBase
    {
        public int Count { get; private set; }

        public override Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context) =>
            throw new RpcException(answers[Count++]);
    }
}
