# promtool test rules application-alerts.test.yml
# The name in each series says which case it is.
rule_files:
  - application-alerts.yml
evaluation_interval: 1m

tests:
  - name: schedules
    interval: 1m
    input_series:
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="failing"}
        values: 0+60x130
      - series: etcd_client_schedule_paused{etcd_schedule_name="failing"}
        values: 0x130
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="slow"}
        values: 0+60x119 0x10
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="paused"}
        values: 0+60x130
      - series: etcd_client_schedule_paused{etcd_schedule_name="paused"}
        values: 1x1450
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="resumed"}
        values: 0+60x130
      - series: etcd_client_schedule_paused{etcd_schedule_name="resumed"}
        values: 1x99 0x30
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="one-cut-off", instance="a"}
        values: 0+60x130
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="one-cut-off", instance="b"}
        values: 0x130
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="gone"}
        values: 0 0 stale
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="redeployed", instance="a"}
        values: 0 0 stale
      - series: etcd_client_schedule_behind_seconds{etcd_schedule_name="redeployed", instance="b"}
        values: _x5 0x130
    alert_rule_test:
      - alertname: EtcdAppJobNotSucceeding
        eval_time: 2h5m
      - alertname: EtcdAppJobNotSucceeding
        eval_time: 2h6m
        exp_alerts:
          - exp_labels: {severity: critical, etcd_schedule_name: failing}
            exp_annotations:
              summary: The job failing does not succeed
              description: It was due over two hours ago. "etcdctl schedule history" shows whether it fails, hangs or is skipped.
      - alertname: EtcdAppScheduleAbsent
        eval_time: 11m
      - alertname: EtcdAppScheduleAbsent
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, etcd_schedule_name: gone}
            exp_annotations:
              summary: No instance reports the schedule gone
              description: Its instances are down, have not finished starting, or cannot read its state. Read their logs.
      - alertname: EtcdAppSchedulePaused
        eval_time: 23h59m
      - alertname: EtcdAppSchedulePaused
        eval_time: 1d
        exp_alerts:
          - exp_labels: {severity: warning, etcd_schedule_name: paused}
            exp_annotations:
              summary: The schedule paused has been paused for a day
              description: Its occurrences are skipped until "etcdctl schedule resume".

  - name: partitions
    interval: 1m
    input_series:
      - series: etcd_client_partitions_count{etcd_partitions_group="unowned"}
        values: 8x10
      - series: etcd_client_partitions_unowned{etcd_partitions_group="unowned"}
        values: 0 1x9
      - series: etcd_client_partitions_count{etcd_partitions_group="handed-over"}
        values: 8x10
      - series: etcd_client_partitions_unowned{etcd_partitions_group="handed-over"}
        values: 0 4 4 0x7
      - series: etcd_client_partitions_count{etcd_partitions_group="all-cut-off"}
        values: 8x10
      - series: etcd_client_partitions_unowned{etcd_partitions_group="all-cut-off"}
        values: 0 stale
      - series: etcd_client_partitions_count{etcd_partitions_group="gone"}
        values: 8 stale
      - series: etcd_client_partitions_unowned{etcd_partitions_group="gone"}
        values: 0 stale
    alert_rule_test:
      - alertname: EtcdAppPartitionsUnowned
        eval_time: 5m
      - alertname: EtcdAppPartitionsUnowned
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, etcd_partitions_group: unowned}
            exp_annotations:
              summary: Partitions of unowned have no owner
              description: Their work is not being done. See "etcdctl partition list", and the health checks of the instances.
          - exp_labels: {severity: critical, etcd_partitions_group: all-cut-off}
            exp_annotations:
              summary: Partitions of all-cut-off have no owner
              description: Their work is not being done. See "etcdctl partition list", and the health checks of the instances.
          - exp_labels: {severity: critical, etcd_partitions_group: gone}
            exp_annotations:
              summary: Partitions of gone have no owner
              description: Their work is not being done. See "etcdctl partition list", and the health checks of the instances.

  - name: elections
    interval: 1m
    input_series:
      - series: etcd_client_election_leading{etcd_election_name="leaderless", namespace="production"}
        values: 1 0x9
      - series: etcd_client_election_leading{etcd_election_name="leaderless", namespace="staging"}
        values: 1x10
      - series: etcd_client_election_leading{etcd_election_name="shared", job="Orders"}
        values: 1 0x9
      - series: etcd_client_election_leading{etcd_election_name="shared", job="Billing"}
        values: 0 0 1x8
      - series: etcd_client_election_leading{etcd_election_name="gone"}
        values: 1 stale
    alert_rule_test:
      - alertname: EtcdAppNoLeader
        eval_time: 5m
      - alertname: EtcdAppNoLeader
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, etcd_election_name: leaderless, namespace: production}
            exp_annotations:
              summary: No instance leads leaderless
              description: Its services do not run. See "etcdctl locks list", and the health checks of the instances.
          - exp_labels: {severity: critical, etcd_election_name: gone}
            exp_annotations:
              summary: No instance leads gone
              description: Its services do not run. See "etcdctl locks list", and the health checks of the instances.

  - name: failing services
    interval: 1m
    input_series:
      - series: etcd_client_election_failing{etcd_election_name="taking-turns", instance="a"}
        values: 1x4 0x5 1x4 0x5
      - series: etcd_client_election_failing{etcd_election_name="taking-turns", instance="b"}
        values: 0x5 1x3 0x6 1x4
      - series: etcd_client_election_failing{etcd_election_name="failed-once"}
        values: 1x10 0x10
      - series: etcd_client_partitions_failing{etcd_partitions_group="moving", instance="a"}
        values: 2x7 0x13
      - series: etcd_client_partitions_failing{etcd_partitions_group="moving", instance="b"}
        values: 0x8 1x12
      - series: etcd_client_partitions_failing{etcd_partitions_group="failed-once"}
        values: 1x10 0x10
    alert_rule_test:
      - alertname: EtcdAppLeaderFailing
        eval_time: 14m
      - alertname: EtcdAppLeaderFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, etcd_election_name: taking-turns}
            exp_annotations:
              summary: The leader's services of taking-turns keep failing
              description: A service fails or does not stop. The health checks and the logs of the instances name it.
      - alertname: EtcdAppPartitionsFailing
        eval_time: 14m
      - alertname: EtcdAppPartitionsFailing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: critical, etcd_partitions_group: moving}
            exp_annotations:
              summary: Partitions of moving keep failing
              description: Their service fails or does not stop. See "etcdctl partition list", and the logs of the instances.

  - name: settings
    interval: 1m
    input_series:
      - series: etcd_configuration_rejected{keys="invalid/", job="Orders"}
        values: 0 1x9
      - series: etcd_configuration_rejected{keys="reverted/", job="Orders"}
        values: 0 1 1 0x7
      - series: etcd_configuration_stale{keys="one-cut-off/", job="Orders", instance="a"}
        values: 0 1x9
      - series: etcd_configuration_stale{keys="one-cut-off/", job="Orders", instance="b"}
        values: 0x10
      - series: etcd_configuration_stale{keys="reconnected/", job="Orders"}
        values: 0 1 1 0x7
    alert_rule_test:
      - alertname: EtcdAppSettingsRejected
        eval_time: 5m
      - alertname: EtcdAppSettingsRejected
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, keys: invalid/, job: Orders}
            exp_annotations:
              summary: Orders rejects its settings in invalid/
              description: The stored settings are invalid. The logs and "etcdctl config status" say why. Fix or revert the change.
      - alertname: EtcdAppSettingsStale
        eval_time: 5m
      - alertname: EtcdAppSettingsStale
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, keys: one-cut-off/, job: Orders}
            exp_annotations:
              summary: Orders may have old settings from one-cut-off/
              description: An instance cannot reach etcd, or cannot apply changes. Its health check and its log say why.
