# Alerts for Naru. `critical`: clients are refused now, or records may be lost. `warning`: it may come to that.
# docs/operations/monitoring.md has a section for each with what to do.
# One Prometheus can watch several clusters: they differ in the label `cluster` or, on Kubernetes, in `namespace`.

groups:
  - name: naru-cluster
    rules:
      - alert: NaruPartitionsOffline
        expr: sum by (cluster, namespace) (kafka_controller_kafkacontroller_offlinepartitionscount) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions have no leader"
          description: >-
            No replica that has all acknowledged records is running, so these partitions can be neither written nor
            read. Start the brokers that the condition partitions-without-leader names in the controller's log.
          runbook: docs/operations/alerts.md#narupartitionsoffline

      - alert: NaruWritesRefused
        expr: sum by (cluster, namespace) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions refuse writes with acks=all"
          description: >-
            Fewer replicas than min.insync.replicas are in sync. Start the brokers that are down; if none is, look
            for a slow disk or network at the followers.
          runbook: docs/operations/alerts.md#naruwritesrefused

      - alert: NaruRecordsMayBeLost
        expr: >-
          sum by (cluster, namespace) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m])) > 0
        labels: { severity: critical }
        annotations:
          summary: An incomplete replica became leader
          description: >-
            An unclean election was asked for, or unclean.leader.election.enable allows it. Records that only the
            former leader had are gone. Compare what producers sent with what the topics have.
          runbook: docs/operations/alerts.md#narurecordsmaybelost

      - alert: NaruCoordinatorsWithoutLeader
        expr: sum by (cluster, namespace) (naru_coordinator_leads) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The coordinators have no leader
          description: >-
            Fewer than a majority of the coordinators run or reach each other. Brokers keep serving, but no
            partition gets a new leader. Start the missing coordinators, or repair the network between them.
          runbook: docs/operations/alerts.md#narucoordinatorswithoutleader

      - alert: NaruUnderReplicated
        expr: sum by (cluster, namespace) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions lack a replica in sync"
          description: >-
            A broker is down, or a follower cannot keep up with its leader. Start the broker; if all run, look at
            the sync times and the network of the follower.
          runbook: docs/operations/alerts.md#naruunderreplicated

      - alert: NaruControllerMissing
        expr: sum by (cluster, namespace) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The cluster has {{ $value }} controllers instead of one
          description: >-
            Without a controller no partition gets a new leader and no topic is created. Brokers elect one by
            themselves when they reach the coordinators: look at those first.
          runbook: docs/operations/alerts.md#narucontrollermissing

  - name: naru-nodes
    rules:
      - alert: NaruNodeDown
        expr: up{job=~"(.+/)?naru"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer"
          description: >-
            The process has ended or hangs, the host is down, or Prometheus cannot reach its HTTP port
            (metrics.port, metrics.host). The last lines of its log tell the reason.
          runbook: docs/operations/alerts.md#narunodedown

      - alert: NaruNodeBlocked
        expr: naru_condition{condition=~"coordinators-unreachable|not-registered|disk-full|disk-hangs"} == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot serve clients: {{ $labels.condition }}"
          description: The node's log has the cause and what to do. The node continues by itself when the cause is gone.
          runbook: docs/operations/alerts.md#narunodeblocked

      - alert: NaruNodeCondition
        # The conditions that concern the whole cluster have alerts above.
        expr: >-
          naru_condition{
            condition!~"coordinators-unreachable|not-registered|disk-full|disk-hangs",
            condition!~"no-leader|controller-missing|partitions-without-leader|under-min-isr"
          } == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.condition }}"
          description: The node continues to run. Its log has the cause and what to do.
          runbook: docs/operations/alerts.md#narunodecondition

      - alert: NaruDiskFillsUp
        expr: >-
          naru_disk_free_bytes
          / (naru_disk_free_bytes + on (cluster, instance, job) sum by (cluster, instance, job) (kafka_log_log_size))
          < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its space for logs left"
          description: >-
            When less than 1 MiB is free the broker refuses records. Lower retention.ms or retention.bytes of large
            topics, move partitions to other brokers, or enlarge the disk.
          runbook: docs/operations/alerts.md#narudiskfillsup

      - alert: NaruDiskSlow
        expr: naru_disk_sync_seconds{quantile="0.95"} > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its disk"
          description: >-
            Every acknowledgement waits for a sync. Other programs use the disk, its volume type is too slow, or its
            burst credits are used up.
          runbook: docs/operations/alerts.md#narudiskslow

      - alert: NaruBrokerBusy
        expr: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is idle for only {{ $value | humanizePercentage }} of the time"
          description: >-
            A broker uses one core for its requests. Move leaders to other brokers, add brokers (several fit on a
            host with several cores), or let clients send larger batches.
          runbook: docs/operations/alerts.md#narubrokerbusy

      - alert: NaruRequestsWait
        expr: kafka_network_requestchannel_requestqueuesize > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.instance }} wait for memory"
          description: >-
            Requests that are not answered yet reach queued.max.request.bytes, so the broker slows its clients down.
            Look for slow syncs or slow followers; if there are none, raise the setting.
          runbook: docs/operations/alerts.md#narurequestswait

      - alert: NaruOpenFiles
        expr: process_open_fds{job=~"(.+/)?naru"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its open files"
          description: >-
            At the limit a broker cannot open segments and accepts no connections. Raise LimitNOFILE of its unit, or
            find the clients that open many connections.
          runbook: docs/operations/alerts.md#naruopenfiles

      - alert: NaruLogsNotCompacted
        expr: naru_uncleanable_logs > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} no longer compacts {{ $value }} logs"
          description: >-
            Compaction of these logs failed, so they grow. The log of the broker has the reason. Restart the broker
            when it is removed.
          runbook: docs/operations/alerts.md#narulogsnotcompacted

      - alert: NaruTransactionsHang
        expr: sum by (cluster, namespace) (kafka_server_replicamanager_partitionswithlatetransactionscount) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have a transaction that does not end"
          description: >-
            Consumers with read_committed wait for it, and compaction stops there. Its coordinator should have ended
            it long ago. Find it with kafka-transactions.sh find-hanging and abort it.
          runbook: docs/operations/alerts.md#narutransactionshang

  - name: naru-groups
    rules:
      - alert: NaruConsumersStuck
        expr: >-
          min_over_time(kafka_consumergroup_lag_sum[10m]) > 0
          and delta(kafka_consumergroup_current_offset_sum[10m]) == 0
          and on (cluster, namespace, consumergroup) kafka_consumergroup_members > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.consumergroup }} does not progress in {{ $labels.topic }}"
          description: >-
            The group has members and records to read, but has committed nothing for 10 minutes. A consumer hangs,
            fails at the same record again and again, or does not commit.
          runbook: docs/operations/alerts.md#naruconsumersstuck

      - alert: NaruConsumersLag
        expr: >-
          kafka_consumergroup_lag_sum > 1000
          and deriv(kafka_consumergroup_lag_sum[15m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.consumergroup }} falls back: {{ $value }} records of {{ $labels.topic }} wait"
          description: >-
            Records arrive faster than the group processes them, or its consumers are gone. Start more consumers, up
            to the number of partitions, or find what slows them down.
          runbook: docs/operations/alerts.md#naruconsumerslag
