using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Client.Tests.Calls;

/// <summary>Goal: a member learns of each call who asks, for how long, and when nobody waits for the answer any more. Method: a member that writes it down.</summary>
public sealed class CallMetadataTests : ClientSuite, IAsyncLifetime
{
    private readonly Listener _listener = new();
    private ScriptedServer? _server;

    protected override string Url => _server!.Url;

    public async ValueTask InitializeAsync() => _server = Keep(await ScriptedServer.StartAsync(_listener, Token));

    [Fact]
    public async Task A_call_carries_its_token_leader_requirement_and_trace_context()
    {
        using Activity user = new Activity("user").Start();
        EtcdClient client = NewClient(configure: options => options.Token = "secret");

        await client.Kv.PutAsync("k", "v", new EtcdPutOptions { RequireLeader = true }, Token);

        Grpc.Core.Metadata headers = Assert.Single(_listener.Calls).Headers;
        Assert.Equal("secret", headers.GetValue("token"));
        Assert.Equal("true", headers.GetValue("hasleader"));
        Assert.Equal("3.7", headers.GetValue("client-api-version"));
        Assert.Contains(user.TraceId.ToHexString(), headers.GetValue("traceparent"), StringComparison.Ordinal);
    }

    /// <summary>A year is more than a timer takes. gRPC tells members at most eight digits of seconds, three years.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(365)]
    [InlineData(400 * 365)]
    [InlineData(null)]
    public async Task A_call_carries_its_timeout_however_long_it_is(int? days)
    {
        TimeSpan timeout = days is { } some ? TimeSpan.FromDays(some) : Timeout.InfiniteTimeSpan;

        DateTime before = DateTime.UtcNow;
        await NewClient().Kv.PutAsync("k", "v", new EtcdPutOptions { Timeout = timeout }, Token);

        DateTime deadline = Assert.Single(_listener.Calls).Deadline;
        if (days is null)
        {
            Assert.Equal(DateTime.MaxValue, deadline);
        }
        else
        {
            var told = TimeSpan.FromSeconds(Math.Min(timeout.TotalSeconds, 99_999_999));
            Assert.InRange(deadline, before + told - TimeSpan.FromMinutes(1), DateTime.UtcNow + told + TimeSpan.FromMinutes(1));
        }
    }

    [Theory]
    [InlineData("cancelled")]
    [InlineData("timed out")]
    [InlineData("client disposed of")]
    [Trait("Category", "CI")]
    public async Task An_abandoned_call_is_cancelled_at_the_member(string how)
    {
        _listener.Holds = true;
        using var cancelled = new CancellationTokenSource();
        EtcdClient client = NewClient(configure: options => options.Retry.MaxRetries = 0);
        var timeout = TimeSpan.FromSeconds(how == "timed out" ? 2 : 60);

        Task put = client.Kv.PutAsync("k", "v", new EtcdPutOptions { Timeout = timeout }, cancelled.Token).AsTask();
        if (how != "timed out")
        {
            await _listener.Held.Task.WaitAsync(Patience, Token);
            await (how == "cancelled" ? cancelled.CancelAsync() : client.DisposeAsync().AsTask());
        }

        Exception? failure = await Record.ExceptionAsync(() => put.WaitAsync(Patience, Token));
        Assert.True(failure is OperationCanceledException == (how == "cancelled") && failure is EtcdException == (how != "cancelled"), $"{failure}");
        await _listener.Left.Task.WaitAsync(Patience, Token);
    }

    private sealed class Listener : KV.KVBase
    {
        public ConcurrentQueue<(Grpc.Core.Metadata Headers, DateTime Deadline)> Calls { get; } = [];

        public bool Holds { get; set; }

        public TaskCompletionSource Held { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Left { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override async Task<PutResponse> Put(PutRequest request, ServerCallContext context)
        {
            Calls.Enqueue((context.RequestHeaders, context.Deadline));
            if (Holds)
            {
                Held.TrySetResult();
                await Task.Delay(Timeout.InfiniteTimeSpan, context.CancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                Left.TrySetResult();
            }

            return new PutResponse { Header = new ResponseHeader { Revision = 2 } };
        }
    }
}
