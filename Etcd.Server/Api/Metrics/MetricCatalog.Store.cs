using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Lease;
using Etcd.Server.Node;
using Etcd.Server.Quota;
using Etcd.Server.Storage;
using Etcd.Server.Watch;

namespace Etcd.Server.Api.Metrics;

/// <content>Metrics of the disk, the store and its keys.</content>
internal sealed partial class MetricCatalog
{
    private IEnumerable<Metric> Disk() =>
    [
        Histogram("etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.", _metrics.Wal.Syncs)
            .As("etcd.server.wal.sync.duration", "s"),
        Histogram("etcd_disk_wal_write_duration_seconds", "The latency distributions of write called by WAL.", _metrics.Wal.Writes),
        Gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.", () => _metrics.Wal.WrittenBytes),
        Histogram("etcd_disk_backend_commit_duration_seconds", "The latency distributions of commit called by backend.", _metrics.Node.Commits)
            .As("etcd.server.store.commit.duration", "s"),
        Histogram("etcd_disk_backend_snapshot_duration_seconds", "The latency distribution of backend snapshots.", _metrics.Snapshots),
        Histogram(
            "etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.", _metrics.Defragmentations),
        Histogram(
            "etcd_debugging_snap_save_marshalling_duration_seconds",
            "The marshalling cost distributions of save called by snapshot.",
            _metrics.SnapshotFiles.Encodings),
        Histogram("etcd_snap_fsync_duration_seconds", "The latency distributions of fsync called by snap.", _metrics.SnapshotFiles.Syncs),
        Histogram(
            "etcd_debugging_snap_save_total_duration_seconds",
            "The total latency distributions of save called by snapshot.",
            _metrics.SnapshotFiles.Saves),
        Gauge(
            "etcd_disk_defrag_inflight",
            "Whether or not defrag is active on the member. 1 means active, 0 means not.",
            () => _metrics.DefragmentationsInFlight > 0 ? 1 : 0),
        Gauge(
            "etcd_disk_free_bytes",
            "Free space on the disk of the store (data) and of the write-ahead log (wal).",
            () => _metrics.FreeSpace().Select(static d => new Sample(d.Bytes, ("directory", d.Name)))).As("etcd.server.disk.free", "By"),
        Gauge(
            "etcd_server_archive_lag_seconds",
            "How far the archive is behind the leader. 0 on other members.",
            () => _metrics.ArchiveLag() is { } lag ? [new Sample(lag.TotalSeconds)] : []).As("etcd.server.archive.lag", "s"),
        Gauge(
            "etcd_server_archive_restorable_age_seconds",
            "The age of the newest point known to be restorable from the archive; +Inf if there is none. Only on the leader.",
            () => _metrics.ArchiveRestorableAge() is { } age ? [new Sample(age)] : []).As("etcd.server.archive.restorable_age", "s"),
        Gauge(
            "etcd_server_archive_delete_failing",
            "1 if this member leads, and its last delete from the archive has failed.",
            () => _metrics.IsArchiveDeleteFailing() is { } fails ? [new Sample(fails ? 1 : 0)] : []).As("etcd.server.archive.delete_failing", "1"),
    ];

    // etcd has none of these: it does not verify its database when reading.
    private IEnumerable<Metric> Integrity()
    {
        IntegrityMetrics integrity = _metrics.Integrity;
        MvccStore store = api.Reads.Store;
        return
        [
            Counter("etcd_store_damages_total", "The total number of corruptions found in the store.", () => integrity.Corruptions.Value)
                .As("etcd.server.store.damages", "{place}"),
            Counter(
                "etcd_store_repairs_total",
                "The total number of store repairs, by the source of the data.",
                () => [new(integrity.RepairsFromMemory.Value, ("source", "memory")), new(integrity.RepairsFromMembers.Value, ("source", "member"))])
                .As("etcd.server.store.repairs", "{repair}"),
            Counter("etcd_store_repair_failures_total", "The total number of failed store repairs.", () => integrity.RepairFailures.Value)
                .As("etcd.server.store.repair_failures", "{try}"),
            Counter("etcd_store_scrubbed_bytes_total", "The total number of store bytes read for verification.", () => store.ScrubbedBytes)
                .As("etcd.server.store.scrubbed", "By"),
            Counter("etcd_store_scrubs_total", "Completed verifications of the whole store.", () => store.Scrubs)
                .As("etcd.server.store.scrubs", "{pass}"),
        ];
    }

