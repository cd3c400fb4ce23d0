# Alerts for Naru. `critical`: client requests are failing, or records may be lost. `warning`: such a failure may
# follow.
# docs/operations/alerts.md is the runbook.
# One Prometheus can monitor several clusters, distinguished by the label `cluster` or, on Kubernetes, `namespace`.
# Every alert keeps both labels, because Alertmanager routes by them.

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
            No running replica has all acknowledged records, so these partitions cannot be written or read. Start the
            brokers that the condition partitions-without-leader names in the controller's log.
          runbook: docs/operations/alerts.md#narupartitionsoffline

      - alert: NaruWritesRefused
        expr: sum by (cluster, namespace) (kafka_server_replicamanager_underminisrpartitioncount) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions reject writes with acks=all"
          description: >-
            Fewer than min.insync.replicas replicas are in sync. Start the brokers that are down. If all are running,
            check the disks and the network of the followers.
          runbook: docs/operations/alerts.md#naruwritesrefused

      - alert: NaruRecordsMayBeLost
        # increase() misses an election before a broker's first scrape, and the counter does not tell its age. The
        # condition holds for 15 minutes after it. The range lets the alert be delivered if that broker stops again.
        expr: >-
          sum by (cluster, namespace) (increase(kafka_controller_controllerstats_uncleanleaderelections_total[15m])) > 0
          or max by (cluster, namespace) (max_over_time(naru_condition{condition="unclean-election"}[5m])) == 1
        labels: { severity: critical }
        annotations:
          summary: An incomplete replica became leader
          description: >-
            An unclean election was requested, or unclean.leader.election.enable allowed it. Records that only the
            former leader had are lost. Compare the contents of the topics with the records that producers sent.
          runbook: docs/operations/alerts.md#narurecordsmaybelost

      - alert: NaruCoordinatorsWithoutLeader
        expr: sum by (cluster, namespace) (naru_coordinator_leads) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The coordinators have no leader
          description: >-
            Too few coordinators are running or connected to elect a leader. Brokers keep serving clients, but no
            partition can elect a new leader. Start the missing coordinators, or repair the network between them.
          runbook: docs/operations/alerts.md#narucoordinatorswithoutleader

      - alert: NaruUnderReplicated
        expr: sum by (cluster, namespace) (kafka_server_replicamanager_underreplicatedpartitions) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions are under-replicated"
          description: >-
            A broker is down, or a follower cannot keep up with its leader. Start the broker. If all brokers are
            running, check the follower's sync times and network.
          runbook: docs/operations/alerts.md#naruunderreplicated

      - alert: NaruControllerMissing
        expr: sum by (cluster, namespace) (kafka_controller_kafkacontroller_activecontrollercount) != 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The cluster has {{ $value }} controllers instead of one
          description: >-
            Without a controller, no leaders are elected and no topics are created. Brokers elect a controller
            automatically when they can reach the coordinators, so check the coordinators first.
          runbook: docs/operations/alerts.md#narucontrollermissing

      - alert: NaruRacksNotSpread
        expr: max by (cluster, namespace) (naru_condition{condition="racks-not-spread"}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Replicas of a partition share a host or rack, although another is available
          description: The failure of one host or rack can make these partitions unavailable. Run naru rebalance.
          runbook: docs/operations/alerts.md#naruracksnotspread

      - alert: NaruMovesStuck
        expr: >-
          max by (cluster, namespace, condition) (
            avg_over_time(naru_condition{condition=~"reassignment-blocked|throttle-too-low|move-behind"}[5m])
          ) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A move of replicas does not complete: {{ $labels.condition }}"
          description: naru rebalance --status names the move and the cause.
          runbook: docs/operations/alerts.md#narumovesstuck

      - alert: NaruBackupOverdue
        expr: >-
          min by (cluster, namespace) (naru_backup_age_seconds)
          and max by (cluster, namespace) (naru_condition{condition=~"backup-overdue|backup-suspended"}) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The backup has had no complete restore point for {{ $value | humanizeDuration }}"
          description: A restore would lose everything since then. naru backup status gives the cause.
          runbook: docs/operations/alerts.md#narubackupoverdue

      - alert: NaruBackupDamaged
        expr: max by (cluster, namespace) (naru_condition{condition="backup-damaged"}) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: An object of the backup is missing, archived or damaged
          description: No replica could upload it again. naru doctor names the partition, the offsets and the object.
          runbook: docs/operations/alerts.md#narubackupdamaged

      - alert: NaruAddressShared
        expr: count by (cluster, namespace) (naru_condition{condition="address-shared"} == 1)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} brokers advertise an address of another broker"
          description: Requests at that address reach the wrong broker. naru doctor names the brokers and the address.
          runbook: docs/operations/alerts.md#naruaddressshared

  - name: naru-nodes
    rules:
      - alert: NaruNodeDown
        expr: up{job=~"(.+/)?naru"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not respond"
          description: >-
            The process has exited or hangs, the host is down, or Prometheus cannot reach the HTTP port (metrics.port,
            metrics.host). Check the last lines of the node's log.
          runbook: docs/operations/alerts.md#narunodedown

      - alert: NaruNodeBlocked
        expr: >-
          naru_condition{
            condition=~"coordinators-unreachable|not-registered|metadata-outdated|disk-full|disk-hangs|truncation-refused"
          } == 1
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot serve clients: {{ $labels.condition }}"
          description: The node's log gives the cause and the fix. The node then recovers without a restart.
          runbook: docs/operations/alerts.md#narunodeblocked

      - alert: NaruNodeCondition
        # Every condition that has no alert of its own, including those of later releases.
        expr: >-
          naru_condition{
            condition!~"coordinators-unreachable|not-registered|metadata-outdated|disk-full|disk-hangs|truncation-refused",
            condition!~"controller-missing|partitions-without-leader|under-min-isr|under-replicated|unclean-election",
            condition!~"racks-not-spread|reassignment-blocked|throttle-too-low|move-behind|consumers-lagging",
            condition!~"disk-filling|broker-busy|requests-waiting|compaction-failed|transactions-hanging",
            condition!~"backup-overdue|backup-suspended|backup-damaged|address-shared|memory-filling|memory-full",
            condition!~"certificate-expiring|certificate-expired|records-lost|jobs-discarded",
            condition!~"scheduled-overdue|scheduled-lost|broker-slow"
          } == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.condition }}"
          description: The node is still running. naru doctor gives the cause and the fix.
          runbook: docs/operations/alerts.md#narunodecondition

      - alert: NaruCertificateExpiresSoon
        expr: naru_condition{condition="certificate-expiring"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }}, or one of its CAs, expires soon"
          description: The node's log names the certificate and the date. Renew it before new connections fail.
          runbook: docs/operations/alerts.md#narucertificateexpiressoon

      - alert: NaruCertificateExpired
        expr: naru_condition{condition="certificate-expired"} == 1
        labels: { severity: critical }
        annotations:
          summary: "A certificate of {{ $labels.instance }}, or one of its CAs, has expired"
          description: New TLS connections fail. Replace the certificate, and do not restart the node before that.
          runbook: docs/operations/alerts.md#narucertificateexpired

      - alert: NaruLogDirectoryOffline
        expr: naru_log_dir_offline == 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.directory }} of {{ $labels.instance }} is offline"
          description: >-
            The disk has failed or is not mounted, so its replicas are offline. The broker still serves its other
            directories. Mount or replace the disk, and restart the broker.
          runbook: docs/operations/alerts.md#narulogdirectoryoffline

      - alert: NaruMemoryFillsUp
        expr: naru_condition{condition="memory-filling"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The memory of {{ $labels.instance }} is filling up"
          description: >-
            {{ with printf "topk(1, naru_memory_state_bytes{cluster=%q,namespace=%q,instance=%q,kind!='other'})"
            $labels.cluster $labels.namespace $labels.instance | query -}}
            Its largest state is {{ . | first | label "kind" }}. {{ end -}}
            Run naru doctor, which names the client that created the state.
          runbook: docs/operations/alerts.md#narumemoryfillsup

      - alert: NaruMemoryFull
        expr: naru_condition{condition="memory-full"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no memory for new state"
          description: >-
            The clients that hold the most cannot create producers, groups, transactional ids or partitions.
            Run naru doctor, which names them.
          runbook: docs/operations/alerts.md#narumemoryfull

      - alert: NaruDiskFillsUp
        expr: naru_log_dir_free_bytes / naru_log_dir_capacity_bytes < 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} {{ $labels.directory }} has {{ $value | humanizePercentage }} of its space left"
          description: >-
            The broker rejects records when the disk is full. Enlarge the disk, reassign partitions to other brokers,
            or lower retention.ms or retention.bytes of large topics, which deletes their oldest records.
          runbook: docs/operations/alerts.md#narudiskfillsup

      - alert: NaruTopicFillsDisk
        # The three topics that grow fastest on the brokers whose disk is nearly full or will be full within four hours.
        expr: >-
          topk by (cluster, namespace) (3,
            max by (cluster, namespace, topic) (
              sum by (cluster, namespace, instance, topic) (delta(kafka_log_log_size[30m])) > 1e6
              and on (cluster, namespace, instance) naru_condition{condition="disk-filling"} == 1
            )
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.topic }} has grown by {{ $value | humanize }}B in 30 minutes on a broker that runs out of space"
          description: >-
            Limit the producers of this topic with a quota, or lower its retention, which deletes records. naru doctor names
            the disk.
          runbook: docs/operations/alerts.md#narutopicfillsdisk

      - alert: NaruDiskSlow
        expr: naru_disk_sync_seconds{quantile="0.95"} > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} takes {{ $value | humanizeDuration }} to sync its disk"
          description: >-
            Every acknowledgement waits for a sync. Check whether other programs use the disk, the volume type is too
            slow, or its burst credits are exhausted.
          runbook: docs/operations/alerts.md#narudiskslow

      - alert: NaruBrokerSlow
        expr: max by (cluster, namespace, broker, host, operation) (naru_slow_broker_seconds)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: >-
            The {{ $labels.operation }} of broker {{ $labels.broker }} on {{ $labels.host }} take
            {{ $value | humanizeDuration }}, much longer than those of the other brokers
          description: >-
            Partitions with enough other replicas continue without this broker, and have one in-sync replica fewer.
            Repair or replace the disk, processor or network of its host.
          runbook: docs/operations/alerts.md#narubrokerslow

      - alert: NaruBrokerBusy
        expr: kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent < 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is idle for only {{ $value | humanizePercentage }} of the time"
          description: >-
            A broker handles its requests on one core. Move leaders to other brokers, add brokers (a host can run one
            per core), or make clients send larger batches.
          runbook: docs/operations/alerts.md#narubrokerbusy

      - alert: NaruRequestsWait
        expr: kafka_network_requestchannel_requestqueuesize > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Clients of {{ $labels.instance }} are waiting for request memory"
          description: >-
            In-flight requests have reached queued.max.request.bytes, so the broker is delaying its clients. Check for
            slow syncs or slow followers. If there are none, raise the setting.
          runbook: docs/operations/alerts.md#narurequestswait

      - alert: NaruOpenFiles
        expr: process_open_fds{job=~"(.+/)?naru"} / process_max_fds > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: >-
            At the limit, a node rejects new client connections and has to close and reopen files. Raise LimitNOFILE in
            its unit, or find the clients that open many connections.
          runbook: docs/operations/alerts.md#naruopenfiles

      - alert: NaruLogsNotCompacted
        expr: naru_uncleanable_logs > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} no longer compacts {{ $value }} logs"
          description: >-
            Compaction of these logs has failed, so they keep growing. The broker's log gives the cause. Fix it, then
            restart the broker.
          runbook: docs/operations/alerts.md#narulogsnotcompacted

      - alert: NaruTransactionsHang
        expr: sum by (cluster, namespace) (kafka_server_replicamanager_partitionswithlatetransactionscount) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions have a hanging transaction"
          description: >-
            A transaction has been open for longer than its timeout allows. It blocks read_committed consumers and
            compaction. Find it with kafka-transactions.sh find-hanging, and commit or abort it.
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
          summary: "Group {{ $labels.consumergroup }} makes no progress on {{ $labels.topic }}"
          description: >-
            The group has members and unread records, but has committed no offsets for 10 minutes. A consumer hangs,
            fails repeatedly on the same record, or does not commit.
          runbook: docs/operations/alerts.md#naruconsumersstuck

      - alert: NaruConsumersLag
        expr: >-
          kafka_consumergroup_lag_sum > 1000
          and deriv(kafka_consumergroup_lag_sum[15m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.consumergroup }} lags by {{ $value }} records on {{ $labels.topic }}"
          description: >-
            Records arrive faster than the group processes them, or its consumers have stopped. Start more consumers, up
            to the number of partitions, or find out why they are slow.
          runbook: docs/operations/alerts.md#naruconsumerslag

      - alert: NaruRecordsLost
        expr: max by (cluster, namespace, consumergroup, topic) (naru_group_lost_records) > 0
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.consumergroup }} has lost {{ $value }} records of {{ $labels.topic }}"
          description: >-
            Retention or a deletion has removed records before the group had processed them. Repair its consumers or
            raise the retention, and then clear the loss with naru losses.
          runbook: docs/operations/alerts.md#narurecordslost

      - alert: NaruScheduledOverdue
        expr: max by (cluster, namespace, topic) (naru_scheduled_overdue_records) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} scheduled records of {{ $labels.topic }} are overdue"
          description: >-
            The records are kept, but a partition does not accept writes, or the clocks disagree. naru scheduled shows
            the cause.
          runbook: docs/operations/alerts.md#naruscheduledoverdue

      - alert: NaruScheduledLost
        expr: max by (cluster, namespace, topic) (naru_scheduled_lost_records) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} scheduled records of {{ $labels.topic }} could not be delivered"
          description: >-
            The topic was deleted, its settings refuse the records, or their owner has lost the permission to write.
            naru scheduled shows the cause, and can send refused records for seven days.
          runbook: docs/operations/alerts.md#naruscheduledlost

      - alert: NaruJobsDiscarded
        expr: max by (cluster, namespace, consumergroup, topic) (naru_group_discarded_jobs) > 0
        labels: { severity: warning }
        annotations:
          summary: "Group {{ $labels.consumergroup }} has discarded {{ $value }} jobs of {{ $labels.topic }}"
          description: >-
            Jobs were rejected or have reached their delivery limit, and have no dead letter. Retry them with
            naru dead-jobs while their records are retained.
          runbook: docs/operations/alerts.md#narujobsdiscarded

  - name: naru-connect
    rules:
      - alert: NaruConnectTaskFailing
        expr: avg_over_time(naru_connect_task_failing[5m]) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} keeps failing"
          description: >-
            The task has failed, or it restarts or retries most of the time. GET /connectors/NAME/status shows the
            error.
          runbook: docs/operations/alerts.md#naruconnecttaskfailing

      - alert: NaruConnectorFailed
        expr: naru_connect_failed_connectors > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} connectors cannot create their tasks"
          description: >-
            GET /connectors?expand=status shows the errors.
          runbook: docs/operations/alerts.md#naruconnectorfailed

      - alert: NaruConnectorWarnings
        expr: max without (instance, pod) (naru_connect_connectors_with_warnings) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} connectors have warnings that need an operator"
          description: >-
            Data may be missing, or a copy may differ from its source. The console and GET /connectors?expand=status
            show the steps.
          runbook: docs/operations/alerts.md#naruconnectorwarnings

      - alert: NaruConnectGaps
        expr: max without (instance, pod) (naru_connect_gaps) > 0
        labels: { severity: warning }
        annotations:
          summary: "Connector {{ $labels.connector }} has skipped or changed data in {{ $value }} places"
          description: >-
            The console and GET /connectors/NAME/status name the places. Recover the data while it still exists.
          runbook: docs/operations/alerts.md#naruconnectgaps

      - alert: NaruConnectStandstill
        # A failing task has its own alert.
        expr: naru_connect_task_standstill == 1 unless avg_over_time(naru_connect_task_failing[5m]) > 0.5
        labels: { severity: warning }
        annotations:
          summary: "Task {{ $labels.task }} of connector {{ $labels.connector }} makes no progress"
          description: >-
            Records wait, and the task's offsets do not advance. GET /connectors/NAME/status shows the warning.
          runbook: docs/operations/alerts.md#naruconnectstandstill

      - alert: NaruConnectRebalancing
        expr: naru_connect_rebalancing == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot join its group of workers"
          description: >-
            Check the worker's log and its connection to the brokers.
          runbook: docs/operations/alerts.md#naruconnectrebalancing

      - alert: NaruConnectSkipsRecords
        # increase() misses the records that a task has skipped before its first scrape. They are recent if the worker
        # is new, or if the task is new on a worker that Prometheus was already scraping.
        expr: >-
          increase(naru_connect_task_records_skipped_total[15m]) > 0
          or (naru_connect_task_records_skipped_total > 0
            and ignoring (connector, task) time() - process_start_time_seconds < 900)
          or (naru_connect_task_records_skipped_total > 0
            unless last_over_time(naru_connect_task_records_skipped_total[1h] offset 15m)
            unless ignoring (connector, task) (process_start_time_seconds unless process_start_time_seconds offset 15m))
        labels: { severity: warning }
        annotations:
          summary: "Connector {{ $labels.connector }} skips records"
          description: >-
            errors.tolerance is all, and records have failed. Check the dead letter queue and the worker's log.
          runbook: docs/operations/alerts.md#naruconnectskipsrecords

      - alert: NaruSchemaRegistryUnavailable
        expr: naru_schema_registry_store_available == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot use its topic of schemas"
          description: >-
            New schemas cannot be registered. Check the registry's log and the partition of its topic.
          runbook: docs/operations/alerts.md#naruschemaregistryunavailable
