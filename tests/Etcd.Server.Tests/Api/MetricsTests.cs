using System.Globalization;
using System.Text.RegularExpressions;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.TestKit;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: metrics have Prometheus' format and etcd's names, and tell the truth: each figure that operators look at is moved by what it
/// counts. Method: a whole member whose page is read before and after something happens.
/// </summary>
public sealed partial class MetricsTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0, "0")]
    [InlineData(1, "1")]
    [InlineData(-3, "-3")]
    [InlineData(0.001, "0.001")]
    [InlineData(0.0001, "0.0001")]
    [InlineData(0.00001, "1e-05")]
    [InlineData(8.192, "8.192")]
    [InlineData(0.1 + 0.2, "0.30000000000000004")]
    [InlineData(204.8, "204.8")]
    [InlineData(999999, "999999")]
    [InlineData(1000000, "1e+06")]
    [InlineData(1048576, "1.048576e+06")]
    [InlineData(8388608, "8.388608e+06")]
    [InlineData(1234567890123, "1.234567890123e+12")]
    [InlineData(-2.5e-9, "-2.5e-09")]
    [InlineData(double.PositiveInfinity, "+Inf")]
    [InlineData(double.NaN, "NaN")]
    public void Numbers_are_formatted_as_in_Go(double value, string text) => Assert.Equal(text, GoNumber.Format(value));

    [Fact]
    public void A_page_has_families_by_name_and_nothing_without_samples()
    {
        var text = new PrometheusWriter();
        text.Write(new Metric(MetricKind.Gauge, "b", "Second.", () => [new(1, ("z", "x\"y\\\n"), ("a", "1"))]));
        text.Write(new Metric(MetricKind.Counter, "nothing", "Is not written.", () => []));
        var histogram = new DurationHistogram(0.5, 2);
        // Exact in binary: the sum does not depend on the order, nor on the cores that the thread runs on.
        histogram.Observe(0.25);
        histogram.Observe(0.75);
        histogram.Observe(9);
        text.Write(new Metric(MetricKind.Histogram, "a_seconds", "First.", () => [new(histogram)]));

        Assert.Equal(
            """
            # HELP a_seconds First.
            # TYPE a_seconds histogram
            a_seconds_bucket{le="0.5"} 1
            a_seconds_bucket{le="1"} 2
            a_seconds_bucket{le="+Inf"} 3
            a_seconds_sum 10
            a_seconds_count 3
            # HELP b Second.
            # TYPE b gauge
            b{a="1",z="x\"y\\\n"} 1

            """.ReplaceLineEndings("\n"),
            text.ToString());
    }

    [Fact]
    public void Counter_loses_no_increments()
    {
        var stripedCounter = new StripedCounter();
        Parallel.For(0, 8, new ParallelOptions { CancellationToken = Cancel }, _ =>
        {
            for (int i = 0; i < 10_000; i++)
            {
                stripedCounter.Add();
            }
        });
        Assert.Equal(80_000, stripedCounter.Value);
    }

    [Fact]
    public async Task Every_line_of_the_page_is_well_formed()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using HttpResponseMessage answer = await host.Http.GetAsync("/metrics", Cancel);
        Assert.Equal("text/plain; version=0.0.4; charset=utf-8", answer.Content.Headers.ContentType?.ToString());
        string[] lines = (await answer.Content.ReadAsStringAsync(Cancel)).Split('\n', StringSplitOptions.RemoveEmptyEntries);

        Assert.All(lines, line => Assert.Matches(Line(), line));
        string[] families = [.. lines.Where(l => l.StartsWith("# TYPE", StringComparison.Ordinal)).Select(l => l.Split(' ')[2])];
        Assert.Equal(families.Order(StringComparer.Ordinal), families);
        Assert.Equal(families.Length, families.Distinct().Count());
        Assert.DoesNotContain("grpc_server_handling_seconds", families);
    }

    [Fact]
    public async Task No_etcd_metric_name_is_missing()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        string[] absent = OperatingSystem.IsLinux() ? [] : ["os_fd_limit", "os_fd_used"];
        Assert.Empty(EtcdMetricNames.Served.Except(absent).Except(new MetricsPage(host.Member.Api).Collect().Families));
    }

    [Fact]
    public async Task The_dashboard_and_the_alerts_ask_for_nothing_that_is_not_served_here_and_by_etcd()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        string[] served = [.. new MetricsPage(host.Member.Api).Collect().Families];
        string folder = Path.Combine(Repository.Root, "docs/monitoring");
        string[] asked =
        [
            .. new[] { "etcd-dashboard.json", "etcd-alerts.yml" }.SelectMany(file => MetricName().Matches(File.ReadAllText(Path.Combine(folder, file))))
                .Select(match => match.Groups[1].Value).Distinct(),
        ];

        Assert.True(asked.Length > 25);
        Assert.Empty(asked.Except(served));
        // etcd lacks these, so their alerts never fire for it.
        string[] only =
        [
            "etcd_server_archive_lag_seconds", "etcd_server_archive_restorable_age_seconds", "etcd_server_unavailable",
            "etcd_server_certificate_expiry_timestamp_seconds", "etcd_server_audit_dropped_records_total", "etcd_server_state",
            "etcd_cluster_failure_tolerance", "etcd_cluster_voters", "etcd_cluster_member_connected", "etcd_server_refusals_total",
            "etcd_server_peer_lag_entries", "etcd_server_memory_index_bytes", "etcd_server_memory_index_limit_bytes", "etcd_disk_free_bytes",
            "etcd_server_memory_metadata_bytes", "etcd_server_memory_metadata_limit_bytes", "etcd_store_damages_total",
            "etcd_server_archive_delete_failing", "etcd_server_quota_reserve_in_use", "etcd_server_auth_failures_total",
            "etcd_server_auth_issuer_failures_total", "etcd_server_conflicting_peers", "etcd_server_origin_timestamp_seconds",
        ];
        Assert.Empty(asked.Where(name => name.StartsWith("etcd_", StringComparison.Ordinal)).Except(EtcdMetricNames.Served).Except(only));
    }

    /// <summary>A dashboard that finds nothing under a name shows an empty panel, also before the first call of a kind.</summary>
    [Fact]
    public async Task Every_panel_of_etcds_dashboards_has_data_from_the_start()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        string[] lines = (await host.Http.GetStringAsync("/metrics", Cancel)).Split('\n');
        Assert.All(EtcdMetricNames.Dashboards, name => Assert.Contains(lines, l => l.StartsWith(name, StringComparison.Ordinal) && l[name.Length] is ' ' or '{'));
        // Streams that are open: those that were begun, less those that have ended; failed calls.
        foreach (string service in new[] { "etcdserverpb.Lease", "etcdserverpb.Watch" })
        {
            string stream = $"grpc_service=\"{service}\",grpc_type=\"bidi_stream\"}} 0";
            Assert.Contains(lines, l => l.StartsWith("grpc_server_started_total{", StringComparison.Ordinal) && l.EndsWith(stream, StringComparison.Ordinal));
            Assert.Contains(lines, l => l.StartsWith("grpc_server_handled_total{grpc_code=\"OK\"", StringComparison.Ordinal) && l.EndsWith(stream, StringComparison.Ordinal));
        }

        Assert.Contains(lines, l => l.StartsWith("grpc_server_handled_total{grpc_code=\"Unavailable\"", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_compaction_moves_its_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var kv = new KV.KVClient(host.Channel);
        for (int i = 0; i < 5; i++)
        {
            await kv.PutAsync(new PutRequest { Key = Utf8("k") }, cancellationToken: Cancel);
        }

        Assert.Equal(0, (await Page.ReadAsync(host))["etcd_debugging_mvcc_db_compaction_last"]);
        await kv.CompactAsync(new CompactionRequest { Revision = 5, Physical = true }, cancellationToken: Cancel);
        Page after = await Page.ReadAsync(host);
        Assert.Equal(3, after["etcd_debugging_mvcc_db_compaction_keys_total"]);
        Assert.True(after["etcd_debugging_mvcc_db_compaction_last"] > 1e9);
        Assert.True(after["etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds_count"] > 0);
        Assert.Equal(1, after["etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"]);
        Assert.Equal(0, after["etcd_mvcc_db_open_read_transactions"]);
    }

    [Fact]
    public async Task Extensive_metrics_have_the_durations_of_calls()
    {
        await using ApiHost host = await ApiHost.StartAsync(options => options with { Metrics = MetricsDetail.Extensive });
        await new KV.KVClient(host.Channel).PutAsync(new PutRequest { Key = Utf8("k") }, cancellationToken: Cancel);

        Page page = await Page.ReadAsync(host);

        Assert.Equal(1, page["grpc_server_handling_seconds_count", "Put", "etcdserverpb.KV", "unary"]);
    }

    [Fact]
    public async Task Writes_and_reads_move_their_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync(options => options with { UnsafeNoFsync = false });
        var kv = new KV.KVClient(host.Channel);
        Page before = await Page.ReadAsync(host);

        await kv.PutAsync(new PutRequest { Key = Utf8("key"), Value = Utf8("value") }, cancellationToken: Cancel);
        await kv.RangeAsync(new RangeRequest { Key = Utf8("key") }, cancellationToken: Cancel);
        await kv.TxnAsync(
            new TxnRequest
            {
                Success =
                {
                    new RequestOp { RequestPut = new PutRequest { Key = Utf8("a") } },
                    new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Utf8("key") } },
                    new RequestOp { RequestRange = new RangeRequest { Key = Utf8("key") } },
                },
            },
            cancellationToken: Cancel);
        await Assert.ThrowsAsync<RpcException>(() => kv.PutAsync(new PutRequest(), cancellationToken: Cancel).ResponseAsync);
        Page after = await Page.ReadAsync(host);

        void Moved(double by, string name, params string[] labels) => Assert.Equal((name, by), (name, after[name, labels] - before[name, labels]));
        Moved(2, "etcd_server_proposals_committed_total");
        Moved(2, "etcd_server_proposals_applied_total");
        Moved(2, "etcd_mvcc_put_total");
        Moved(1, "etcd_mvcc_delete_total");
        Moved(2, "etcd_mvcc_range_total");
        Moved(1, "etcd_mvcc_txn_total");
        Moved(9, "etcd_debugging_mvcc_total_put_size_in_bytes");
        Moved(2, "etcd_debugging_mvcc_current_revision");
        Moved(1, "etcd_server_apply_duration_seconds_count", "Put", "true", "v3");
        Moved(1, "etcd_server_apply_duration_seconds_count", "Txn", "true", "v3");
        Moved(1, "etcd_server_request_duration_seconds_count", "true", "Put");
        Moved(1, "etcd_server_request_duration_seconds_count", "true", "Range");
        Moved(1, "etcd_server_range_duration_seconds_count", "true");
        Moved(2, "grpc_server_started_total", "Put", "etcdserverpb.KV", "unary");
        Moved(2, "grpc_server_msg_received_total", "Put", "etcdserverpb.KV", "unary");
        Moved(2, "grpc_server_msg_sent_total", "Put", "etcdserverpb.KV", "unary");
        Moved(1, "grpc_server_handled_total", "OK", "Put", "etcdserverpb.KV", "unary");
        Moved(1, "grpc_server_handled_total", "InvalidArgument", "Put", "etcdserverpb.KV", "unary");
        Moved(1, "grpc_server_handled_total", "OK", "Range", "etcdserverpb.KV", "unary");
        Moved(4, "etcd_server_client_requests_total", "unknown", "unary");
        Assert.True(after["etcd_disk_wal_fsync_duration_seconds_count"] > before["etcd_disk_wal_fsync_duration_seconds_count"]);
        Assert.True(after["etcd_disk_wal_fsync_duration_seconds_sum"] > before["etcd_disk_wal_fsync_duration_seconds_sum"]);
        Assert.True(after["etcd_disk_wal_write_bytes_total"] > before["etcd_disk_wal_write_bytes_total"]);
        Assert.True(after["etcd_disk_backend_commit_duration_seconds_count"] > before["etcd_disk_backend_commit_duration_seconds_count"]);
        Assert.True(after["etcd_network_client_grpc_received_bytes_total"] > before["etcd_network_client_grpc_received_bytes_total"]);
        Assert.True(after["etcd_network_client_grpc_sent_bytes_total"] > before["etcd_network_client_grpc_sent_bytes_total"]);
    }

    [Fact]
    public async Task Bytes_of_clients_are_those_of_their_messages()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        Page before = await Page.ReadAsync(host);
        var put = new PutRequest { Key = Utf8("k"), Value = ByteString.CopyFrom(new byte[1000]), PrevKv = true };
        var grant = new LeaseGrantRequest { TTL = 100, ID = 7 };

        PutResponse putAnswer = await new KV.KVClient(host.Channel).PutAsync(put, cancellationToken: Cancel);
        LeaseGrantResponse granted = await new Protocol.Etcdserverpb.Lease.LeaseClient(host.Channel).LeaseGrantAsync(grant, cancellationToken: Cancel);
        RangeResponse range = await new KV.KVClient(host.Channel).RangeAsync(new RangeRequest { Key = Utf8("k") }, cancellationToken: Cancel);
        Page after = await Page.ReadAsync(host);

        Assert.Equal(
            put.CalculateSize() + grant.CalculateSize() + new RangeRequest { Key = Utf8("k") }.CalculateSize(),
            after["etcd_network_client_grpc_received_bytes_total"] - before["etcd_network_client_grpc_received_bytes_total"]);
        Assert.Equal(
            putAnswer.CalculateSize() + granted.CalculateSize() + range.CalculateSize(),
            after["etcd_network_client_grpc_sent_bytes_total"] - before["etcd_network_client_grpc_sent_bytes_total"]);
    }

    [Fact]
    public async Task The_state_of_the_member_is_shown()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        Page page = await Page.ReadAsync(host);

        Assert.Equal(1, page["etcd_server_has_leader"]);
        Assert.Equal(1, page["etcd_server_is_leader"]);
        Assert.Equal(0, page["etcd_server_is_learner"]);
        Assert.Equal(1, page["etcd_server_leader_changes_seen_total"]);
        Assert.Equal(1, page["etcd_server_version", "3.7.1"]);
        Assert.Equal(1, page["etcd_cluster_version", "3.7"]);
        Assert.Equal(1, page["etcd_server_id", host.Member.MemberId.ToString()]);
        Assert.Equal(host.Member.StoreBytes, page["etcd_mvcc_db_total_size_in_bytes"]);
        Assert.Equal(host.Member.StoreBytesInUse, page["etcd_mvcc_db_total_size_in_use_in_bytes"]);
        Assert.Equal(0, page["etcd_server_proposals_pending"]);
        Assert.Equal(0, page["etcd_server_proposals_failed_total"]);
        Assert.True(page["process_resident_memory_bytes"] > 1e6);
        Assert.True(page["process_start_time_seconds"] > 1e9);
    }

    [Fact]
    public async Task Watches_move_their_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Protocol.Etcdserverpb.Watch.WatchClient(host.Channel).Watch(cancellationToken: Cancel);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Utf8("k") } }, Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));
        await new KV.KVClient(host.Channel).PutAsync(new PutRequest { Key = Utf8("k") }, cancellationToken: Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));
        await UntilAsync(() => host.Member.Api.Metrics.Grpc.WatchSends.Count == 1, "the send to be counted");

        Page page = await Page.ReadAsync(host);

        Assert.Equal(1, page["etcd_debugging_mvcc_watch_stream_total"]);
        Assert.Equal(1, page["etcd_debugging_mvcc_watcher_total"]);
        Assert.Equal(0, page["etcd_debugging_mvcc_slow_watcher_total"]);
        Assert.Equal(1, page["etcd_debugging_mvcc_events_total"]);
        Assert.Equal(1, page["etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds_count"]);
        Assert.Equal(1, page["etcd_debugging_server_watch_send_loop_control_stream_duration_seconds_count"]);
        // One of the two: the system may have let another thread run in the middle of it.
        Assert.Equal(
            1, page["etcd_debugging_watch_apply_held_duration_seconds_count"] + page["etcd_debugging_watch_apply_preempted_total"]);
        Assert.Equal(1, page["grpc_server_msg_received_total", "Watch", "etcdserverpb.Watch", "bidi_stream"]);
        Assert.Equal(2, page["grpc_server_msg_sent_total", "Watch", "etcdserverpb.Watch", "bidi_stream"]);
        Assert.Equal(1, page["grpc_server_started_total", "Watch", "etcdserverpb.Watch", "bidi_stream"]);
        Assert.Equal(0, page["grpc_server_handled_total", "OK", "Watch", "etcdserverpb.Watch", "bidi_stream"]);
        Assert.Equal(1, page["etcd_server_client_requests_total", "unknown", "stream"]);
    }

    [Fact]
    public async Task A_watcher_that_does_not_read_counts_as_slow()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var kv = new KV.KVClient(host.Channel);
        for (int i = 0; i < 12; i++)
        {
            await kv.PutAsync(new PutRequest { Key = Utf8("k"), Value = ByteString.CopyFrom(new byte[1024 * 1024]) }, cancellationToken: Cancel);
        }

        // It asks for 12 MiB of history and reads nothing: what may wait for it is 4 MiB.
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Utf8("k"), StartRevision = 1 } };
        using HttpResponseMessage unread = await host.CallAsync("/etcdserverpb.Watch/Watch", create.ToByteArray());

        await UntilAsync(() => host.Member.Watches.Metrics.SlowWatchers == 1, "a slow watcher");
        Assert.Equal(1, (await Page.ReadAsync(host))["etcd_debugging_mvcc_slow_watcher_total"]);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Leases_move_their_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var leases = new Protocol.Etcdserverpb.Lease.LeaseClient(host.Channel);
        await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = 1, TTL = 100 }, cancellationToken: Cancel);
        await leases.LeaseGrantAsync(new LeaseGrantRequest { ID = 2, TTL = 1 }, cancellationToken: Cancel);
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> keepAlive = leases.LeaseKeepAlive(cancellationToken: Cancel);
        await keepAlive.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 }, Cancel);
        Assert.True(await keepAlive.ResponseStream.MoveNext(Cancel));
        await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 1 }, cancellationToken: Cancel);
        await UntilAsync(() => host.Member.Api.Metrics.Node.LeasesExpired.Value == 1, "the other one's end");

        Page page = await Page.ReadAsync(host);

        Assert.Equal(2, page["etcd_debugging_lease_granted_total"]);
        Assert.Equal(2, page["etcd_debugging_lease_revoked_total"]);
        Assert.Equal(1, page["etcd_debugging_lease_renewed_total"]);
        Assert.Equal(1, page["etcd_debugging_server_lease_expired_total"]);
        Assert.Equal(2, page["etcd_debugging_lease_ttl_total_count"]);
        // The shortest lease is of two seconds.
        Assert.Equal(102, page["etcd_debugging_lease_ttl_total_sum"]);
        Assert.Equal(1, page["grpc_server_msg_received_total", "LeaseKeepAlive", "etcdserverpb.Lease", "bidi_stream"]);
        Assert.Equal(1, page["grpc_server_msg_sent_total", "LeaseKeepAlive", "etcdserverpb.Lease", "bidi_stream"]);

        keepAlive.Dispose();
        await UntilAsync(async () =>
            (await Page.ReadAsync(host))["grpc_server_handled_total", "Canceled", "LeaseKeepAlive", "etcdserverpb.Lease", "bidi_stream"] == 1);
    }

    [Fact]
    public async Task Hashes_snapshots_and_health_checks_move_their_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var maintenance = new Maintenance.MaintenanceClient(host.Channel);
        await maintenance.HashAsync(new HashRequest(), cancellationToken: Cancel);
        await maintenance.HashKVAsync(new HashKVRequest(), cancellationToken: Cancel);
        using AsyncServerStreamingCall<SnapshotResponse> snapshot = maintenance.Snapshot(new SnapshotRequest(), cancellationToken: Cancel);
        while (await snapshot.ResponseStream.MoveNext(Cancel))
        {
        }

        await host.Http.GetStringAsync("/health", Cancel);
        await host.Http.GetStringAsync("/readyz", Cancel);
        Page page = await Page.ReadAsync(host);

        Assert.Equal(1, page["etcd_mvcc_hash_duration_seconds_count"]);
        Assert.Equal(1, page["etcd_mvcc_hash_rev_duration_seconds_count"]);
        Assert.Equal(1, page["etcd_disk_backend_snapshot_duration_seconds_count"]);
        Assert.Equal(1, page["etcd_server_health_success"]);
        Assert.Equal(0, page["etcd_server_health_failures"]);
        Assert.Equal(1, page["etcd_server_healthcheck", "linearizable_read", "readyz"]);
        Assert.Equal(1, page["etcd_server_healthchecks_total", "linearizable_read", "success", "readyz"]);
    }

    [Fact]
    public async Task Keys_and_defragmentations_move_their_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var kv = new KV.KVClient(host.Channel);
        Assert.Equal(0, (await Page.ReadAsync(host))["etcd_debugging_mvcc_keys_total"]);
        foreach (string key in new[] { "a", "b", "b", "c" })
        {
            await kv.PutAsync(new PutRequest { Key = Utf8(key) }, cancellationToken: Cancel);
        }

        Assert.Equal(3, (await Page.ReadAsync(host))["etcd_debugging_mvcc_keys_total"]);
        await kv.DeleteRangeAsync(new DeleteRangeRequest { Key = Utf8("a"), RangeEnd = Utf8("c") }, cancellationToken: Cancel);
        await new Maintenance.MaintenanceClient(host.Channel).DefragmentAsync(new DefragmentRequest(), cancellationToken: Cancel);
        var held = new TaskCompletionSource();
        Task defragmenting = host.Member.Api.Metrics.MeasureDefragmentationAsync(() => held.Task);
        Page during = await Page.ReadAsync(host);
        held.SetException(new IOException("no space left on device"));
        await Assert.ThrowsAsync<IOException>(() => defragmenting);
        Page after = await Page.ReadAsync(host);

        Assert.Equal(1, during["etcd_debugging_mvcc_keys_total"]);
        Assert.Equal((1, 1), (during["etcd_disk_backend_defrag_duration_seconds_count"], during["etcd_disk_defrag_inflight"]));
        Assert.True(during["etcd_disk_backend_defrag_duration_seconds_sum"] > 0);
        // One that fails is none.
        Assert.Equal((1, 0), (after["etcd_disk_backend_defrag_duration_seconds_count"], after["etcd_disk_defrag_inflight"]));
    }

    [Fact]
    public async Task Compactions_alarms_and_progress_move_their_metrics()
    {
        await using ApiHost host = await ApiHost.StartAsync(options => options with { WatchProgressNotifyInterval = TimeSpan.FromMilliseconds(100) });
        var kv = new KV.KVClient(host.Channel);
        var maintenance = new Maintenance.MaintenanceClient(host.Channel);
        string self = host.Member.MemberId.ToString();
        Page before = await Page.ReadAsync(host);
        Assert.Equal(2147483648, before["etcd_server_quota_backend_bytes"]);
        Assert.Equal(-1, before["etcd_debugging_mvcc_compact_revision"]);

        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Protocol.Etcdserverpb.Watch.WatchClient(host.Channel).Watch(cancellationToken: Cancel);
        await watch.RequestStream.WriteAsync(
            new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Utf8("k"), ProgressNotify = true } }, Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));
        for (int i = 0; i < 4; i++)
        {
            await kv.PutAsync(new PutRequest { Key = Utf8("k") }, cancellationToken: Cancel);
        }

        await kv.CompactAsync(new CompactionRequest { Revision = 3 }, cancellationToken: Cancel);
        await maintenance.AlarmAsync(Nospace(AlarmRequest.Types.AlarmAction.Activate), cancellationToken: Cancel);
        int progress = 0;
        int events = 0;
        int responses = 0;
        while (progress == 0 || events < 4)
        {
            Assert.True(await watch.ResponseStream.MoveNext(Cancel));
            WatchResponse response = watch.ResponseStream.Current;
            progress += response is { Created: false, Events.Count: 0 } ? 1 : 0;
            events += response.Events.Count;
            responses += response.Events.Count > 0 ? 1 : 0;
        }

        // They are counted when they were sent, which is about when they arrive.
        GrpcMetrics sent = host.Member.Api.Metrics.Grpc;
        await UntilAsync(() => sent.WatchProgressSends.Count > 0 && sent.WatchSendsPerEvent.Count == responses, "all to be counted");
        Page during = await Page.ReadAsync(host);
        Assert.Equal(3, during["etcd_debugging_mvcc_compact_revision"]);
        Assert.Equal(1, during["etcd_debugging_server_alarms", "NOSPACE", self]);
        Assert.True(during["etcd_debugging_server_watch_send_loop_progress_duration_seconds_count"] > 0);
        Assert.Equal(
            during["etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds_count"],
            during["etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds_count"]);
        Assert.True(during["etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds_count"] > 0);
        Assert.True(during["etcd_disk_wal_write_duration_seconds_count"] > before["etcd_disk_wal_write_duration_seconds_count"]);

        await maintenance.AlarmAsync(Nospace(AlarmRequest.Types.AlarmAction.Deactivate), cancellationToken: Cancel);
        Assert.Equal(0, (await Page.ReadAsync(host))["etcd_debugging_server_alarms", "NOSPACE", self]);

        AlarmRequest Nospace(AlarmRequest.Types.AlarmAction action) =>
            new() { Action = action, Alarm = AlarmType.Nospace, MemberID = host.Member.MemberId.Value };
    }

    [Fact]
    public async Task The_process_is_shown()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        Page before = await Page.ReadAsync(host);

        if (OperatingSystem.IsLinux())
        {
            Assert.InRange(before["os_fd_used"], 1, before["os_fd_limit"]);
            Assert.InRange(before["process_open_fds"], 1, before["process_max_fds"]);
        }

        Assert.True(before["process_virtual_memory_bytes"] >= before["process_resident_memory_bytes"]);
        Assert.True(before["process_cpu_seconds_total"] > 0);
        double cpu = 0;
        await UntilAsync(() =>
        {
            cpu = new Page(new MetricsPage(host.Member.Api).Write())["process_cpu_seconds_total"];
            return cpu > before["process_cpu_seconds_total"];
        }, "the process to have worked");
    }

    [Fact]
    public async Task The_feature_gates_are_shown_as_they_are_set()
    {
        await using ApiHost host = await ApiHost.StartAsync(options => options with { CompactHashCheck = false });
        Page page = await Page.ReadAsync(host);

        Assert.Equal(0, page["etcd_server_feature_enabled", "CompactHashCheck", "ALPHA"]);
        Assert.Equal(1, page["etcd_server_feature_enabled", "InitialCorruptCheck", "ALPHA"]);
        Assert.Equal(1, page["etcd_server_feature_enabled", "LeaseCheckpoint", "ALPHA"]);
        Assert.Equal(1, page["etcd_server_feature_enabled", "TxnModeWriteWithSharedBuffer", "BETA"]);
        string text = await host.Http.GetStringAsync("/metrics", Cancel);
        Assert.Equal(9, text.Split('\n').Count(l => l.StartsWith("etcd_server_feature_enabled{", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_stream_that_breaks_counts_as_failed()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        // What it sends is no message.
        using HttpResponseMessage broken = await host.CallAsync("/etcdserverpb.Watch/Watch", [0xff, 0xff]);
        await broken.Content.LoadIntoBufferAsync(Cancel);

        Page page = await Page.ReadAsync(host);

        Assert.Equal(1, page["etcd_network_server_stream_failures_total", "watch", "receive"]);
    }

    [Fact]
    public async Task A_call_that_waits_too_long_is_counted_as_that()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using HttpResponseMessage late = await host.CallAsync(
            "/v3electionpb.Election/Observe", "200m", new Protocol.V3Electionpb.LeaderRequest { Name = Utf8("e") }.ToByteArray());
        await late.Content.LoadIntoBufferAsync(Cancel);

        string[] labels = ["DeadlineExceeded", "Observe", "v3electionpb.Election", "server_stream"];
        double counted = 0;
        await UntilAsync(() =>
        {
            counted = new Page(new MetricsPage(host.Member.Api).Write())["grpc_server_handled_total", labels];
            return counted > 0;
        }, "the call's end");
        Assert.Equal(1, counted);
    }

    internal static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);

    [GeneratedRegex("""^(# (HELP|TYPE) [a-z][a-z0-9_]* .+|[a-z][a-z0-9_]*(\{[A-Za-z_]+="[^"]*"(,[A-Za-z_]+="[^"]*")*\})? (-?[0-9.]+(e[+-][0-9]+)?|\+Inf|NaN))$""")]
    private static partial Regex Line();

    [GeneratedRegex(@"\b((?:etcd|grpc_server|process)_[a-z0-9_]+?)(?:_bucket)?\b")]
    private static partial Regex MetricName();

    /// <summary>A page of metrics; values by name and the values of their labels, in the labels' order.</summary>
    internal sealed class Page
    {
        private readonly Dictionary<string, double> _values = new(StringComparer.Ordinal);

        public Page(string text)
        {
            foreach (string line in text.Split('\n').Where(l => l.Length > 0 && l[0] != '#'))
            {
                int space = line.LastIndexOf(' ');
                string[] parts = line[..space].Split('"');
                string name = parts[0].Split('{')[0];
                IEnumerable<string> labels = parts.Where((_, i) => i % 2 == 1);
                _values[string.Join('|', [name, .. labels])] = double.Parse(line[(space + 1)..], CultureInfo.InvariantCulture);
            }
        }

        /// <summary>A value; zero if there is none yet.</summary>
        public double this[string name, params string[] labels] => _values.GetValueOrDefault(string.Join('|', [name, .. labels]));

        /// <summary>The sum over all labels.</summary>
        public double Sum(string name) =>
            _values.Where(v => v.Key == name || v.Key.StartsWith(name + "|", StringComparison.Ordinal)).Sum(v => v.Value);

        public static Page Of(ServerMember member) => new(new MetricsPage(member.Api).Write());

        public static async Task<Page> ReadAsync(ApiHost host) => new(await host.Http.GetStringAsync("/metrics", Cancel));
    }
}