    private IEnumerable<Metric> Store()
    {
        StoreMetrics done = _metrics.Store;
        MvccStore store = api.Reads.Store;
        return
        [
            Counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.", () => done.Ranges.Value),
            Counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", () => done.Puts),
            Counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", () => done.Deletes),
            Counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.", () => done.Txns),
            Gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "The total size of put kv pairs seen by this member.", () => done.PutBytes),
            Gauge(
                "etcd_mvcc_db_total_size_in_bytes",
                "Total size of the underlying database physically allocated in bytes.",
                () => api.Status.StoreBytes).As("etcd.server.store.size", "By"),
            // The name up to etcd 3.4, still used by old dashboards such as Grafana's 3070.
            Gauge(
                "etcd_debugging_mvcc_db_total_size_in_bytes",
                "Total size of the underlying database physically allocated in bytes.",
                () => api.Status.StoreBytes),
            Gauge(
                "etcd_mvcc_db_total_size_in_use_in_bytes",
                "Total size of the underlying database logically in use in bytes.",
                () => api.Status.StoreBytesInUse).As("etcd.server.store.size_in_use", "By"),
            Gauge("etcd_mvcc_db_open_read_transactions", "The number of currently open read transactions", () => store.OpenReads),
            Gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", () => Keys(store)).As("etcd.server.store.keys", "{key}"),
            Gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", () => store.CurrentRevision),
            Gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.", () => store.CompactRevision),
            Counter(
                "etcd_server_auth_failures_total",
                "Refused sign-ins and external tokens, and abandoned password checks.",
                () => api.Metrics.SignInFailures.Value)
                .As("etcd.server.auth.failures", "{failure}"),
            Counter(
                "etcd_server_auth_issuer_failures_total",
                "Failures to fetch an issuer's signing keys, or to reload --auth-issuers.",
                () => api.Metrics.IssuerFailures.Value)
                .As("etcd.server.auth.issuer.failures", "{failure}"),
            Gauge("etcd_debugging_auth_revision", "The current revision of auth store.", () => api.Auth.Current.Revision),
            .. Compactions(store),
            Histogram("etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.", _metrics.Hashes),
            Histogram(
                "etcd_mvcc_hash_rev_duration_seconds",
                "The latency distribution of storage hash by revision operation.",
                _metrics.HistoryHashes),
        ];
    }

    private IEnumerable<Metric> Quota()
    {
        SpaceQuota quota = _metrics.Quota;
        AdmissionControl admission = api.Admission;
        return
        [
            Gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", () => quota.Bytes)
                .As("etcd.server.quota.limit", "By"),
            new Metric(MetricKind.Gauge, null, "Used part of the quota.", () => [new(quota.UsedBytes)]).As("etcd.server.quota.used", "By"),
            new Metric(MetricKind.Gauge, null, "Used fraction of the quota.", () => [new(quota.UsedShare)])
                .As("etcd.server.quota.used_share", "1"),
            new Metric(MetricKind.Gauge, null, "1 if at least 80 % of the quota is used.", () => [new(quota.IsNearlyFull ? 1 : 0)])
                .As("etcd.server.quota.nearly_full", "1"),
            Gauge("etcd_server_memory_heap_limit_bytes", "Limit of the managed heap.", () => admission.Budget.HeapBytes)
                .As("etcd.server.memory.heap.limit", "By"),
            Gauge("etcd_server_memory_clients_bytes", "Memory reserved for connections, calls and watchers.", () => admission.UsedBytes)
                .As("etcd.server.memory.clients.used", "By"),
            Gauge("etcd_server_memory_clients_limit_bytes", "Memory that connections, calls and watchers may reserve.", () => admission.LimitBytes)
                .As("etcd.server.memory.clients.limit", "By"),
            Counter(
                "etcd_server_refusals_total",
                "Calls, connections and watches that were refused or evicted, by the limit that they reached.",
                () => admission.RefusalRecorder.All.Select(static counted => new Sample(counted.Count, ("reason", counted.Reason))))
                .As("etcd.server.refusals", "{refusal}"),
            Gauge("etcd_server_memory_index_bytes", "Memory used or reserved for the key index and the leases.", () => quota.IndexBytes)
                .As("etcd.server.memory.index.used", "By"),
            Gauge("etcd_server_memory_index_limit_bytes", "Index memory at which NOSPACE is raised.", () => quota.IndexBytesMax)
                .As("etcd.server.memory.index.limit", "By"),
            Gauge("etcd_server_memory_metadata_bytes", "Memory counted for users, roles, members and alarms.", () => api.Metadata.UsedBytes)
                .As("etcd.server.memory.metadata.used", "By"),
            Gauge("etcd_server_memory_metadata_limit_bytes", "Metadata memory at which new users and roles are refused.", () => api.Metadata.BytesMax)
                .As("etcd.server.memory.metadata.limit", "By"),
        ];
    }

    private IEnumerable<Metric> Compactions(MvccStore store) =>
    [
        Gauge("etcd_server_auto_compaction_enabled", "1 if --auto-compaction-retention is set.", () => _metrics.CompactsAutomatically ? 1 : 0),
        Counter("etcd_debugging_mvcc_db_compaction_keys_total", "Total number of db keys compacted.", () => store.DroppedVersions),
        Gauge(
            "etcd_debugging_mvcc_db_compaction_last",
            "The unix time of the last db compaction. Resets to 0 on start.",
            () => _metrics.Compactions.LastEnded),
        Histogram(
            "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
            "Bucketed histogram of db compaction pause duration.",
            _metrics.Compactions.Pauses),
        Histogram(
            "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
            "Bucketed histogram of db compaction total duration.",
            _metrics.Compactions.Totals),
    ];

    /// <summary>The number of keys, counted by the index.</summary>
    private static long Keys(MvccStore store)
    {
        var counted = new RangeResult();
        store.Range(new RangeQuery { Key = "\0"u8, RangeEnd = "\0"u8, CountOnly = true }, counted);
        return counted.Count;
    }

    private IEnumerable<Metric> Watches()
    {
        WatchMetrics watches = api.Watches.Metrics;
        return
        [
            Gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.", () => watches.Streams),
            Gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", () => watches.Watchers)
                .As("etcd.server.watch.active", "{watch}"),
            Gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.", () => watches.SlowWatchers)
                .As("etcd.server.watch.slow", "{watch}"),
            Gauge("etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.", () => watches.PendingEvents),
            Counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.", () => watches.EventsSent)
                .As("etcd.server.watch.events", "{event}"),
            Histogram(
                "etcd_debugging_watch_apply_held_duration_seconds",
                "Time that the apply thread spent handing a batch of events to the watchers.",
                watches.ApplyHeld),
            Counter(
                "etcd_debugging_watch_apply_preempted_total",
                "Hand-overs of events left out of etcd_debugging_watch_apply_held_duration_seconds, because the OS preempted the apply thread.",
                () => watches.ApplyPreempted.Value),
            Histogram(
                "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
                "The total duration in seconds of running through the send loop watch stream response all events.",
                _metrics.Grpc.WatchSends),
            Histogram(
                "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
                "The average duration in seconds of running through the send loop watch stream response, per event.",
                _metrics.Grpc.WatchSendsPerEvent),
            Histogram(
                "etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
                "The total duration in seconds of running through the send loop control stream response.",
                _metrics.Grpc.WatchControlSends),
            Histogram(
                "etcd_debugging_server_watch_send_loop_progress_duration_seconds",
                "The total duration in seconds of running through the progress loop control stream response.",
                _metrics.Grpc.WatchProgressSends),
        ];
    }

    private IEnumerable<Metric> Leases()
    {
        LeaseManager manager = api.Leases;
        LeaseMetrics leases = manager.Metrics;
        return
        [
            new Metric(MetricKind.Gauge, null, "Leases that exist.", () => [new(manager.Count)]).As("etcd.server.lease.active", "{lease}"),
            Counter("etcd_debugging_lease_granted_total", "The total number of granted leases.", () => leases.Granted.Value),
            Counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.", () => leases.Revoked.Value),
            Counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.", () => leases.Renewed.Value),
            Histogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", leases.Ttls),
            Counter(
                "etcd_debugging_server_lease_expired_total", "The total number of expired leases.", () => _metrics.Node.LeasesExpired.Value)
                .As("etcd.server.lease.expired", "{lease}"),
        ];
    }
}
