using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Node;
using Etcd.TestKit;
using Etcd.TestKit.Disk;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using static Etcd.Server.Tests.Api.MetricsTests;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: OpenTelemetry gets what /metrics says, under the names that the documentation has. Method: a whole member with a listener to its meter;
/// each instrument of the catalog and of docs/monitoring.md is compared with the page.
/// </summary>
public sealed class MemberMeterTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_documented_instrument_matches_the_metrics_page()
    {
        await using ApiHost host = await StartAsync();
        // Not over HTTP: the request would hold memory, and so change a figure.
        var first = Page.Of(host.Member);
        using var heard = new Heard(host.Member.MemberId.ToString());
        var second = Page.Of(host.Member);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = await UseAsync(host);
        var third = Page.Of(host.Member);
        heard.Collect();
        Dictionary<string, double> values = new(heard.Values);
        var fourth = Page.Of(host.Member);

        Row[] rows = [.. Rows(host.Member)];
        Assert.Equal(rows.Select(r => r.Instrument).Order(), heard.Units.Keys.Order());
        foreach (Row row in rows)
        {
            Assert.Equal((row.Instrument, row.Unit), (row.Instrument, heard.Units[row.Instrument]));
            // Other processes change the free space in both directions.
            if (row.Family is "" or "etcd_disk_free_bytes")
                continue;

            // The member works by itself too, so a figure lies between those before and after. A histogram is heard from its beginning on.
            bool isHistogram = row.Unit == "s";
            double Read(Page page) => page.Sum(isHistogram ? row.Family + "_count" : row.Family);
            double least = Read(third) - (isHistogram ? Read(second) : 0);
            double most = Read(fourth) - (isHistogram ? Read(first) : 0);
            double value = values.GetValueOrDefault(row.Instrument);
            Assert.True(Math.Min(least, most) <= value && value <= Math.Max(least, most), $"{row.Instrument}: {value}, not from {least} to {most}");
        }

        Assert.Equal(4, values["etcd.server.proposals.applied"] - second.Sum("etcd_server_proposals_applied_total"));
        Assert.Equal(1, values["etcd.server.lease.active"]);
        Assert.Equal(1, values["etcd.server.watch.active"]);
        Assert.True(values["etcd.server.quota.used"] > 0);
        Assert.True(values["etcd.server.disk.free"] > 0);
        Assert.True(values["etcd.server.memory.clients.used"] > 0);
        Assert.Equal(0, values["etcd.server.quota.nearly_full"]);
        Assert.InRange(values["etcd.server.quota.used_share"], 0, 0.01);
    }

    [Fact]
    public async Task Measurements_carry_identifying_attributes()
    {
        await using ApiHost host = await StartAsync();
        using var heard = new Heard(host.Member.MemberId.ToString());
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = await UseAsync(host);
        heard.Collect();

        Assert.Superset(
            new HashSet<string>
            {
                "rpc.server.call.duration rpc.system.name=grpc rpc.method=etcdserverpb.KV/Put rpc.response.status_code=OK",
                "rpc.server.call.duration rpc.system.name=grpc rpc.method=etcdserverpb.KV/Put rpc.response.status_code=INVALID_ARGUMENT",
                "rpc.server.call.duration rpc.system.name=grpc rpc.method=etcdserverpb.Lease/LeaseTimeToLive rpc.response.status_code=OK",
                "etcd.server.request.duration etcd.operation=Put etcd.success=true",
                "etcd.server.request.duration etcd.operation=Range etcd.success=true",
                "etcd.server.request.duration etcd.operation=LeaseRevoke etcd.success=false",
                "etcd.server.apply.duration etcd.operation=Put etcd.success=true",
                $"etcd.server.alarms server_id={host.Member.MemberId} alarm_type=NOSPACE",
                "etcd.server.store.repairs source=memory",
                "etcd.server.store.repairs source=member",
                "etcd.server.has_leader",
            },
            heard.Tagged.Keys.ToHashSet());
    }

    [Fact]
    public async Task Metrics_can_be_collected_before_the_member_starts()
    {
        var options = new ServerOptions { DataDir = "/data", InitialClusterToken = nameof(Metrics_can_be_collected_before_the_member_starts) };
        await using ServerMember member = MemberThreads.Open(options, new SimDisk(), TimeProvider.System, NullLogger.Instance);
        using var heard = new Heard(member.MemberId.ToString());

        heard.Collect();

        Assert.Equal(0, heard.Values["etcd.server.has_leader"]);
        Assert.False(member.Failed.IsCompleted);
    }

    [Fact]
    public void The_leader_tells_how_far_each_other_member_is_behind()
    {
        var cluster = new TestCluster(3);
        TestMember leader = cluster.Elect();
        TestMember away = cluster.Members.Values.First(m => m != leader);
        TestMember other = cluster.Members.Values.Last(m => m != leader);
        cluster.Isolate(away);
        for (int i = 0; i < 5; i++)
            leader.Put("k");

        cluster.Run();

        Assert.Equal(new() { [away.Id.ToString()] = 5, [other.Id.ToString()] = 0 }, Lags(leader));
        Assert.Empty(Lags(other));

        // A new leader has not heard from the member that is away.
        _ = leader.Node.TransferLeadershipAsync(other.Id, TimeSpan.FromSeconds(1));
        cluster.Run();
        Assert.Equal(new() { [leader.Id.ToString()] = 0 }, Lags(other));
        cluster.Heal();
        cluster.Tick(5);
        Assert.Equal(0, Lags(other)[away.Id.ToString()]);

        static Dictionary<string, double> Lags(TestMember member) =>
            new MetricCatalog(member.Member.Api).All.Single(f => f.Instrument == "etcd.server.peer.lag").Samples.ToDictionary(s => s.Labels[0].Value, s => s.Value);
    }

    [Fact]
    public void A_call_that_is_the_servers_fault_has_an_error()
    {
        Marshaller<string> none = Marshallers.StringMarshaller;
        var method = new MethodMetrics(new Method<string, string>(MethodType.Unary, "s", "M", none, none), isTimed: false);

        Assert.Equal("DEADLINE_EXCEEDED", method.Tags(StatusCode.DeadlineExceeded).ToArray().Single(t => t.Key == "error.type").Value);
        Assert.DoesNotContain("error.type", method.Tags(StatusCode.NotFound).ToArray().Select(t => t.Key));
        Assert.Equal("UNKNOWN", method.Tags((StatusCode)99).ToArray().Single(t => t.Key == "rpc.response.status_code").Value);
    }

    [Fact]
    public void Recording_a_value_allocates_nothing_with_or_without_a_listener()
    {
        using var meter = new Meter(nameof(Recording_a_value_allocates_nothing_with_or_without_a_listener));
        Histogram<double> instrument = meter.CreateHistogram<double>("h");
        var histogram = new DurationHistogram(0.001, 14);
        histogram.CopyTo(instrument, [new("a", "1"), new("b", "2")]);
        Assert.Equal(0, Allocations.OfTheLeastBatch(100, () => histogram.Observe(0.5)));

        double sum = 0;
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) => sum += value * tags.Length);
        listener.EnableMeasurementEvents(instrument);
        Assert.Equal(0, Allocations.OfTheLeastBatch(100, () => histogram.Observe(0.5)));
        Assert.Equal(1100, sum);
    }

    // The token makes its id, and so its meter, another than those of other tests' members.
    private static Task<ApiHost> StartAsync() => ApiHost.StartAsync(options => options with
    {
        InitialClusterToken = nameof(MemberMeterTests),
        Metrics = MetricsDetail.Extensive,
        UnsafeNoFsync = false,
    });

    /// <summary>Something of everything that is counted.</summary>
    private static async Task<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>> UseAsync(ApiHost host)
    {
        var kv = new KV.KVClient(host.Channel);
        var leases = new Protocol.Etcdserverpb.Lease.LeaseClient(host.Channel);
        await kv.PutAsync(new PutRequest { Key = Utf8("k"), Value = Utf8("v") }, cancellationToken: Cancel);
        await kv.RangeAsync(new RangeRequest { Key = Utf8("k") }, cancellationToken: Cancel);
        await Assert.ThrowsAsync<RpcException>(() => kv.PutAsync(new PutRequest(), cancellationToken: Cancel).ResponseAsync);
        await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 1000, ID = 7 }, cancellationToken: Cancel);
        await leases.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = 7 }, cancellationToken: Cancel);
        await Assert.ThrowsAsync<RpcException>(() => leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 8 }, cancellationToken: Cancel).ResponseAsync);
        await new Maintenance.MaintenanceClient(host.Channel).AlarmAsync(
            new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = host.Member.MemberId.Value },
            cancellationToken: Cancel);
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Protocol.Etcdserverpb.Watch.WatchClient(host.Channel).Watch(cancellationToken: Cancel);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Utf8("k") } }, Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));
        // A call is counted when it has ended, which may be after its answer.
        await UntilAsync(() => Page.Of(host.Member).Sum("grpc_server_handled_total") >= 7, "the calls' ends");
        return watch;
    }

    private static IEnumerable<Row> Rows(ServerMember member) =>
    [
        .. from metric in new MetricCatalog(member.Api).All
           where metric is { Name: not null, Instrument: not null }
           select new Row(metric.Instrument!, metric.Unit, metric.Name!),
        .. from cells in CellsOf("docs/monitoring.md")
           where cells[1].Contains(".server.", StringComparison.Ordinal)
           select new Row(cells[1], cells[2], cells[1] == "rpc.server.call.duration" ? "grpc_server_handling_seconds" : ""),
    ];

    private static IEnumerable<string[]> CellsOf(string page) =>
        from line in File.ReadLines(Path.Combine(Repository.Root, page))
        where line.StartsWith("| `", StringComparison.Ordinal)
        select line.Replace("`", "", StringComparison.Ordinal).Split('|', StringSplitOptions.TrimEntries);

    private sealed record Row(string Instrument, string Unit, string Family);

    /// <summary>What one member's meter tells a listener: of a histogram the number of its values, else the sum over all tags.</summary>
    private sealed class Heard : IDisposable
    {
        private readonly MeterListener _listener = new();

        public Heard(string member)
        {
            _listener.InstrumentPublished = (instrument, listener) =>
            {
                if (instrument.Meter.Name == MemberMeter.MeterName && instrument.Meter.Tags!.Any(t => Equals(t.Value, member)))
                {
                    Assert.NotEmpty(instrument.Description!);
                    Units[instrument.Name] = instrument.Unit!;
                    listener.EnableMeasurementEvents(instrument);
                }
            };
            _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
            _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, instrument is Histogram<double> ? 1 : value, tags));
            _listener.Start();
        }

        public ConcurrentDictionary<string, string> Units { get; } = new();

        public ConcurrentDictionary<string, double> Values { get; } = new();

        public ConcurrentDictionary<string, double> Tagged { get; } = new();

        public void Collect() => _listener.RecordObservableInstruments();

        public void Dispose() => _listener.Dispose();

        private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            Values.AddOrUpdate(instrument.Name, value, (_, sum) => sum + value);
            Tagged[string.Join(' ', [instrument.Name, .. tags.ToArray().Select(t => $"{t.Key}={t.Value}")])] = value;
        }
    }
}
