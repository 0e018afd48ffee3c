# Prometheus alerts for a cluster, of this server or of the original etcd. docs/troubleshooting.md has a section for each.
# The name of the job must contain "etcd". Two clusters must differ in the label job, namespace or cluster.
groups:
  - name: etcd
    rules:
      - alert: EtcdClusterDown
        expr: max by (job, namespace, cluster) (up{job=~".*etcd.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No member of {{ $labels.job }} responds"
          description: The cluster is down, or Prometheus cannot reach it. Start the members, and read their logs.

      # Targets vanish with their pods. Beside other clusters, a missing one is remembered for six hours; the Helm chart has no such limit.
      - alert: EtcdClusterAbsent
        expr: >-
          (group by (job, namespace, cluster) (last_over_time(etcd_server_has_leader[6h])) unless on (job, namespace, cluster) up{job=~".*etcd.*"})
          or on () absent(up{job=~".*etcd.*"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Prometheus has no target for {{ or $labels.job \"etcd\" }}"
          description: >-
            No other alert can fire for this cluster. Its members are gone, service discovery does not find them, or the name of the job lacks
            "etcd".

      - alert: EtcdNoQuorum
        expr: >-
          group by (job, namespace, cluster) (etcd_server_has_leader or etcd_server_state)
          unless on (job, namespace, cluster) etcd_server_has_leader == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} has no quorum"
          description: >-
            No member that responds has a leader, so the cluster accepts no writes. Start or reconnect the members, or recover the cluster.

      # A cluster of one is taken to be deliberate. A member without a leader is cut off, and says nothing about the others.
      - alert: EtcdNoFailureTolerance
        expr: min by (job, namespace, cluster) (etcd_cluster_failure_tolerance and etcd_cluster_voters > 1 and etcd_server_has_leader == 1) <= 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} cannot lose another member"
          description: >-
            The next failure or restart stops all writes. Bring the missing voters back, or remove those that are gone for good. Do not
            upgrade now.

      - alert: EtcdMemberDown
        expr: up{job=~".*etcd.*"} == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          description: The member is down, or Prometheus cannot reach it. Read its log, and start or replace it.

      # This also sees a member that is no target, such as a pod that is pending or was scaled away.
      - alert: EtcdMemberUnreachable
        expr: >-
          min by (job, namespace, cluster, member_id, member_name)
          (etcd_cluster_member_connected and on (job, namespace, cluster, instance) etcd_server_has_leader == 1) == 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "Member {{ or $labels.member_name $labels.member_id }} of {{ $labels.job }} is unreachable"
          description: >-
            Another member has no connection to it. Start it, check the network and the peer certificates, or remove it if it is gone for
            good.

      - alert: EtcdMemberRestarting
        expr: changes(process_start_time_seconds{job=~".*etcd.*"}[15m]) >= 3
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps restarting"
          description: >-
            The member has started three times in 15 minutes. Read the end of its previous log; the usual causes are a failing disk and the
            memory limit.

      # A restore that keeps failing alternates between the two states.
      - alert: EtcdMemberWaiting
        expr: max without (state) (max_over_time(etcd_server_state{state=~"waiting|recovering"}[1m])) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} waits to found, join or recover a cluster"
          description: The member serves nothing. Its log says what it waits for.

      - alert: EtcdMemberRemoved
        expr: etcd_server_state{state="removed"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} was removed from its cluster and is idle"
          description: Its volume has a member ID that was removed or replaced. Delete the volume to let it join again, or stop it for good.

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
            if the cause is behind. If the cause is data_directory, run etcdctl diagnose before you restart it.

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

      - alert: EtcdHistoryConflict
        expr: max by (job, namespace, cluster) (etcd_server_conflicting_peers) > 0
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: "Members of {{ $labels.job }} have different histories"
          description: >-
            They refuse each other, and both sides may serve. Keep all volumes. Their logs and etcdctl diagnose show both sides.

      - alert: EtcdArchiveConflict
        expr: time() - max by (job, namespace, cluster) (etcd_server_origin_timestamp_seconds{origin="archive_conflict"}) < 86400
        labels:
          severity: critical
        annotations:
          summary: "The archive of {{ $labels.job }} has writes that the cluster lacks"
          description: >-
            A copy shares the archive, or the volumes were rolled back. The cluster serves, but will wait after a full restart. Run etcdctl diagnose.

      - alert: EtcdNoSpace
        expr: max by (job, namespace, cluster) (etcd_debugging_server_alarms{alarm_type="NOSPACE"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} is full and refuses writes"
          description: >-
            The store has reached its quota, or the index its memory limit. Delete keys, compact and defragment, and then disarm the alarm.

      # Only with --quota-reserve-percent, which keeps NOSPACE from being raised. A store just below the reserve refuses large writes already.
      - alert: EtcdReserveInUse
        expr: >-
          max by (job, namespace, cluster) (etcd_server_quota_reserve_in_use or increase(etcd_server_refusals_total{reason="reserve"}[5m])) > 0
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.job }} is nearly full and accepts only small leased writes"
          description: Locks and leases still work. Find the writer with etcdctl top, and then delete keys and compact.

      - alert: EtcdCorrupt
        expr: max by (job, namespace, cluster, server_id) (etcd_debugging_server_alarms{alarm_type="CORRUPT"}) > 0
        labels:
          severity: critical
        annotations:
          summary: "A corruption alarm names member {{ $labels.server_id }} of {{ $labels.job }}"
          description: The cluster refuses writes. Run "etcdctl diagnose" to see which member to replace; it may be the leader.

      # One burst leaves the window before the alert fires. The same holds for the next rule.
      - alert: EtcdWritesFailing
        expr: increase(etcd_server_proposals_failed_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Writes keep failing on {{ $labels.instance }}"
          description: Writes time out or are refused. Check the disks, and the link from this member to the leader.

      - alert: EtcdRefusingClients
        expr: increase(etcd_server_refusals_total[5m]) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} keeps refusing clients ({{ $labels.reason }})"
          description: Clients keep reaching a limit. The log names the client and gives advice.

      - alert: EtcdMemberLagging
        expr: etcd_server_peer_lag_entries > 10000
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "Member {{ $labels.To }} of {{ $labels.job }} lags behind the leader"
          description: If another member fails, writes wait until this one has caught up. Check its disk and its link to the leader.

      # A leader that stops properly hands over, which is one change. Three members can be restarted in turn without an alert.
      - alert: EtcdLeaderChanges
        expr: max by (job, namespace, cluster) (increase(etcd_server_leader_changes_seen_total[15m])) >= 4
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} changed its leader {{ $value | printf \"%.0f\" }} times in 15 minutes"
          description: >-
            Nobody can write while a leader is elected. The usual causes are a slow disk, high CPU load, and a network that loses packets.

      - alert: EtcdSlowWalSync
        expr: histogram_quantile(0.99, sum by (job, namespace, cluster, instance, le) (rate(etcd_disk_wal_fsync_duration_seconds_bucket[5m]))) > 0.01
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} waits {{ $value | humanizeDuration }} for its log"
          description: >-
            One in a hundred syncs of the write-ahead log takes longer than this; the limit is 10 ms. Every write waits for a sync. Give the log a
            faster disk, or one that nothing else uses.

      - alert: EtcdSlowCommit
        expr: histogram_quantile(0.99, sum by (job, namespace, cluster, instance, le) (rate(etcd_disk_backend_commit_duration_seconds_bucket[5m]))) > 0.025
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to commit"
          description: >-
            One in a hundred commits to the store takes longer than this; the limit is 25 ms. Look for a slow disk, high CPU load, and very large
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

      - alert: EtcdIndexNearlyFull
        expr: etcd_server_memory_index_bytes / etcd_server_memory_index_limit_bytes > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its index memory"
          description: >-
            When the index is full, the cluster accepts only reads and deletions. Delete keys and compact, or raise the memory limit of all
            members.

      - alert: EtcdMetadataNearlyFull
        expr: etcd_server_memory_metadata_bytes / etcd_server_memory_metadata_limit_bytes > 0.8
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has used {{ $value | humanizePercentage }} of its memory for users and roles"
          description: When it is full, new users, roles and permissions are refused. Delete some, or raise the memory limit of all members.

      # 256 MiB are four files of the log.
      - alert: EtcdDiskNearlyFull
        expr: >-
          etcd_disk_free_bytes < 256 * 1024 * 1024
          or etcd_disk_free_bytes{directory="data"} < ignoring (directory) group_left () 2.1 * etcd_mvcc_db_total_size_in_bytes
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left ({{ $labels.directory }})"
          description: >-
            The member stops when its log cannot grow, and it needs 2.1 times its store to receive a snapshot. Free space, or enlarge the
            volume.

      # Corruption that is found at startup is counted before the first scrape.
      - alert: EtcdStoreDamaged
        expr: increase(etcd_store_damages_total[1h]) > 0 or (etcd_store_damages_total > 0 unless etcd_store_damages_total offset 1h)
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has found corrupt data on its disk"
          description: The member repairs itself from the others if it can. Read its log, and replace the disk if this recurs.

      - alert: EtcdSlowPeer
        expr: histogram_quantile(0.99, sum by (job, namespace, cluster, instance, To, le) (rate(etcd_network_peer_round_trip_time_seconds_bucket[5m]))) > 0.15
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
        expr: max by (job, namespace, cluster) (etcd_server_archive_restorable_age_seconds) > 300
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The archive of {{ $labels.job }} has no recent restorable point"
          description: >-
            The archive is unreachable or has lost objects. The leader's log names the cause. Save a snapshot now.

      - alert: EtcdArchiveCannotDelete
        expr: max by (job, namespace, cluster) (etcd_server_archive_delete_failing) == 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "Nothing can be deleted from the archive of {{ $labels.job }}"
          description: Backups continue, but the archive grows without limit. Allow the members to delete from it.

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

      - alert: EtcdSignInsFailing
        expr: sum by (job, namespace, cluster) (increase(etcd_server_auth_failures_total[10m])) > 20
        labels:
          severity: warning
        annotations:
          summary: "Sign-ins to {{ $labels.job }} keep failing"
          description: An instance has an outdated password, or somebody is guessing. The members' logs name the address.

      - alert: EtcdTokenIssuerFailing
        expr: increase(etcd_server_auth_issuer_failures_total[2m]) > 0
        for: 3m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} cannot refresh its token issuers or their keys"
          description: Changed rules and keys have no effect. If the issuer is down, clients lose access when their tokens expire.

      - alert: EtcdAuditRecordsDropped
        expr: increase(etcd_server_audit_dropped_records_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} has dropped audit records"
          description: The audit log has a gap. Check whether the output of --audit-log is full or slow.
