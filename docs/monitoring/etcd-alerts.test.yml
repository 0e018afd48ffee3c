# promtool test rules etcd-alerts.test.yml
# Each alert is tried with a case that fires and one, just below the limit, that does not.
rule_files:
  - etcd-alerts.yml
evaluation_interval: 1m

tests:
  - name: no leader
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="etcd", instance="a"}
        values: 1 1 0 0 0 0
      - series: etcd_server_has_leader{job="etcd", instance="b"}
        values: 1 1 0 1 1 1
    alert_rule_test:
      - alertname: EtcdNoLeader
        eval_time: 2m
      - alertname: EtcdNoLeader
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, instance: a}
            exp_annotations:
              summary: a has no leader
              description: >-
                The member has seen no leader for a minute. If this is true of most members, the cluster accepts no writes. Check that a majority of
                the members runs and that they reach each other.

  - name: stalled member
    interval: 30s
    input_series:
      - series: etcd_server_unavailable{job="etcd", instance="a", cause="disk"}
        values: 0 0 1x8
      - series: etcd_server_unavailable{job="etcd", instance="b", cause="disk"}
        values: 0 0 1 0x7
      - series: etcd_server_unavailable{job="etcd", instance="c", cause="no_leader"}
        values: 1x10
    alert_rule_test:
      - alertname: EtcdMemberStalled
        eval_time: 2m
      - alertname: EtcdMemberStalled
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a, cause: disk}
            exp_annotations:
              summary: a is stalled (disk)
              description: >-
                The member refuses writes and linearizable reads. Check its disk if the cause is disk or apply, and its link to the leader
                if the cause is behind.

  - name: leader changes
    interval: 1m
    input_series:
      # All members see each change. Those of the first cluster are restarted in turn, which sets their counters back.
      - series: etcd_server_leader_changes_seen_total{job="restarted", instance="a"}
        values: 5x20 1 2 3x20
      - series: etcd_server_leader_changes_seen_total{job="restarted", instance="b"}
        values: 5x20 6 1 2x20
      - series: etcd_server_leader_changes_seen_total{job="restless", instance="a"}
        values: 5x20 6 7 8 9x20
      - series: etcd_server_leader_changes_seen_total{job="restless", instance="b"}
        values: 2x20 3 4 5 6x20
    alert_rule_test:
      - alertname: EtcdLeaderChanges
        eval_time: 19m
      - alertname: EtcdLeaderChanges
        eval_time: 25m
        exp_alerts:
          - exp_labels: {severity: warning, job: restless}
            exp_annotations:
              summary: restless changed its leader 4 times in 15 minutes
              description: >-
                Nobody can write while a leader is elected. The usual causes are a slow disk, a busy processor, and a network that loses packets.
      - alertname: EtcdLeaderChanges
        eval_time: 40m

  - name: write-ahead log
    interval: 1m
    input_series:
      # Of a hundred syncs a minute, two take 8 to 16 ms on a, and half a one on b.
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="0.008"}
        values: 0+98x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="0.016"}
        values: 0+100x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="a", le="+Inf"}
        values: 0+100x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="b", le="0.008"}
        values: 0+99.5x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="b", le="0.016"}
        values: 0+100x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="etcd", instance="b", le="+Inf"}
        values: 0+100x30
    alert_rule_test:
      - alertname: EtcdSlowWalSync
        eval_time: 5m
      - alertname: EtcdSlowWalSync
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a waits 12ms for its log
              description: >-
                One in a hundred syncs of the write-ahead log takes longer than this; the limit is 10 ms. Every write waits for a sync. Give the log a
                faster disk, or one that nothing else uses (--wal-dir).

  - name: commit
    interval: 1m
    input_series:
      - series: etcd_disk_backend_commit_duration_seconds_bucket{job="etcd", instance="a", le="0.016"}
        values: 0+98x30
      - series: etcd_disk_backend_commit_duration_seconds_bucket{job="etcd", instance="a", le="0.064"}
        values: 0+100x30
      - series: etcd_disk_backend_commit_duration_seconds_bucket{job="etcd", instance="a", le="+Inf"}
        values: 0+100x30
      - series: etcd_disk_backend_commit_duration_seconds_bucket{job="etcd", instance="b", le="0.016"}
        values: 0+99.5x30
      - series: etcd_disk_backend_commit_duration_seconds_bucket{job="etcd", instance="b", le="0.064"}
        values: 0+100x30
      - series: etcd_disk_backend_commit_duration_seconds_bucket{job="etcd", instance="b", le="+Inf"}
        values: 0+100x30
    alert_rule_test:
      - alertname: EtcdSlowCommit
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a takes 40ms to commit
              description: >-
                One in a hundred commits to the store takes longer than this; the limit is 25 ms. Look for a slow disk, a busy processor, and very
                large transactions.

  - name: size
    interval: 1m
    input_series:
      - series: etcd_server_quota_backend_bytes{job="etcd", instance="a"}
        values: 1000x30
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="a"}
        values: 850x30
      - series: etcd_server_quota_backend_bytes{job="etcd", instance="b"}
        values: 1000x30
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="b"}
        values: 800x30
      - series: etcd_server_quota_backend_bytes{job="etcd", instance="without quota"}
        values: -1x30
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="without quota"}
        values: 5000x30
    alert_rule_test:
      - alertname: EtcdStoreNearlyFull
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a has used 85% of its quota
              description: >-
                When the quota is reached, the cluster accepts only reads and deletions. Compact the history and defragment, or restart the members
                with a larger --quota-backend-bytes.

  - name: round trip
    interval: 1m
    input_series:
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", To="1", le="0.1"}
        values: 0+2x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", To="1", le="0.2"}
        values: 0+2x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", To="1", le="+Inf"}
        values: 0+2x30
      # One way is slow, the other one is not.
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", To="2", le="0.1"}
        values: 0x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", To="2", le="0.2"}
        values: 0+2x30
      - series: etcd_network_peer_round_trip_time_seconds_bucket{job="etcd", instance="a", To="2", le="+Inf"}
        values: 0+2x30
    alert_rule_test:
      - alertname: EtcdSlowPeer
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a, To: "2"}
            exp_annotations:
              summary: a needs 199ms to reach member 2
              description: >-
                One in a hundred round trips takes longer than this; the limit is 150 ms. Writes wait for a majority of the members. If the members
                are far apart, raise --heartbeat-interval and --election-timeout.

  - name: archive
    interval: 1m
    input_series:
      # The archive of the first cluster is away from the second minute on; that of the other one is slow for a while.
      - series: etcd_server_archive_lag_seconds{job="etcd", instance="a"}
        values: 1 1 60+60x10
      - series: etcd_server_archive_lag_seconds{job="etcd", instance="b"}
        values: 0x12
      - series: etcd_server_archive_lag_seconds{job="slow", instance="c"}
        values: 1 61 121 181 241 1x8
    alert_rule_test:
      - alertname: EtcdArchiveBehind
        eval_time: 7m
      - alertname: EtcdArchiveBehind
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: The archive of etcd is 8m 0s behind
              description: >-
                If the cluster were lost now, the newest writes would be lost with it. The log of a says why the archive cannot be written.

  - name: restorable
    interval: 1m
    input_series:
      # The first archive's root vanishes, and the leader changes meanwhile. The other is emptied and copied again.
      - series: etcd_server_archive_restorable_age_seconds{job="etcd", instance="a"}
        values: 5 5 Inf Inf Inf stale
      - series: etcd_server_archive_restorable_age_seconds{job="etcd", instance="b"}
        values: _ _ _ _ _ Inf Inf Inf Inf
      - series: etcd_server_archive_restorable_age_seconds{job="emptied", instance="c"}
        values: 5 5 Inf Inf 5x5
    alert_rule_test:
      - alertname: EtcdArchiveNotRestorable
        eval_time: 6m
      - alertname: EtcdArchiveNotRestorable
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd}
            exp_annotations:
              summary: The archive of etcd has no recent restorable point
              description: >-
                The archive is unreachable or has lost objects. The leader's log names the cause. Save a snapshot now.

  - name: certificates
    interval: 1m
    input_series:
      # 13 days; 15 days, with a scrape in the middle of a renewal.
      - series: etcd_server_certificate_expiry_timestamp_seconds{job="etcd", instance="a", flag="cert-file"}
        values: 1123200x20
      - series: etcd_server_certificate_expiry_timestamp_seconds{job="etcd", instance="b", flag="cert-file"}
        values: 1296000x18 0 0
    alert_rule_test:
      - alertname: EtcdCertificateExpiring
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a, flag: cert-file}
            exp_annotations:
              summary: A certificate in --cert-file of a expires soon or is unusable
              description: >-
                Renew the certificate, or remove a retired CA from the bundle. If the metric is 0, the file is unreadable or does not match its key.

  - name: dropped audit records
    interval: 1m
    input_series:
      - series: etcd_server_audit_dropped_records_total{job="etcd", instance="a"}
        values: 0x4 1x25
      - series: etcd_server_audit_dropped_records_total{job="etcd", instance="restarted"}
        values: 7x4 0x25
    alert_rule_test:
      - alertname: EtcdAuditRecordsDropped
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a has dropped audit records
              description: The audit log has a gap. Check whether the output of --audit-log is full or slow.
      - alertname: EtcdAuditRecordsDropped
        eval_time: 25m

  - name: a wrong history
    interval: 1m
    input_series:
      - series: etcd_server_unavailable{job="etcd", instance="a", cause="diverged"}
        values: 1x10
    alert_rule_test:
      - alertname: EtcdWrongHistory
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, instance: a, cause: diverged}
            exp_annotations:
              summary: The data of a does not fit its cluster (diverged)
              description: >-
                Volumes were restored from older copies. The member does not serve, and may have the newest data. Keep its volume, and read its log.
      - alertname: EtcdMemberStalled
        eval_time: 5m
