using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Tests.Api;
using Google.Protobuf;

namespace Etcd.Server.Tests.Node;

/// <summary>
/// Goal: a trace of a write shows where its time went, and nothing is noted for a write that nobody traces. Method: a cluster with a clock that
/// stands still except where the test moves it, and a whole member behind its port.
/// </summary>
public sealed class WriteTraceTests : IDisposable
{
    private readonly ConcurrentQueue<Activity> _spans = new();
    private readonly ActivityListener _listener;

    public WriteTraceTests()
    {
        _listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is "Etcd.Server" or "Microsoft.AspNetCore",
            Sample = (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = _spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_listener);
    }

    public void Dispose() => _listener.Dispose();

    [Fact]
    public async Task Each_stage_has_the_time_that_it_took()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        using Activity call = new Activity("call").Start();

        Task<ApplyOutcome> put = leader.Put("k");
        Pass(cluster, 20);
        leader.Node.RunLogOnce();
        Pass(cluster, 50);
        cluster.Run();

        await put;
        Assert.Equal([("waiting", 20), ("log", 0), ("sync", 0), ("majority", 50), ("apply", 0)], Stages(call));
        Assert.All(SpansOf(call), span => Assert.Equal(call.SpanId, span.ParentSpanId));
    }

    [Fact]
    public async Task Forwarding_to_the_leader_is_traced_as_waiting()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        TestMember follower = cluster.Members.Values.First(m => m != leader);
        using Activity call = new Activity("call").Start();

        Task<ApplyOutcome> put = follower.Put("k");
        Pass(cluster, 30);
        cluster.Run();

        await put;
        Assert.Equal([("waiting", 30), ("log", 0), ("sync", 0), ("majority", 0), ("apply", 0)], Stages(call));
    }

    [Fact]
    public async Task A_write_that_fails_ends_where_it_was_stuck()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        cluster.Isolate(leader);
        using Activity call = new Activity("call").Start();

        Task<ApplyOutcome> put = leader.Put("k");
        leader.Node.RunLogOnce();
        for (int i = 0; i < 300 && !put.IsCompleted; i++)
            cluster.Tick();

        await Assert.ThrowsAsync<EtcdErrorException>(() => put);
        Assert.Equal(["waiting", "log", "sync", "majority"], Stages(call).Select(s => s.Name));
        Assert.True(Stages(call)[^1].Milliseconds >= 1000);
    }

    [Fact]
    public async Task A_write_outside_of_a_trace_has_no_spans()
    {
        var cluster = new TestCluster(1);
        TestMember leader = cluster.Elect();
        Assert.Null(Activity.Current);
        using var call = new Activity("dropped");
        call.Start();
        call.IsAllDataRequested = false;

        Task<ApplyOutcome> put = leader.Put("k");
        cluster.Run();

        await put;
        Assert.Empty(SpansOf(call));
    }

    [Fact]
    public async Task The_stages_are_below_the_span_of_the_clients_call()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using ApiHost host = await ApiHost.StartAsync(options => options with { UnsafeNoFsync = false });
        using Activity test = new Activity("test").Start();

        await new KV.KVClient(host.Channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("k") }, cancellationToken: cancel);
        await UntilAsync(() => _spans.Any(s => s.TraceId == test.TraceId && s.Kind == ActivityKind.Server), "the end of the call's span");

        Activity call = Assert.Single(_spans, s => s.TraceId == test.TraceId && s.Kind == ActivityKind.Server);
        Activity[] stages = SpansOf(call);
        Assert.Equal(["waiting", "log", "sync", "majority", "apply"], stages.Select(s => s.OperationName));
        Assert.All(stages, stage => Assert.Equal(call.SpanId, stage.ParentSpanId));
        // A span without a duration has one tick.
        Assert.True(stages[2].Duration > TimeSpan.FromTicks(1));
        Assert.InRange(stages.Sum(s => s.Duration.TotalMilliseconds), 0, call.Duration.TotalMilliseconds);
    }

    private static void Pass(TestCluster cluster, int milliseconds) => cluster.Clock.Advance(TimeSpan.FromMilliseconds(milliseconds));

    private Activity[] SpansOf(Activity call) => [.. _spans.Where(s => s.TraceId == call.TraceId && s.Source.Name == "Etcd.Server")];

    private (string Name, int Milliseconds)[] Stages(Activity call) =>
        [.. SpansOf(call).Select(s => (s.OperationName, (int)Math.Round(s.Duration.TotalMilliseconds)))];
}
