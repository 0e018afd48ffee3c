# Prometheus alerts for a cluster, of this server or of the original etcd. Scrape each cluster as a job of its own.
groups:
  - name: etcd
    rules:
      - alert: EtcdNoLeader
        expr: etcd_server_has_leader == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no leader"
          description: >-
            The member has seen no leader for a minute. If this is true of most members, the cluster accepts no writes. Check that a majority of the
            members runs and that they reach each other.

      # The original etcd lacks this metric. A stall that comes and goes keeps the alert firing.
      - alert: EtcdMemberStalled
        expr: max_over_time(etcd_server_unavailable{cause!~"no_leader|diverged|rolled_back"}[1m]) == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is stalled ({{ $labels.cause }})"
          description: >-
            The member refuses writes and linearizable reads. Check its disk if the cause is disk or apply, and its link to the leader
            if the cause is behind.

      # Only with --auto-bootstrap; otherwise the process exits. A rolled-back member usually replaces itself within seconds.
      - alert: EtcdWrongHistory
        expr: etcd_server_unavailable{cause=~"diverged|rolled_back"} == 1
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "The data of {{ $labels.instance }} does not fit its cluster ({{ $labels.cause }})"
          description: >-
            Volumes were restored from older copies. The member does not serve, and may have the newest data. Keep its volume, and read its log.

      # A leader that stops properly hands over, which is one change. Three members can be restarted in turn without an alert.
      - alert: EtcdLeaderChanges
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total[15m])) >= 4
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} changed its leader {{ $value | printf \"%.0f\" }} times in 15 minutes"
          description: >-
            Nobody can write while a leader is elected. The usual causes are a slow disk, a busy processor, and a network that loses packets.

      - alert: EtcdSlowWalSync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.01
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} waits {{ $value | humanizeDuration }} for its log"
          description: >-
            One in a hundred syncs of the write-ahead log takes longer than this; the limit is 10 ms. Every write waits for a sync. Give the log a
            faster disk, or one that nothing else uses (--wal-dir).

      - alert: EtcdSlowCommit
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(etcd_disk_backend_commit_duration_seconds_bucket[5m]))) > 0.025
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to commit"
          description: >-
            One in a hundred commits to the store takes longer than this; the limit is 25 ms. Look for a slow disk, a busy processor, and very large
            transactions.

      # A negative quota means that there is none.
      - alert: EtcdStoreNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes / (etcd_server_quota_backend_bytes > 0) > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its quota"
          description: >-
            When the quota is reached, the cluster accepts only reads and deletions. Compact the history and defragment, or restart the members with a
            larger --quota-backend-bytes.

      - alert: EtcdSlowPeer
        expr: histogram_quantile(0.99, sum by (job, instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket[5m]))) > 0.15
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to reach member {{ $labels.To }}"
          description: >-
            One in a hundred round trips takes longer than this; the limit is 150 ms. Writes wait for a majority of the members. If the members are far
            apart, raise --heartbeat-interval and --election-timeout.

      # Only the leader writes the archive. The others have 0, and members without --archive have nothing.
      - alert: EtcdArchiveBehind
        expr: etcd_server_archive_lag_seconds > 60
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The archive of {{ $labels.job }} is {{ $value | humanizeDuration }} behind"
          description: >-
            If the cluster were lost now, the newest writes would be lost with it. The log of {{ $labels.instance }} says why the archive cannot be
            written.

      # The value is +Inf while nothing can be restored. Raise "for" if a full copy of your store takes longer.
      - alert: EtcdArchiveNotRestorable
        expr: max by (job) (etcd_server_archive_restorable_age_seconds) > 300
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The archive of {{ $labels.job }} has no recent restorable point"
          description: >-
            The archive is unreachable or has lost objects. The leader's log names the cause. Save a snapshot now.

      # Lower the threshold if your certificates are short-lived.
      - alert: EtcdCertificateExpiring
        expr: etcd_server_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "A certificate in --{{ $labels.flag }} of {{ $labels.instance }} expires soon or is unusable"
          description: >-
            Renew the certificate, or remove a retired CA from the bundle. If the metric is 0, the file is unreadable or does not match its key.

      - alert: EtcdAuditRecordsDropped
        expr: increase(etcd_server_audit_dropped_records_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has dropped audit records"
          description: The audit log has a gap. Check whether the output of --audit-log is full or slow.
