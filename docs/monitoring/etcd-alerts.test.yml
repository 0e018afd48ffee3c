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
                if the cause is behind. If the cause is data_directory, run etcdctl diagnose before you restart it.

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
                Nobody can write while a leader is elected. The usual causes are a slow disk, high CPU load, and a network that loses packets.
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
                faster disk, or one that nothing else uses.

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
                One in a hundred commits to the store takes longer than this; the limit is 25 ms. Look for a slow disk, high CPU load, and very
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

  - name: another history runs beside the cluster, and has written its archive
    interval: 1h
    input_series:
      - series: etcd_server_origin_timestamp_seconds{job="etcd", instance="a", origin="archive_conflict"}
        values: 0x30
      - series: etcd_server_conflicting_peers{job="etcd", instance="a"}
        values: 1 1 0x28
    alert_rule_test:
      - alertname: EtcdHistoryConflict
        eval_time: 62m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd}
            exp_annotations:
              summary: Members of etcd have different histories
              description: They refuse each other, and both sides may serve. Keep all volumes. Their logs and etcdctl diagnose show both sides.
      - alertname: EtcdHistoryConflict
        eval_time: 122m
      - alertname: EtcdArchiveConflict
        eval_time: 23h
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd}
            exp_annotations:
              summary: The archive of etcd has writes that the cluster lacks
              description: >-
                A copy shares the archive, or the volumes were rolled back. The cluster serves, but will wait after a full restart. Run etcdctl diagnose.
      - alertname: EtcdArchiveConflict
        eval_time: 25h

  - name: a healthy cluster of one raises nothing
    interval: 1m
    input_series:
      - series: up{job="etcd", instance="a"}
        values: 1x60
      - series: etcd_server_has_leader{job="etcd", instance="a"}
        values: 1x60
      - series: etcd_cluster_failure_tolerance{job="etcd", instance="a"}
        values: 0x60
      - series: etcd_cluster_voters{job="etcd", instance="a"}
        values: 1x60
      - series: etcd_server_state{job="etcd", instance="a", state="running"}
        values: 1x60
      - series: etcd_server_state{job="etcd", instance="a", state="waiting"}
        values: 0x60
      - series: etcd_server_state{job="etcd", instance="a", state="removed"}
        values: 0x60
      - series: etcd_cluster_member_connected{job="etcd", instance="a", member_id="1", member_name="a"}
        values: 1x60
      - series: up{job="shop", instance="x"}
        values: 0x60
    promql_expr_test:
      - expr: ALERTS
        eval_time: 60m

  - name: one member is down, then all are, beside a cluster with the same job
    interval: 1m
    input_series:
      - series: up{job="etcd", instance="a", namespace="one"}
        values: 1 0x10
      - series: up{job="etcd", instance="b", namespace="one"}
        values: 1x5 0x5
      - series: up{job="etcd", instance="a", namespace="two"}
        values: 1 0 0 1x8
    alert_rule_test:
      - alertname: EtcdMemberDown
        eval_time: 3m
      - alertname: EtcdMemberDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, namespace: one, instance: a}
            exp_annotations:
              summary: a does not respond
              description: The member is down, or Prometheus cannot reach it. Read its log, and start or replace it.
      - alertname: EtcdClusterDown
        eval_time: 6m
      - alertname: EtcdClusterDown
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, namespace: one}
            exp_annotations:
              summary: No member of etcd responds
              description: The cluster is down, or Prometheus cannot reach it. Start the members, and read their logs.

  - name: the targets of one cluster vanish, and then all
    interval: 1m
    input_series:
      - series: up{job="etcd-1", instance="a"}
        values: 1 1 stale
      - series: etcd_server_has_leader{job="etcd-1", instance="a"}
        values: 1 1 stale
      - series: up{job="etcd-2", instance="a"}
        values: 1x20 stale
      - series: etcd_server_has_leader{job="etcd-2", instance="a"}
        values: 1x20 stale
    alert_rule_test:
      - alertname: EtcdClusterAbsent
        eval_time: 3m
      - alertname: EtcdClusterAbsent
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd-1}
            exp_annotations:
              summary: Prometheus has no target for etcd-1
              description: >-
                No other alert can fire for this cluster. Its members are gone, service discovery does not find them, or the name of the job
                lacks "etcd".
      - alertname: EtcdClusterAbsent
        eval_time: 7h
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Prometheus has no target for etcd
              description: >-
                No other alert can fire for this cluster. Its members are gone, service discovery does not find them, or the name of the job
                lacks "etcd".

  - name: no quorum, with and without data, beside a cluster that has one
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="etcd", instance="a", cluster="lost"}
        values: 1 0x5
      - series: etcd_server_state{job="etcd", instance="a", cluster="empty", state="waiting"}
        values: _ 1x5
      - series: etcd_server_has_leader{job="etcd", instance="a", cluster="well"}
        values: 0x6
      - series: etcd_server_has_leader{job="etcd", instance="b", cluster="well"}
        values: 1x6
    alert_rule_test:
      - alertname: EtcdNoQuorum
        eval_time: 1m
      - alertname: EtcdNoQuorum
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, cluster: lost}
            exp_annotations:
              summary: etcd has no quorum
              description: >-
                No member that responds has a leader, so the cluster accepts no writes. Start or reconnect the members, or recover the
                cluster.
          - exp_labels: {severity: critical, job: etcd, cluster: empty}
            exp_annotations:
              summary: etcd has no quorum
              description: >-
                No member that responds has a leader, so the cluster accepts no writes. Start or reconnect the members, or recover the
                cluster.

  - name: two of five voters are gone for good; in another cluster one is cut off
    interval: 1m
    input_series:
      - series: etcd_server_has_leader{job="etcd", instance="a"}
        values: 1x10
      - series: etcd_cluster_voters{job="etcd", instance="a"}
        values: 5x10
      - series: etcd_cluster_failure_tolerance{job="etcd", instance="a"}
        values: 2 0x9
      - series: etcd_cluster_member_connected{job="etcd", instance="a", member_id="e5", member_name="e"}
        values: 1 0x9
      - series: etcd_server_has_leader{job="etcd-2", instance="a"}
        values: 1x10
      - series: etcd_cluster_voters{job="etcd-2", instance="a"}
        values: 5x10
      - series: etcd_cluster_failure_tolerance{job="etcd-2", instance="a"}
        values: 1x10
      - series: etcd_server_has_leader{job="etcd-2", instance="b"}
        values: 0x10
      - series: etcd_cluster_voters{job="etcd-2", instance="b"}
        values: 5x10
      - series: etcd_cluster_failure_tolerance{job="etcd-2", instance="b"}
        values: -2x10
      - series: etcd_cluster_member_connected{job="etcd-2", instance="b", member_id="a1", member_name="a"}
        values: 0x10
    alert_rule_test:
      - alertname: EtcdNoFailureTolerance
        eval_time: 5m
      - alertname: EtcdNoFailureTolerance
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd}
            exp_annotations:
              summary: etcd cannot lose another member
              description: >-
                The next failure or restart stops all writes. Bring the missing voters back, or remove those that are gone for good. Do not
                upgrade now.
      - alertname: EtcdMemberUnreachable
        eval_time: 3m
      - alertname: EtcdMemberUnreachable
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, member_id: e5, member_name: e}
            exp_annotations:
              summary: Member e of etcd is unreachable
              description: >-
                Another member has no connection to it. Start it, check the network and the peer certificates, or remove it if it is gone for
                good.

  - name: restarts
    interval: 1m
    input_series:
      - series: process_start_time_seconds{job="etcd", instance="a"}
        values: 1 2 3 4x5
      - series: process_start_time_seconds{job="etcd", instance="b"}
        values: 1 2 3x6
      - series: process_start_time_seconds{job="shop", instance="x"}
        values: 1+1x8
    alert_rule_test:
      - alertname: EtcdMemberRestarting
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a keeps restarting
              description: >-
                The member has started three times in 15 minutes. Read the end of its previous log; the usual causes are a failing disk and
                the memory limit.

  - name: members that take no part
    interval: 1m
    input_series:
      - series: etcd_server_state{job="etcd", instance="a", state="waiting"}
        values: 1 0 1 0 1 0 1 0
      - series: etcd_server_state{job="etcd", instance="a", state="recovering"}
        values: 0 1 0 1 0 1 0 1
      - series: etcd_server_state{job="etcd", instance="b", state="waiting"}
        values: 1 1 0x5
      - series: etcd_server_state{job="etcd", instance="c", state="removed"}
        values: 1x7
      - series: etcd_server_state{job="etcd", instance="b", state="removed"}
        values: 0x7
    alert_rule_test:
      - alertname: EtcdMemberWaiting
        eval_time: 4m
      - alertname: EtcdMemberWaiting
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a waits to found, join or recover a cluster
              description: The member serves nothing. Its log says what it waits for.
      - alertname: EtcdMemberRemoved
        eval_time: 4m
      - alertname: EtcdMemberRemoved
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: c, state: removed}
            exp_annotations:
              summary: c was removed from its cluster and is idle
              description: >-
                Its volume has a member ID that was removed or replaced. Delete the volume to let it join again, or stop it for good.

  - name: alarms, which every member reports
    interval: 1m
    input_series:
      - series: etcd_debugging_server_alarms{job="etcd", instance="a", server_id="a1", alarm_type="NOSPACE"}
        values: 1 1 stale
      - series: etcd_debugging_server_alarms{job="etcd", instance="b", server_id="a1", alarm_type="NOSPACE"}
        values: 1 1 stale
      - series: etcd_debugging_server_alarms{job="etcd", instance="a", server_id="b2", alarm_type="CORRUPT"}
        values: _ _ 1
      - series: etcd_debugging_server_alarms{job="etcd", instance="b", server_id="b2", alarm_type="CORRUPT"}
        values: _ _ 1
    alert_rule_test:
      - alertname: EtcdNoSpace
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd}
            exp_annotations:
              summary: etcd is full and refuses writes
              description: >-
                The store has reached its quota, or the index its memory limit. Delete keys, compact and defragment, and then disarm the
                alarm.
      - alertname: EtcdNoSpace
        eval_time: 2m
      - alertname: EtcdCorrupt
        eval_time: 1m
      - alertname: EtcdCorrupt
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: etcd, server_id: b2}
            exp_annotations:
              summary: A corruption alarm names member b2 of etcd
              description: The cluster refuses writes. Run "etcdctl diagnose" to see which member to replace; it may be the leader.

  - name: failures and refusals that persist, and bursts that do not
    interval: 1m
    input_series:
      - series: etcd_server_proposals_failed_total{job="etcd", instance="a"}
        values: 0+1x12
      - series: etcd_server_proposals_failed_total{job="etcd", instance="b"}
        values: 0 500x11
      - series: etcd_server_refusals_total{job="etcd", instance="a", reason="memory"}
        values: 0+1x12
      - series: etcd_server_refusals_total{job="etcd", instance="a", reason="calls"}
        values: 0 500x11
    alert_rule_test:
      - alertname: EtcdWritesFailing
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: Writes keep failing on a
              description: Writes time out or are refused. Check the disks, and the link from this member to the leader.
      - alertname: EtcdRefusingClients
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a, reason: memory}
            exp_annotations:
              summary: a keeps refusing clients (memory)
              description: Clients keep reaching a limit. The log names the client and gives advice.

  - name: the reserve
    interval: 1m
    input_series:
      - series: etcd_server_quota_reserve_in_use{job="full", instance="a"}
        values: 0 0 1
      - series: etcd_server_quota_reserve_in_use{job="refusing", instance="b"}
        values: 0 0 0
      - series: etcd_server_refusals_total{job="refusing", instance="b", reason="reserve"}
        values: 0 0 7
      - series: etcd_server_quota_reserve_in_use{job="fine", instance="c"}
        values: 0 0 0
      - series: etcd_server_refusals_total{job="fine", instance="c", reason="reserve"}
        values: 7 7 7
    alert_rule_test:
      - alertname: EtcdReserveInUse
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: full}
            exp_annotations:
              summary: full is nearly full and accepts only small leased writes
              description: Locks and leases still work. Find the writer with etcdctl top, and then delete keys and compact.
          - exp_labels: {severity: critical, job: refusing}
            exp_annotations:
              summary: refusing is nearly full and accepts only small leased writes
              description: Locks and leases still work. Find the writer with etcdctl top, and then delete keys and compact.

  - name: lag
    interval: 1m
    input_series:
      - series: etcd_server_peer_lag_entries{job="etcd", instance="a", To="b2"}
        values: 10001x10
      - series: etcd_server_peer_lag_entries{job="etcd", instance="a", To="c3"}
        values: 10000x10
    alert_rule_test:
      - alertname: EtcdMemberLagging
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a, To: b2}
            exp_annotations:
              summary: Member b2 of etcd lags behind the leader
              description: If another member fails, writes wait until this one has caught up. Check its disk and its link to the leader.

  - name: memory
    interval: 1m
    input_series:
      - series: etcd_server_memory_index_bytes{job="etcd", instance="a"}
        values: 81x5
      - series: etcd_server_memory_index_limit_bytes{job="etcd", instance="a"}
        values: 100x5
      - series: etcd_server_memory_index_bytes{job="etcd", instance="b"}
        values: 80x5
      - series: etcd_server_memory_index_limit_bytes{job="etcd", instance="b"}
        values: 100x5
      - series: etcd_server_memory_metadata_bytes{job="etcd", instance="a"}
        values: 81x5
      - series: etcd_server_memory_metadata_limit_bytes{job="etcd", instance="a"}
        values: 100x5
      - series: etcd_server_memory_metadata_bytes{job="etcd", instance="b"}
        values: 80x5
      - series: etcd_server_memory_metadata_limit_bytes{job="etcd", instance="b"}
        values: 100x5
    alert_rule_test:
      - alertname: EtcdIndexNearlyFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a has used 81% of its index memory
              description: >-
                When the index is full, the cluster accepts only reads and deletions. Delete keys and compact, or raise the memory limit of
                all members.
      - alertname: EtcdMetadataNearlyFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a has used 81% of its memory for users and roles
              description: >-
                When it is full, new users, roles and permissions are refused. Delete some, or raise the memory limit of all members.

  - name: disk space
    interval: 1m
    input_series:
      - series: etcd_disk_free_bytes{job="etcd", instance="a", directory="wal"}
        values: 267386880x5
      - series: etcd_disk_free_bytes{job="etcd", instance="a", directory="data"}
        values: 268435456x5
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="a"}
        values: 1000x5
      - series: etcd_disk_free_bytes{job="etcd", instance="b", directory="wal"}
        values: 268435456x5
      - series: etcd_disk_free_bytes{job="etcd", instance="b", directory="data"}
        values: 2147483648x5
      - series: etcd_mvcc_db_total_size_in_bytes{job="etcd", instance="b"}
        values: 1073741824x5
    alert_rule_test:
      - alertname: EtcdDiskNearlyFull
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a, directory: wal}
            exp_annotations:
              summary: a has 255MiB of disk space left (wal)
              description: >-
                The member stops when its log cannot grow, and it needs 2.1 times its store to receive a snapshot. Free space, or enlarge the
                volume.
          - exp_labels: {severity: warning, job: etcd, instance: b, directory: data}
            exp_annotations:
              summary: b has 2GiB of disk space left (data)
              description: >-
                The member stops when its log cannot grow, and it needs 2.1 times its store to receive a snapshot. Free space, or enlarge the
                volume.

  - name: corruption, found while running and at startup
    interval: 1m
    input_series:
      - series: etcd_store_damages_total{job="etcd", instance="a"}
        values: 0x70 1x10
      - series: etcd_store_damages_total{job="etcd", instance="b"}
        values: _x70 1x10
      - series: etcd_store_damages_total{job="etcd", instance="c"}
        values: 1x80
    alert_rule_test:
      - alertname: EtcdStoreDamaged
        eval_time: 75m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a has found corrupt data on its disk
              description: The member repairs itself from the others if it can. Read its log, and replace the disk if this recurs.
          - exp_labels: {severity: warning, job: etcd, instance: b}
            exp_annotations:
              summary: b has found corrupt data on its disk
              description: The member repairs itself from the others if it can. Read its log, and replace the disk if this recurs.

  - name: deletes from the archive fail
    interval: 1m
    input_series:
      - series: etcd_server_archive_delete_failing{job="etcd", instance="a"}
        values: 1x30
      - series: etcd_server_archive_delete_failing{job="etcd-2", instance="a"}
        values: 1x10 0x20
    alert_rule_test:
      - alertname: EtcdArchiveCannotDelete
        eval_time: 29m
      - alertname: EtcdArchiveCannotDelete
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd}
            exp_annotations:
              summary: Nothing can be deleted from the archive of etcd
              description: Backups continue, but the archive grows without limit. Allow the members to delete from it.

  - name: sign-ins fail across members, and a few typos do not count
    interval: 1m
    input_series:
      - series: etcd_server_auth_failures_total{job="etcd", instance="a"}
        values: 0+1x15
      - series: etcd_server_auth_failures_total{job="etcd", instance="b"}
        values: 0+2x15
      - series: etcd_server_auth_failures_total{job="etcd-2", instance="a"}
        values: 0x10 5x5
    alert_rule_test:
      - alertname: EtcdSignInsFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd}
            exp_annotations:
              summary: Sign-ins to etcd keep failing
              description: An instance has an outdated password, or somebody is guessing. The members' logs name the address.

  - name: an issuer keeps failing, and one failed fetch does not count
    interval: 1m
    input_series:
      - series: etcd_server_auth_issuer_failures_total{job="etcd", instance="a"}
        values: 0+6x10
      - series: etcd_server_auth_issuer_failures_total{job="etcd", instance="b"}
        values: 0x9 1
    alert_rule_test:
      - alertname: EtcdTokenIssuerFailing
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: etcd, instance: a}
            exp_annotations:
              summary: a cannot refresh its token issuers or their keys
              description: Changed rules and keys have no effect. If the issuer is down, clients lose access when their tokens expire.
