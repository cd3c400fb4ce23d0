/**
 * The series of one node, with their values in a healthy cluster and during the alert's fault. `5+1` grows by 1 each
 * minute, and `_` is absent. A single value applies to both states. Healthy counters are above zero, as after an old
 * event.
 */
export type Case = Readonly<Record<string, string | readonly [healthy: string, faulty: string]>>;

const rises = (series: string): Case => ({ [series]: ['0', '1'] });
const falls = (series: string): Case => ({ [series]: ['1', '0'] });
const appears = (series: string): Case => ({ [series]: ['_', '3'] });
const condition = (name: string): Case => rises(`naru_condition{condition="${name}"}`);

const uncleanElections = 'kafka_controller_controllerstats_uncleanleaderelections_total';
const controllers = 'kafka_controller_kafkacontroller_activecontrollercount';
const logSize = 'kafka_log_log_size{topic="t",partition="0"}';
const group = '{consumergroup="g",topic="t"}';
const task = '{connector="c",task="0"}';

/** The faults that raise each alert of `rules/naru.yml`, and no other alert. */
export const alertCases: Readonly<Record<string, readonly Case[]>> = {
  NaruPartitionsOffline: [rises('kafka_controller_kafkacontroller_offlinepartitionscount')],
  NaruWritesRefused: [rises('kafka_server_replicamanager_underminisrpartitioncount')],
  NaruRecordsMayBeLost: [
    { [uncleanElections]: '1', ...condition('unclean-election') },
    { [uncleanElections]: ['1', '1+1'] },
  ],
  NaruCoordinatorsWithoutLeader: [falls('naru_coordinator_leads')],
  NaruUnderReplicated: [rises('kafka_server_replicamanager_underreplicatedpartitions')],
  NaruControllerMissing: [falls(controllers), { [controllers]: '1', ...rises(`${controllers}{instance="other"}`) }],
  NaruRacksNotSpread: [condition('racks-not-spread')],
  NaruMovesStuck: [condition('move-behind')],
  NaruBackupOverdue: [{ naru_backup_age_seconds: '900', ...condition('backup-overdue') }],
  NaruBackupDamaged: [condition('backup-damaged')],
  NaruAddressShared: [condition('address-shared')],
  NaruNodeDown: [falls('up')],
  NaruNodeBlocked: [condition('disk-full')],
  NaruNodeCondition: [condition('from-a-later-release')],
  NaruCertificateExpiresSoon: [condition('certificate-expiring')],
  NaruCertificateExpired: [condition('certificate-expired')],
  NaruLogDirectoryOffline: [rises('naru_log_dir_offline{directory="/a"}')],
  NaruMemoryFillsUp: [condition('memory-filling')],
  NaruMemoryFull: [condition('memory-full')],
  NaruDiskFillsUp: [
    { 'naru_log_dir_free_bytes{directory="/a"}': ['50', '10'], 'naru_log_dir_capacity_bytes{directory="/a"}': '100' },
  ],
  NaruTopicFillsDisk: [{ [logSize]: '1e9+1e6', ...condition('disk-filling') }],
  NaruDiskSlow: [{ 'naru_disk_sync_seconds{quantile="0.95"}': ['0.01', '0.5'] }],
  NaruBrokerSlow: [appears('naru_slow_broker_seconds{broker="2",host="h",operation="syncs"}')],
  NaruBrokerBusy: [falls('kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent')],
  NaruRequestsWait: [rises('kafka_network_requestchannel_requestqueuesize')],
  NaruOpenFiles: [{ process_open_fds: ['100', '900'], process_max_fds: '1000' }],
  NaruLogsNotCompacted: [rises('naru_uncleanable_logs')],
  NaruTransactionsHang: [rises('kafka_server_replicamanager_partitionswithlatetransactionscount')],
  NaruConsumersStuck: [
    {
      [`kafka_consumergroup_lag_sum${group}`]: '5',
      [`kafka_consumergroup_current_offset_sum${group}`]: '70',
      ...rises('kafka_consumergroup_members{consumergroup="g"}'),
    },
  ],
  NaruConsumersLag: [{ [`kafka_consumergroup_lag_sum${group}`]: ['2000', '2000+10'] }],
  NaruRecordsLost: [appears(`naru_group_lost_records${group}`)],
  NaruScheduledOverdue: [rises('naru_scheduled_overdue_records{topic="t"}')],
  NaruScheduledLost: [rises('naru_scheduled_lost_records{topic="t"}')],
  NaruJobsDiscarded: [appears(`naru_group_discarded_jobs${group}`)],
  NaruConnectTaskFailing: [rises(`naru_connect_task_failing${task}`)],
  NaruConnectorFailed: [rises('naru_connect_failed_connectors')],
  NaruConnectorWarnings: [rises('naru_connect_connectors_with_warnings')],
  NaruConnectGaps: [appears('naru_connect_gaps{connector="c"}')],
  NaruConnectStandstill: [rises(`naru_connect_task_standstill${task}`)],
  NaruConnectRebalancing: [rises('naru_connect_rebalancing')],
  NaruConnectSkipsRecords: [
    { [`naru_connect_task_records_skipped_total${task}`]: ['5', '5+1'], process_start_time_seconds: '-86400' },
  ],
  NaruSchemaRegistryUnavailable: [falls('naru_schema_registry_store_available')],
};
