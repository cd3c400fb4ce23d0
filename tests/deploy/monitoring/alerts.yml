# promtool test rules tests/deploy/monitoring/alerts.yml
# Each test lists which alerts fire at a moment, and for how many series. alert-cases.ts has the basic case of each alert.

rule_files: [../../../deploy/monitoring/rules/naru.yml]
evaluation_interval: 15s

tests:
  - name: Nothing fires on a healthy cluster, nor while a broker restarts within a minute
    interval: 15s
    input_series:
      - { series: 'up{job="naru",cluster="a",instance="broker-1"}', values: "1x20 0x3 1x100" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="disk-full"}', values: "0x120" }
      - { series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a",instance="broker-1"}', values: "0x120" }
      - { series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a",instance="broker-2"}', values: "1x120" }
      - { series: 'kafka_controller_kafkacontroller_offlinepartitionscount{cluster="a",instance="broker-2"}', values: "0x120" }
      - { series: 'kafka_server_replicamanager_underreplicatedpartitions{cluster="a",instance="broker-2"}', values: "0x20 7x15 0x100" }
      - { series: 'kafka_server_replicamanager_underminisrpartitioncount{cluster="a",instance="broker-2"}', values: "0x120" }
      - { series: 'naru_coordinator_leads{cluster="a",instance="coordinator-1"}', values: "1x60 0x60" }
      - { series: 'naru_coordinator_leads{cluster="a",instance="coordinator-2"}', values: "0x60 1x60" }
      - { series: 'naru_log_dir_free_bytes{cluster="a",instance="broker-1"}', values: "50x120" }
      - { series: 'naru_log_dir_capacity_bytes{cluster="a",instance="broker-1"}', values: "100x120" }
      - { series: 'kafka_log_log_size{cluster="a",instance="broker-1",topic="t",partition="0"}', values: "50x120" }
      - { series: 'kafka_consumergroup_lag_sum{cluster="a",consumergroup="g",topic="t"}', values: "5x120" }
      - { series: 'kafka_consumergroup_current_offset_sum{cluster="a",consumergroup="g",topic="t"}', values: "0+9x120" }
      - { series: 'kafka_consumergroup_members{cluster="a",consumergroup="g"}', values: "2x120" }
      # Two other clusters, which differ only in their namespaces.
      - { series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="staging",pod="a"}', values: "1x120" }
      - { series: 'kafka_controller_kafkacontroller_activecontrollercount{namespace="live",pod="a"}', values: "1x120" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: [] }

  - name: A cluster that has lost two of three brokers and the majority of its coordinators
    interval: 15s
    input_series:
      - { series: 'up{job="naru",cluster="a",instance="broker-2"}', values: "0x40" }
      - { series: 'up{job="prod/naru",cluster="a",instance="broker-3"}', values: "0x40" }
      - { series: 'up{job="node",cluster="a",instance="host-3"}', values: "0x40" }
      - { series: 'kafka_controller_kafkacontroller_activecontrollercount{cluster="a",instance="broker-1"}', values: "0x40" }
      - { series: 'kafka_controller_kafkacontroller_offlinepartitionscount{cluster="a",instance="broker-1"}', values: "4x40" }
      - { series: 'kafka_server_replicamanager_underreplicatedpartitions{cluster="a",instance="broker-1"}', values: "9x40" }
      - { series: 'kafka_server_replicamanager_underminisrpartitioncount{cluster="a",instance="broker-1"}', values: "5x40" }
      - { series: 'naru_coordinator_leads{cluster="a",instance="coordinator-1"}', values: "0x40" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="coordinators-unreachable"}', values: "1x40" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="under-min-isr"}', values: "1x40" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 15s, exp_samples: [] }
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="NaruPartitionsOffline", severity="critical"}', value: 1 }
          - { labels: '{alertname="NaruWritesRefused", severity="critical"}', value: 1 }
          - { labels: '{alertname="NaruCoordinatorsWithoutLeader", severity="critical"}', value: 1 }
          - { labels: '{alertname="NaruNodeBlocked", severity="critical"}', value: 1 }
          - { labels: '{alertname="NaruUnderReplicated", severity="warning"}', value: 1 }
          - { labels: '{alertname="NaruControllerMissing", severity="warning"}', value: 1 }
          - { labels: '{alertname="NaruNodeDown", severity="warning"}', value: 2 }

  - name: An unclean election alerts at once, and for a quarter of an hour
    interval: 15s
    input_series:
      - series: 'kafka_controller_controllerstats_uncleanleaderelections_total{cluster="a",instance="broker-1"}'
        values: "0x20 1x100"
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: [{ labels: '{alertname="NaruRecordsMayBeLost"}', value: 1 }]
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 25m, exp_samples: [] }

  - name: An unclean election before the first scrape alerts, also if the broker stops again or its counter looks unchanged
    interval: 15s
    input_series:
      - series: 'kafka_controller_controllerstats_uncleanleaderelections_total{namespace="brief"}'
        values: "_x19 1 stale"
      - { series: 'naru_condition{namespace="brief",condition="unclean-election"}', values: "_x19 1 stale" }
      - series: 'kafka_controller_controllerstats_uncleanleaderelections_total{namespace="again"}'
        values: "1x18 stale 1x80"
      - { series: 'naru_condition{namespace="again",condition="unclean-election"}', values: "0x18 stale 1x59 0x20" }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 4m, exp_samples: [] }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples:
          - labels: 'ALERTS{alertname="NaruRecordsMayBeLost",alertstate="firing",severity="critical",namespace="brief"}'
            value: 1
          - labels: 'ALERTS{alertname="NaruRecordsMayBeLost",alertstate="firing",severity="critical",namespace="again"}'
            value: 1
      - { expr: ALERTS, eval_time: 25m, exp_samples: [] }

  - name: A certificate warns ahead of its expiry, is critical after it, and is quiet when it is renewed
    interval: 15s
    input_series:
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="certificate-expiring"}', values: "1x20 0x40" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="certificate-expired"}', values: "0x20 1x20 0x20" }
    promql_expr_test:
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{alertname="NaruCertificateExpiresSoon", severity="warning"}', value: 1 }]
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{ labels: '{alertname="NaruCertificateExpired", severity="critical"}', value: 1 }]
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 12m, exp_samples: [] }

  - name: A node that works, but not well
    interval: 15s
    input_series:
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="leader-unreachable"}', values: "1x60" }
      - { series: 'naru_condition{cluster="a",instance="coordinator-1",condition="disk-low"}', values: "1x60" }
      - { series: 'naru_log_dir_free_bytes{cluster="a",instance="broker-1"}', values: "10x60" }
      - { series: 'naru_log_dir_capacity_bytes{cluster="a",instance="broker-1"}', values: "100x60" }
      - { series: 'kafka_log_log_size{cluster="a",instance="broker-1",topic="t",partition="0"}', values: "60x60" }
      - { series: 'kafka_log_log_size{cluster="a",instance="broker-1",topic="t",partition="1"}', values: "30x60" }
      - { series: 'naru_disk_sync_seconds{cluster="a",instance="broker-1",quantile="0.95"}', values: "0.5x60" }
      - { series: 'naru_disk_sync_seconds{cluster="a",instance="broker-1",quantile="0.99"}', values: "0.9x60" }
      - series: 'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{cluster="a",instance="broker-1"}'
        values: "0.02x60"
      - { series: 'kafka_network_requestchannel_requestqueuesize{cluster="a",instance="broker-1"}', values: "3x60" }
      - { series: 'process_open_fds{job="naru",cluster="a",instance="broker-1"}', values: "900x60" }
      - { series: 'process_max_fds{job="naru",cluster="a",instance="broker-1"}', values: "1000x60" }
      - { series: 'naru_slow_broker_seconds{cluster="a",broker="2",host="b2",operation="syncs"}', values: "0.3x60" }
      - { series: 'naru_uncleanable_logs{cluster="a",instance="broker-1"}', values: "1x60" }
      - { series: 'kafka_server_replicamanager_partitionswithlatetransactionscount{cluster="a"}', values: "2x60" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="NaruNodeCondition"}', value: 2 }
          - { labels: '{alertname="NaruDiskFillsUp"}', value: 1 }
          - { labels: '{alertname="NaruDiskSlow"}', value: 1 }
          - { labels: '{alertname="NaruBrokerSlow"}', value: 1 }
          - { labels: '{alertname="NaruBrokerBusy"}', value: 1 }
          - { labels: '{alertname="NaruRequestsWait"}', value: 1 }
          - { labels: '{alertname="NaruOpenFiles"}', value: 1 }
          - { labels: '{alertname="NaruLogsNotCompacted"}', value: 1 }
          - { labels: '{alertname="NaruTransactionsHang"}', value: 1 }

  - name: A group that is stuck, one that falls back, and one without members that nobody misses
    interval: 15s
    input_series:
      - { series: 'kafka_consumergroup_lag_sum{cluster="a",consumergroup="stuck",topic="t"}', values: "5x200" }
      - { series: 'kafka_consumergroup_current_offset_sum{cluster="a",consumergroup="stuck",topic="t"}', values: "70x200" }
      - { series: 'kafka_consumergroup_members{cluster="a",consumergroup="stuck"}', values: "1x200" }
      - { series: 'kafka_consumergroup_lag_sum{cluster="a",consumergroup="slow",topic="t"}', values: "2000+10x200" }
      - { series: 'kafka_consumergroup_current_offset_sum{cluster="a",consumergroup="slow",topic="t"}', values: "0+10x200" }
      - { series: 'kafka_consumergroup_members{cluster="a",consumergroup="slow"}', values: "1x200" }
      - { series: 'kafka_consumergroup_lag_sum{cluster="a",consumergroup="old",topic="t"}', values: "5000x200" }
      - { series: 'kafka_consumergroup_current_offset_sum{cluster="a",consumergroup="old",topic="t"}', values: "70x200" }
      - { series: 'kafka_consumergroup_members{cluster="a",consumergroup="old"}', values: "0x200" }
    promql_expr_test:
      - expr: count by (alertname, consumergroup) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="NaruConsumersStuck", consumergroup="stuck"}', value: 1 }
          - { labels: '{alertname="NaruConsumersLag", consumergroup="slow"}', value: 1 }

  - name: Connect and the registry fail, while one task recovers from a short outage
    interval: 1m
    input_series:
      - { series: 'naru_connect_task_failing{connector="flapping"}', values: "1x3 0 1x3 0 1x3 0 1x3" }
      - { series: 'naru_connect_task_failing{connector="recovered"}', values: "0x10 1x2 0x5" }
      - { series: 'naru_connect_task_records_skipped_total{connector="flapping"}', values: "0x10 3x10" }
      - { series: 'naru_connect_task_records_skipped_total{connector="recovered"}', values: "7x20" }
      - { series: naru_connect_failed_connectors, values: "1x20" }
      - { series: naru_connect_rebalancing, values: "1x20" }
      - { series: naru_schema_registry_store_available, values: "0x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="NaruConnectTaskFailing"}', value: 1 }
          - { labels: '{alertname="NaruConnectorFailed"}', value: 1 }
          - { labels: '{alertname="NaruConnectRebalancing"}', value: 1 }
          - { labels: '{alertname="NaruConnectSkipsRecords"}', value: 1 }
          - { labels: '{alertname="NaruSchemaRegistryUnavailable"}', value: 1 }

  - name: Gaps, standstills and skipped records count even if their series begin above zero
    interval: 1m
    input_series:
      - { series: 'naru_connect_gaps{connector="early",instance="a"}', values: "_x19 3x10" }
      - { series: 'naru_connect_gaps{connector="early",instance="b"}', values: "_x19 3x10" }
      - { series: 'naru_connect_gaps{connector="dismissed",instance="a"}', values: "2x10 0x19" }
      - { series: 'naru_connect_task_standstill{connector="early"}', values: "_x19 1x10" }
      - { series: 'naru_connect_task_standstill{connector="recovered"}', values: "1x10 0x19" }
      - { series: 'naru_connect_task_standstill{connector="failing"}', values: "1x29" }
      - { series: 'naru_connect_task_failing{connector="failing"}', values: "1x29" }
      - { series: 'naru_connect_task_records_skipped_total{connector="early"}', values: "_x19 5x10" }
      - { series: 'naru_connect_task_records_skipped_total{connector="unscraped"}', values: "5x2 _x15 5x10" }
    promql_expr_test:
      - expr: count by (alertname, connector) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="NaruConnectGaps", connector="early"}', value: 1 }
          - { labels: '{alertname="NaruConnectStandstill", connector="early"}', value: 1 }
          - { labels: '{alertname="NaruConnectSkipsRecords", connector="early"}', value: 1 }
          - { labels: '{alertname="NaruConnectTaskFailing", connector="failing"}', value: 1 }

  - name: The first skipped records of a task count if they are known to be recent
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{instance="new-task"}', values: "-86400x60" }
      - { series: 'naru_connect_task_records_skipped_total{instance="new-task",connector="c",task="0"}', values: "_x30 5x30" }
      - { series: 'process_start_time_seconds{instance="new-worker"}', values: "_x30 1790x30" }
      - { series: 'naru_connect_task_records_skipped_total{instance="new-worker",connector="c",task="0"}', values: "_x30 5x30" }
      - { series: 'process_start_time_seconds{instance="restarted"}', values: "-86400x29 1790x30" }
      - { series: 'naru_connect_task_records_skipped_total{instance="restarted",connector="c",task="0"}', values: "5x60" }
      - { series: 'process_start_time_seconds{instance="new-target"}', values: "_x30 -86400x30" }
      - { series: 'naru_connect_task_records_skipped_total{instance="new-target",connector="c",task="0"}', values: "_x30 5x30" }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 29m, exp_samples: [] }
      - expr: count by (instance) (ALERTS{alertstate="firing"})
        eval_time: 31m
        exp_samples:
          - { labels: '{instance="new-task"}', value: 1 }
          - { labels: '{instance="new-worker"}', value: 1 }
          - { labels: '{instance="restarted"}', value: 1 }
      - { expr: ALERTS, eval_time: 46m, exp_samples: [] }

  - name: A filling heap names its largest state
    interval: 15s
    input_series:
      - { series: 'naru_condition{instance="broker-1",condition="memory-filling"}', values: "1x40" }
      - { series: 'naru_condition{instance="broker-2",condition="memory-full"}', values: "1x40" }
      - { series: 'naru_memory_state_bytes{instance="broker-1",kind="groups"}', values: "10x40" }
      - { series: 'naru_memory_state_bytes{instance="broker-1",kind="producers"}', values: "20x40" }
      # Brokers of the same name in other clusters.
      - { series: 'naru_memory_state_bytes{cluster="b",instance="broker-1",kind="groups"}', values: "30x40" }
      - { series: 'naru_memory_state_bytes{namespace="b",instance="broker-1",kind="groups"}', values: "30x40" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="NaruMemoryFillsUp"}', value: 1 }
          - { labels: '{alertname="NaruMemoryFull"}', value: 1 }
    alert_rule_test:
      - alertname: NaruMemoryFillsUp
        eval_time: 6m
        exp_alerts:
          - exp_labels: { instance: broker-1, condition: memory-filling, severity: warning }
            exp_annotations:
              summary: The memory of broker-1 is filling up
              description: Its largest state is producers. Run naru doctor, which names the client that created the state.
              runbook: docs/operations/alerts.md#narumemoryfillsup

  - name: Each data directory has its own alerts
    interval: 15s
    input_series:
      - { series: 'naru_log_dir_offline{instance="broker-1",directory="/a"}', values: "0x40" }
      - { series: 'naru_log_dir_offline{instance="broker-1",directory="/c"}', values: "1x40" }
      - { series: 'naru_log_dir_free_bytes{instance="broker-1",directory="/a"}', values: "10x40" }
      - { series: 'naru_log_dir_free_bytes{instance="broker-1",directory="/b"}', values: "50x40" }
      - { series: 'naru_log_dir_capacity_bytes{instance="broker-1",directory="/a"}', values: "100x40" }
      - { series: 'naru_log_dir_capacity_bytes{instance="broker-1",directory="/b"}', values: "100x40" }
    promql_expr_test:
      - expr: count by (alertname, directory) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="NaruLogDirectoryOffline",directory="/c"}', value: 1 }
          - { labels: '{alertname="NaruDiskFillsUp",directory="/a"}', value: 1 }

  - name: Only a topic that grows on a filling disk is named
    interval: 1m
    input_series:
      - { series: 'naru_condition{instance="broker-1",condition="disk-filling"}', values: "1x40" }
      - { series: 'naru_condition{instance="broker-2",condition="disk-filling"}', values: "0x40" }
      - { series: 'kafka_log_log_size{instance="broker-1",topic="clicks",partition="0"}', values: "0+1000000x40" }
      - { series: 'kafka_log_log_size{instance="broker-1",topic="archive",partition="0"}', values: "900000000x40" }
      - { series: 'kafka_log_log_size{instance="broker-2",topic="orders",partition="0"}', values: "0+5000000x40" }
    promql_expr_test:
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="NaruTopicFillsDisk",topic="clicks"}', value: 1 }

  - name: Partitions in one rack, a move that falls behind, and the coordinator of a combined node
    interval: 15s
    input_series:
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="racks-not-spread"}', values: "1x80" }
      - { series: 'naru_condition{cluster="a",instance="broker-2",condition="throttle-too-low"}', values: "1x60 0 1x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-3",condition="no-leader",part="coordinator"}', values: "1x80" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - { labels: '{alertname="NaruRacksNotSpread"}', value: 1 }
          - { labels: '{alertname="NaruMovesStuck"}', value: 1 }
          - { labels: '{alertname="NaruNodeCondition"}', value: 1 }

  - name: Losses name their group, and end when they are cleared
    interval: 15s
    input_series:
      - { series: 'naru_group_lost_records{instance="broker-1",consumergroup="billing",topic="orders"}', values: "900x20 stale" }
      - { series: 'naru_group_discarded_jobs{instance="broker-1",consumergroup="mailers",topic="mails"}', values: "300x20 stale" }
      - { series: 'naru_condition{instance="broker-1",condition="records-lost"}', values: "1x20 0x20" }
    promql_expr_test:
      - expr: count by (alertname, consumergroup) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="NaruRecordsLost",consumergroup="billing"}', value: 1 }
          - { labels: '{alertname="NaruJobsDiscarded",consumergroup="mailers"}', value: 1 }
      - expr: ALERTS
        eval_time: 8m
        exp_samples: []

  - name: Overdue and lost scheduled records raise one alert for each topic, and a short delay raises none
    interval: 15s
    input_series:
      - { series: 'naru_scheduled_overdue_records{instance="broker-1",topic="reminders"}', values: "40x8 stale" }
      # The coordinator moves, which must not restart the wait.
      - { series: 'naru_scheduled_overdue_records{instance="broker-2",topic="reminders"}', values: "_x8 40x52 0x20" }
      - { series: 'naru_scheduled_overdue_records{instance="broker-1",topic="brief"}', values: "0x7 5x5 0x66" }
      - { series: 'naru_scheduled_lost_records{instance="broker-1",topic="deleted"}', values: "3x60 stale" }
      - { series: 'naru_scheduled_lost_records{instance="broker-1",topic="brief"}', values: "0x80" }
      - { series: 'naru_condition{instance="broker-2",condition="scheduled-overdue"}', values: "0x7 1x52 0x20" }
      - { series: 'naru_condition{instance="broker-1",condition="scheduled-lost"}', values: "1x60 0x20" }
    promql_expr_test:
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: &scheduled
          - { labels: '{alertname="NaruScheduledOverdue",topic="reminders"}', value: 1 }
          - { labels: '{alertname="NaruScheduledLost",topic="deleted"}', value: 1 }
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: *scheduled
      - expr: ALERTS
        eval_time: 18m
        exp_samples: []

  - name: An overdue backup raises one alert with its age, which ends with the next point
    interval: 15s
    input_series:
      - { series: 'naru_backup_age_seconds{cluster="a",instance="broker-1"}', values: "0+15x60 0+15x20" }
      - { series: 'naru_backup_age_seconds{cluster="a",instance="broker-2"}', values: "1+15x60 1+15x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="backup-overdue"}', values: "0x40 1x19 0x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-2",condition="backup-overdue"}', values: "0x40 1x19 0x20" }
      # A cluster with a daily backup.
      - { series: 'naru_backup_age_seconds{cluster="b",instance="broker-1"}', values: "50000+15x80" }
      - { series: 'naru_condition{cluster="b",instance="broker-1",condition="backup-overdue"}', values: "0x80" }
    alert_rule_test:
      - alertname: NaruBackupOverdue
        eval_time: 14m
        exp_alerts:
          - exp_labels: { cluster: a, severity: warning }
            exp_annotations:
              summary: The backup has had no complete restore point for 14m 0s
              description: A restore would lose everything since then. naru backup status gives the cause.
              runbook: docs/operations/alerts.md#narubackupoverdue
    promql_expr_test:
      - { expr: ALERTS, eval_time: 17m, exp_samples: [] }

  - name: A lost object of the backup raises one alert, which ends when it is back
    interval: 15s
    input_series:
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="backup-damaged"}', values: "1x20 0x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-2",condition="backup-damaged"}', values: "1x20 0x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="NaruBackupDamaged"}', value: 1 }
      - { expr: ALERTS, eval_time: 8m, exp_samples: [] }

  - name: A restored cluster whose backup was not resumed, and whose brokers share an address
    interval: 15s
    input_series:
      - { series: 'naru_backup_age_seconds{cluster="a",instance="broker-1"}', values: "3600+15x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="backup-suspended"}', values: "1x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-1",condition="address-shared"}', values: "1x20" }
      - { series: 'naru_condition{cluster="a",instance="broker-2",condition="address-shared"}', values: "1x20" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="NaruBackupOverdue"}', value: 1 }
          - { labels: '{alertname="NaruAddressShared"}', value: 1 }
