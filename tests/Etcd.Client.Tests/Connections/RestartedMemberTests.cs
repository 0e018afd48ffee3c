using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests.Connections;

/// <summary>One of two endpoints refuses connections. Then it accepts them but holds all requests, as a member does while it replays its log.</summary>
public sealed class RestartedMemberTests : ClientSuite, IAsyncLifetime
{
    private readonly int _port = FreePorts.TakeRow(1);
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ScriptedServer _other = null!;
    private volatile bool _hasLeader = true;
    private int _probes;
    private int _reads;

    protected override string Url => $"Endpoints={_other.Url},http://127.0.0.1:{_port};LoadBalancing=RoundRobin";

    public async ValueTask InitializeAsync() => _other = Keep(await ScriptedServer.StartAsync(
        HttpProtocols.Http2, http => _hasLeader ? RespondAsync(http) : FailAsync(http, "14", "etcdserver: no leader"), Token));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restarted_member_gets_no_call_until_it_responds_to_a_probe(bool hasHealthService)
    {
        EtcdClient client = await RestartAsync(hasHealthService);

        await ReadUntilAsync(client, () => Volatile.Read(ref _probes) > 0);
        for (int i = 0; i < 10; i++)
            await client.Kv.GetAsync("k", cancellationToken: Token);
        Assert.Equal(0, _reads);

        _started.SetResult();
        await ReadUntilAsync(client, () => Volatile.Read(ref _reads) > 2);
    }

    [Fact]
    public async Task A_restarted_member_gets_calls_without_a_probe_if_no_other_endpoint_works()
    {
        EtcdClient client = await RestartAsync(hasHealthService: true, holdsReads: false);
        _hasLeader = false;

        await client.Kv.GetAsync("k", cancellationToken: Token);

        Assert.NotEqual(0, _reads);
    }

    private static Task RespondAsync(HttpContext http) => ScriptedServer.RespondAsync(http, new RangeResponse { Header = new() });

    private static Task FailAsync(HttpContext http, string status, string message)
    {
        (http.Response.ContentType, http.Response.Headers.GrpcStatus, http.Response.Headers.GrpcMessage) = ("application/grpc", status, message);
        return Task.CompletedTask;
    }

    private static Task ReadUntilAsync(EtcdClient client, Func<bool> condition) => UntilAsync(async () =>
    {
        await client.Kv.GetAsync("k", cancellationToken: Token);
        return condition();
    });

    private async Task<EtcdClient> RestartAsync(bool hasHealthService, bool holdsReads = true)
    {
        // On a busy machine, the healthy endpoint must not look hung or slow.
        EtcdClient client = NewClient(configure: static options => (options.HangTimeout, options.Retry.AttemptTimeout) = (Patience, Patience));
        // Round-robin: one of two calls is refused, and repeated at the other endpoint.
        await client.Kv.GetAsync("k", cancellationToken: Token);
        await client.Kv.GetAsync("k", cancellationToken: Token);
        Keep(await ScriptedServer.StartAsync(HttpProtocols.Http2, ServeAsync, Token, _port));
        return client;

        async Task ServeAsync(HttpContext http)
        {
            bool isProbe = http.Request.Path.StartsWithSegments("/grpc.health.v1.Health");
            Interlocked.Increment(ref isProbe ? ref _probes : ref _reads);
            if (isProbe || holdsReads)
                await _started.Task.WaitAsync(http.RequestAborted);
            await (isProbe && !hasHealthService ? FailAsync(http, "12", "unknown service") : RespondAsync(http));
        }
    }
}
