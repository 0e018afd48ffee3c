# Prometheus alerts for applications that export the meters Etcd.Client and Etcd.Configuration through OpenTelemetry.
# Services can share work, so its rules ignore the label job. Two environments must differ in the label namespace or cluster.
groups:
  - name: etcd-applications
    rules:
      # The limit must exceed the longest run. An instance that is cut off reports an old state, so the lowest value counts.
      # After a pause, the job gets the same time to succeed.
      - alert: EtcdAppJobNotSucceeding
        expr: >-
          min by (namespace, cluster, etcd_schedule_name) (etcd_client_schedule_behind_seconds) > 2 * 3600
          unless max by (namespace, cluster, etcd_schedule_name) (max_over_time(etcd_client_schedule_paused[2h])) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The job {{ $labels.etcd_schedule_name }} does not succeed"
          description: It was due over two hours ago. "etcdctl schedule history" shows whether it fails, hangs or is skipped.

      # Metrics vanish with the last instance. This rule, and those for partitions and leaders, remember a name for a week.
      - alert: EtcdAppScheduleAbsent
        expr: >-
          group by (namespace, cluster, etcd_schedule_name) (last_over_time(etcd_client_schedule_behind_seconds[7d]))
          unless group by (namespace, cluster, etcd_schedule_name) (etcd_client_schedule_behind_seconds)
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "No instance reports the schedule {{ $labels.etcd_schedule_name }}"
          description: Its instances are down, have not finished starting, or cannot read its state. Read their logs.

      # A pause silences EtcdAppJobNotSucceeding, so it must not be forgotten.
      - alert: EtcdAppSchedulePaused
        expr: min by (namespace, cluster, etcd_schedule_name) (etcd_client_schedule_paused) == 1
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: "The schedule {{ $labels.etcd_schedule_name }} has been paused for a day"
          description: Its occurrences are skipped until "etcdctl schedule resume".

      # Only instances that are connected report "unowned", so it is absent if none is.
      - alert: EtcdAppPartitionsUnowned
        expr: >-
          group by (namespace, cluster, etcd_partitions_group) (last_over_time(etcd_client_partitions_count[7d]))
          unless min by (namespace, cluster, etcd_partitions_group) (etcd_client_partitions_unowned) == 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "Partitions of {{ $labels.etcd_partitions_group }} have no owner"
          description: Their work is not being done. See "etcdctl partition list", and the health checks of the instances.

      # Failing work moves between instances, and the range bridges the gaps. A single failure is reported for at most 50 TTLs, which is
      # ten minutes by default, so it does not fire this rule or EtcdAppLeaderFailing.
      - alert: EtcdAppPartitionsFailing
        expr: max by (namespace, cluster, etcd_partitions_group) (max_over_time(etcd_client_partitions_failing[2m])) > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "Partitions of {{ $labels.etcd_partitions_group }} keep failing"
          description: Their service fails or does not stop. See "etcdctl partition list", and the logs of the instances.

      - alert: EtcdAppNoLeader
        expr: >-
          group by (namespace, cluster, etcd_election_name) (last_over_time(etcd_client_election_leading[7d]))
          unless max by (namespace, cluster, etcd_election_name) (etcd_client_election_leading) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "No instance leads {{ $labels.etcd_election_name }}"
          description: Its services do not run. See "etcdctl locks list", and the health checks of the instances.

      - alert: EtcdAppLeaderFailing
        expr: max by (namespace, cluster, etcd_election_name) (max_over_time(etcd_client_election_failing[2m])) > 0
        for: 15m
        labels:
          severity: critical
        annotations:
          summary: "The leader's services of {{ $labels.etcd_election_name }} keep failing"
          description: A service fails or does not stop. The health checks and the logs of the instances name it.

      - alert: EtcdAppSettingsRejected
        expr: max by (job, namespace, cluster, keys) (etcd_configuration_rejected) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} rejects its settings in {{ $labels.keys }}"
          description: The stored settings are invalid. The logs and "etcdctl config status" say why. Fix or revert the change.

      - alert: EtcdAppSettingsStale
        expr: max by (job, namespace, cluster, keys) (etcd_configuration_stale) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.job }} may have old settings from {{ $labels.keys }}"
          description: An instance cannot reach etcd, or cannot apply changes. Its health check and its log say why.
