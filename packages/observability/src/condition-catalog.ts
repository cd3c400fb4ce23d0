import type { ConditionKind } from './conditions.ts';

export type Reporter = 'broker' | 'coordinator' | 'connect' | 'schema-registry';

export interface CatalogEntry extends ConditionKind {
  readonly of: readonly Reporter[];
  readonly why: string;
  readonly remedy: string;
  /** A command that ends the condition, without the flags of the connection. */
  readonly command?: string;
  /** The default is NaruNodeCondition. */
  readonly alerts?: readonly string[];
  /** The progress of a rebalance shows the condition. */
  readonly delaysMoves?: boolean;
  /** The condition usually follows from a decision of an operator or a program, so `naru doctor` only notes it. */
  readonly isRequested?: boolean;
}

/**
 * Every condition of the product. The console, `naru doctor`, the alerts and the progress of moves all report these.
 * A problem that a restart may cure, or that leaves other replicas usable, is a warning: an orchestrator does not
 * continue a rolling restart while a node is not ready.
 */
const catalog = {
  'coordinators-unreachable': {
    of: ['broker'],
    severity: 'error',
    over: 'connected to a coordinator',
    why: 'No coordinator serves the broker, so it loses its partitions when its session expires.',
    remedy: 'Start a majority of the coordinators, or repair the network between them and the broker.',
    alerts: ['NaruNodeBlocked'],
    delaysMoves: true,
  },
  'coordinator-silent': {
    of: ['broker'],
    severity: 'warning',
    why: 'A coordinator does not respond to the broker, so the cluster survives fewer failures.',
    remedy: 'Start the coordinator, or repair the network between it and the broker.',
  },
  'not-registered': {
    of: ['broker'],
    severity: 'error',
    over: 'this broker is registered',
    why: 'Another process is registered with this broker id. The broker exits if that lasts for two session timeouts.',
    remedy: 'Stop one of the two brokers, or change `broker.id`.',
    alerts: ['NaruNodeBlocked'],
  },
  'metadata-outdated': {
    of: ['broker'],
    severity: 'error',
    over: 'the coordinators have all changes that this broker has seen',
    why: 'The coordinators lack changes that the broker has seen, so it does not register.',
    remedy: 'Start the missing coordinator. If it is lost, see docs/operations/recovery.md.',
    alerts: ['NaruNodeBlocked'],
  },
  'start-slow': {
    of: ['broker'],
    severity: 'error',
    over: 'this broker has started',
    why: 'A step of the startup has taken more than 5 seconds.',
    remedy: 'Wait, and check the disk if the step does not end. A restart repeats the work.',
  },
  'stop-slow': {
    of: ['broker'],
    severity: 'error',
    over: 'this broker has stopped',
    why: 'A step of the shutdown has taken more than 5 seconds.',
    remedy: 'Wait, or send a second signal to end the process at once.',
  },
  'no-leader': {
    of: ['coordinator'],
    severity: 'error',
    over: 'the coordinators have a leader',
    why: 'The coordinator has no leader. An election needs a majority, or one more after a restart.',
    remedy: 'Start the missing coordinators, or repair the network between them.',
    alerts: ['NaruCoordinatorsWithoutLeader', 'NaruNodeCondition'],
  },
  'peers-unreachable': {
    of: ['coordinator'],
    severity: 'warning',
    over: 'all other coordinators can be reached',
    why: 'The coordinators have a leader, but survive fewer failures.',
    remedy: 'Start the missing coordinators, or repair the network between them.',
  },
  'coordinator-slow': {
    of: ['coordinator'],
    severity: 'warning',
    over: 'this node no longer reports a slow coordinator',
    why: 'The disk, the processor or the network of a coordinator is much slower than those of its peers. It still votes, but does not remain the leader. The leader reports this condition.',
    remedy: 'Check the disk, the CPU limit and the network of the named coordinator.',
  },
  'disk-full': {
    of: ['broker'],
    severity: 'error',
    over: 'the disk has free space again',
    why: 'Less than `log.dir.min.free.bytes` is free, or a write has failed for lack of space. The broker rejects records.',
    remedy:
      'Free space: enlarge the disk, or lower the retention of large topics, which deletes their oldest records. Do not delete the files of a log. The broker needs no restart.',
    alerts: ['NaruNodeBlocked'],
    delaysMoves: true,
  },
  'disk-filling': {
    of: ['broker'],
    severity: 'warning',
    why: 'Less than 15 % of the disk of a data directory is free, or its growth will fill it within four hours.',
    remedy:
      'Enlarge the disk, run `naru rebalance`, or lower `retention.ms` or `retention.bytes` of large topics, which deletes their oldest records. `retention-held` names the share groups that keep old records.',
    alerts: ['NaruDiskFillsUp', 'NaruTopicFillsDisk'],
  },
  'memory-filling': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    over: 'the memory has room again',
    why: '60 % of the heap, or of the container or host, is in use or reserved for a failover. From 75 %, new state is refused.',
    remedy:
      'Delete unused state of the named kind, or enlarge the heap, or the container or host if the message names it. If one client has created most of it, correct that client. See docs/operations/memory.md.',
    alerts: ['NaruMemoryFillsUp'],
  },
  'memory-full': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    failsClients: true,
    over: 'new state is accepted again',
    why: 'A full broker refuses the new producers, groups, transactional ids and partitions of large clients. A full coordinator stops only new metadata.',
    remedy:
      'Delete unused state of the named kind, or enlarge the heap, or the container or host if the message names it. If one client has created most of it, stop that client first. See docs/operations/memory.md.',
    alerts: ['NaruMemoryFull'],
  },
  'disk-low': {
    of: ['coordinator'],
    severity: 'warning',
    over: 'the disk has free space again',
    why: 'Less than 64 MiB is free. On a full disk, a coordinator uses its reserve, and exits when that is used up.',
    remedy: 'Free space or enlarge the disk.',
  },
  'disk-hangs': {
    of: ['broker', 'coordinator'],
    severity: 'error',
    over: 'the disk responds again',
    why: 'A sync has taken more than 3 seconds. The node acknowledges nothing until it completes.',
    remedy: 'Repair or replace the disk. The log of the kernel may give the cause.',
    alerts: ['NaruNodeBlocked'],
    delaysMoves: true,
  },
  'disk-slow': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    why: 'Syncs take more than 250 ms, and every acknowledgement waits for one.',
    remedy: 'Stop other users of the disk, raise the limits of the volume, or replace the disk.',
    alerts: ['NaruDiskSlow', 'NaruNodeCondition'],
  },
  'directory-unusable': {
    of: ['broker'],
    severity: 'warning',
    over: 'all data directories are usable again',
    why: 'One of several data directories is offline, full or hung. The broker serves the others.',
    remedy: 'Free space in a full directory. Mount or replace the disk of an offline one, and restart the broker.',
    alerts: ['NaruLogDirectoryOffline', 'NaruNodeCondition'],
    delaysMoves: true,
  },
  'broker-slow': {
    of: ['broker'],
    severity: 'warning',
    over: 'this broker no longer reports a slow broker',
    why: 'A broker is silent, or much slower than the others. While it is set aside, its partitions have one in-sync replica fewer. The controller reports this.',
    remedy: 'Repair or replace the disk, processor or network of the named host. See docs/operations/slow-hosts.md.',
    alerts: ['NaruBrokerSlow'],
  },
  'slowness-tolerated': {
    of: ['broker'],
    severity: 'warning',
    why: 'A broker is slow, but is not set aside, so writes wait for it. Either its load explains the slowness, or its partitions need it. The controller reports this.',
    remedy: 'Throttle or spread the load, or restore the other replicas. See docs/operations/slow-hosts.md.',
    isRequested: true,
  },
  impaired: {
    of: ['broker'],
    severity: 'warning',
    over: 'this broker replicates normally again',
    why: 'The disk of the broker, or its link to another broker, has failed.',
    remedy: 'Repair the disk, or repair the network between the brokers. The replicas then rejoin by themselves.',
    delaysMoves: true,
  },
  'leader-unreachable': {
    of: ['broker'],
    severity: 'warning',
    over: 'all leaders can be reached',
    why: 'The broker cannot copy records from a leader.',
    remedy: 'Correct `advertised.listeners` of the leader, or repair the network between the brokers.',
    delaysMoves: true,
  },
  'descriptors-exhausted': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    over: 'there are free file descriptors again',
    why: 'Connections were rejected, or disk operations delayed, for lack of file descriptors.',
    remedy: 'Raise the limit of open files, or close idle connections.',
    alerts: ['NaruOpenFiles', 'NaruNodeCondition'],
  },
  'log-damaged': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    over: 'all damaged logs were repaired',
    why: 'A damaged log waits for a copy from an intact leader.',
    remedy:
      'Start the nodes that have the other copies. If there is none, restore the files, run naru log rebuild, or hold an unclean election; see docs/operations/recovery.md.',
    delaysMoves: true,
  },
  'repair-postponed': {
    of: ['broker'],
    severity: 'warning',
    over: 'no corrupt segment is waiting for repair',
    why: 'A segment is corrupt, but too few other replicas are in sync to repair it. The replica stays in service.',
    remedy: 'Start the brokers of the other replicas, or see docs/operations/scrubbing.md.',
  },
  'replicas-differ': {
    of: ['broker'],
    severity: 'warning',
    over: 'no replica is known to differ from another',
    why: 'Two replicas have different records at the same offsets, and no third replica shows which is right.',
    remedy: 'Start the brokers of the other replicas, or see docs/operations/scrubbing.md.',
  },
  'truncation-refused': {
    of: ['broker'],
    severity: 'error',
    over: 'all replicas follow their leaders',
    why: 'A leader lacks committed records that this broker has.',
    remedy: 'Keep the broker running until the controller has replaced that leader.',
    alerts: ['NaruNodeBlocked'],
  },
  'removal-withheld': {
    of: ['broker'],
    severity: 'warning',
    over: 'no records are kept for lack of evidence',
    why: 'Records stay on the disk, because their removal lacks evidence.',
    remedy: 'Correct the reported cause, such as a wrong clock. See docs/internals/removal.md.',
  },
  'retention-held': {
    of: ['broker'],
    severity: 'warning',
    over: 'no share group holds back the retention',
    why: 'Records stay beyond the default retention, because a share group has unfinished or dead jobs among them.',
    remedy:
      'Run the workers, retry the dead jobs with `naru dead-jobs retry --group GROUP --all`, or delete an unused group with `naru share-groups --delete --group GROUP`. To let jobs expire, set `retention.ms` of the topic.',
  },
  'backup-overdue': {
    of: ['broker'],
    severity: 'warning',
    over: 'the backup is no longer overdue',
    why: 'The last complete restore point is older than two intervals, so a restore would lose more than planned.',
    remedy: 'Correct the cause that `naru backup status` shows, such as an unreachable store or an offline partition.',
    alerts: ['NaruBackupOverdue'],
  },
  'backup-suspended': {
    of: ['broker'],
    severity: 'warning',
    over: 'the backup is no longer suspended',
    why: 'The cluster saves no restore points, because it was restored or another cluster writes to its backup.',
    remedy:
      'Make sure that no other cluster uses the backup, and run `naru backup resume`. Otherwise `naru backup move` gives this cluster its own copy. Leave a rehearsal suspended.',
    alerts: ['NaruBackupOverdue'],
  },
  'backup-damaged': {
    of: ['broker'],
    severity: 'warning',
    over: 'the latest restore point names no object that is known to be unusable',
    why: 'The latest restore point or one of its objects is missing, archived or damaged, and is not replaced yet. A restore fails there, and consumers wait for records that only this object has.',
    remedy:
      'Put back an intact version of the object, or retrieve it from the archive, and correct the lifecycle rules of the bucket. See docs/operations/tiered-storage.md.',
    alerts: ['NaruBackupDamaged'],
  },
  'backup-impaired': {
    of: ['broker'],
    severity: 'warning',
    over: 'the latest round of the backup has found no fault on this broker',
    why: 'The broker cannot use the store, its records differ from those of another replica, or expiry needs a lost point. Other brokers step in while they can.',
    remedy:
      'Follow the message, or correct the credentials, permissions or mount of the store on this broker. If replicas differ, see docs/operations/scrubbing.md.',
  },
  'clock-wrong': {
    of: ['broker'],
    severity: 'warning',
    over: 'the clock of this host agrees with other nodes again',
    why: 'The broker takes the time from other hosts, and a second wrong clock could delete records early.',
    remedy: 'Correct the clock, and run chrony or systemd-timesyncd on every host.',
  },
  'compaction-failed': {
    of: ['broker'],
    severity: 'warning',
    why: 'Logs are no longer compacted, so they keep growing.',
    remedy: 'Correct the error in the log of the broker, and restart the broker.',
    alerts: ['NaruLogsNotCompacted'],
  },
  'controller-missing': {
    of: ['broker'],
    severity: 'warning',
    over: 'there is a controller',
    why: 'No leader can be elected, and no topic can be created.',
    remedy: 'Start a majority of the coordinators. The brokers then elect a controller within seconds.',
    alerts: ['NaruControllerMissing'],
  },
  'broker-offline': {
    of: ['broker'],
    severity: 'warning',
    why: 'A broker of the cluster has no session with the coordinators.',
    remedy:
      'Start the broker, or repair the network between it and the coordinators. If it will not return, drain and unregister it.',
    alerts: ['NaruNodeDown', 'NaruNodeCondition'],
  },
  'address-shared': {
    of: ['broker'],
    severity: 'warning',
    over: 'no other broker advertises an address of this broker',
    why: 'Clients at this address reach the wrong broker, so their requests time out.',
    remedy:
      'Give each broker its own host or port in `advertised.listeners`. A shared load balancer can serve only as a bootstrap server.',
    alerts: ['NaruAddressShared'],
    failsClients: true,
  },
  'listener-missing': {
    of: ['broker'],
    severity: 'warning',
    why: 'Clients of a listener cannot use the partitions and groups of a broker that lacks it.',
    remedy: 'Use the same listener names on all brokers, or finish the rolling restart that changes them.',
  },
  'partitions-without-leader': {
    of: ['broker'],
    severity: 'warning',
    over: 'every partition has a leader',
    why: 'Clients cannot write to these partitions or read from them.',
    remedy: 'Start the brokers that have their replicas. If they are lost, see docs/operations/recovery.md.',
    alerts: ['NaruPartitionsOffline'],
    failsClients: true,
  },
  'under-min-isr': {
    of: ['broker'],
    severity: 'warning',
    over: 'enough replicas are in sync',
    why: 'Producers with `acks=all` cannot write to these partitions.',
    remedy: 'Start the brokers that are not in sync. If they are running, check their disks and their network.',
    alerts: ['NaruWritesRefused'],
    failsClients: true,
  },
  'under-replicated': {
    of: ['broker'],
    severity: 'warning',
    why: 'These partitions survive fewer failures than planned.',
    remedy:
      'Start the brokers that are stopped, repair those that are reported as slow, and wait until they have caught up.',
    alerts: ['NaruUnderReplicated'],
  },
  'unclean-election': {
    of: ['broker'],
    severity: 'warning',
    why: 'Within the last 15 minutes, a replica that may lack acknowledged records became the leader.',
    remedy:
      'Find the partitions in the log of the broker. If nobody requested this, set `unclean.leader.election.enable=false`.',
    alerts: ['NaruRecordsMayBeLost'],
    isRequested: true,
  },
  'racks-not-spread': {
    of: ['broker'],
    severity: 'warning',
    why: 'The failure of one host or rack affects more replicas of these partitions than necessary.',
    remedy: 'Spread the replicas over the hosts and racks with `naru rebalance`.',
    alerts: ['NaruRacksNotSpread'],
    command: 'naru rebalance',
  },
  'reassignment-blocked': {
    of: ['broker'],
    severity: 'warning',
    why: 'The move cannot complete, and no other rebalance or drain can start.',
    remedy: 'Start or repair the broker for which the move waits, or cancel all moves.',
    alerts: ['NaruMovesStuck'],
    command: 'naru rebalance --cancel-all',
    delaysMoves: true,
  },
  'throttle-too-low': {
    of: ['broker'],
    severity: 'warning',
    why: 'The rebalance never completes at this rate.',
    remedy: 'Raise or remove its throttle.',
    alerts: ['NaruMovesStuck'],
    command: 'naru rebalance --throttle none',
    delaysMoves: true,
  },
  'move-behind': {
    of: ['broker'],
    severity: 'warning',
    why: 'A move between brokers or data directories never completes at this rate.',
    remedy: 'Raise the throttle of the move, check the disks and the network, or cancel all moves.',
    alerts: ['NaruMovesStuck'],
    command: 'naru rebalance --cancel-all',
    delaysMoves: true,
  },
  maintenance: {
    of: ['broker'],
    severity: 'warning',
    over: 'maintenance mode has ended',
    why: 'Other brokers lead the partitions of this broker.',
    remedy: 'End maintenance mode when the work is done. See docs/operations/maintenance.md.',
    isRequested: true,
  },
  'broker-busy': {
    of: ['broker'],
    severity: 'warning',
    why: 'A broker handles its requests on one core, which is nearly exhausted.',
    remedy: 'Add brokers (a host can run one per core) and rebalance, or raise `linger.ms` of the producers.',
    alerts: ['NaruBrokerBusy'],
  },
  'requests-waiting': {
    of: ['broker'],
    severity: 'warning',
    why: 'The broker delays its clients, because requests have filled `queued.max.request.bytes`.',
    remedy: 'Check for slow followers and slow syncs before you raise the setting.',
    alerts: ['NaruRequestsWait'],
  },
  'transactions-hanging': {
    of: ['broker'],
    severity: 'warning',
    why: 'An overdue transaction blocks `read_committed` consumers and compaction.',
    remedy: 'Find it with `kafka-transactions.sh find-hanging`, and commit or abort it.',
    alerts: ['NaruTransactionsHang'],
  },
  'consumers-lagging': {
    of: ['broker'],
    severity: 'warning',
    why: 'Consumers process records more slowly than they arrive, or not at all.',
    remedy: 'Repair or add consumers, or delete an unused group.',
    alerts: ['NaruConsumersLag', 'NaruConsumersStuck'],
  },
  'group-too-large': {
    of: ['broker'],
    severity: 'warning',
    why: 'In the last six minutes, a rebalance has failed because the metadata of the group did not fit into one record.',
    remedy:
      'Raise `max.message.bytes` of the topic `__consumer_offsets`, or use `group.protocol=consumer`, which stores each member separately.',
  },
  'records-lost': {
    of: ['broker'],
    severity: 'warning',
    why: 'In the last 24 hours, retention or a deletion has removed records that a group had not processed.',
    remedy:
      'Produce the records again if they are needed, and repair the consumers or raise the retention. Then run `naru losses --group GROUP --clear`. See docs/operations/losses.md.',
    alerts: ['NaruRecordsLost'],
  },
  'idle-groups-removed': {
    of: ['broker'],
    severity: 'warning',
    why: 'In the last 24 hours, the broker has removed the offsets of its longest idle groups, because idle groups exceeded their share of its memory.',
    remedy:
      "Reset the offsets of a group that is still needed to those in the broker's log. Delete unused groups with `naru consumer-groups --delete`, avoid random group ids, or set `offsets.retention.minutes`.",
  },
  'scheduled-overdue': {
    of: ['broker'],
    severity: 'warning',
    why: 'Scheduled records have been due for 30 seconds. They are delivered when their partition accepts writes again.',
    remedy: 'Repair the named partition, or the clocks. See docs/clients/scheduling.md.',
    alerts: ['NaruScheduledOverdue'],
  },
  'scheduled-lost': {
    of: ['broker'],
    severity: 'warning',
    why: 'In the last 24 hours, scheduled records were refused when they were due, or their topic was deleted.',
    remedy:
      'Remove the cause. Then run `naru scheduled send --failed` and `naru scheduled clear-losses` for the topic. See docs/clients/scheduling.md.',
    alerts: ['NaruScheduledLost'],
  },
  'jobs-discarded': {
    of: ['broker'],
    severity: 'warning',
    why: 'In the last 24 hours, jobs without a dead letter were rejected or reached their delivery limit.',
    remedy:
      'Correct the cause and run `naru dead-jobs retry --group GROUP --all`, or accept the loss with `naru losses --group GROUP --clear`.',
    alerts: ['NaruJobsDiscarded'],
    isRequested: true,
  },
  'share-limit-reached': {
    of: ['broker'],
    severity: 'warning',
    why: 'For 30 seconds, new records have waited because a share partition has too many locked or unfinished records, or too many that wait for their keys.',
    remedy:
      "Repair the failing jobs of the group, or raise its `share.partition.max.record.locks`. The group's page and `naru share-groups --describe --keys --group GROUP` name the jobs that block keys.",
  },
  'share-progress-blocked': {
    of: ['broker'],
    severity: 'warning',
    why: 'A leader cannot load or store the progress of a share group, so it delivers no records to that group.',
    remedy: 'Check that the partitions of `__consumer_offsets` have leaders and enough in-sync replicas.',
  },
  'dead-letters-blocked': {
    of: ['broker'],
    severity: 'warning',
    over: 'no dead letter of a share group is blocked',
    why: 'The dead letters of a share group cannot be written. Its failed records stay unfinished until retention deletes them.',
    remedy: 'Correct the reported cause, such as a missing dead-letter topic. The broker then writes the letters.',
  },
  'certificate-expiring': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    over: 'no certificate is about to expire',
    why: 'New TLS connections will fail when the certificate or its CA expires.',
    remedy: 'Renew the certificate and replace its file. See docs/security/tls.md.',
    alerts: ['NaruCertificateExpiresSoon'],
  },
  'certificate-expired': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    over: 'the expired certificate was replaced',
    why: 'New TLS connections fail.',
    remedy: 'Replace the certificate before you restart the node. See docs/security/tls.md.',
    alerts: ['NaruCertificateExpired'],
    failsClients: true,
  },
  'ca-replaced': {
    of: ['broker', 'coordinator'],
    severity: 'warning',
    over: 'the previous CA is in use again, or was replaced more than a day ago',
    why: 'Within the last day, the certificate and the truststore changed to another CA in one step. Clients and nodes that trust only the previous CA cannot connect.',
    remedy: 'Restore the previous files, or give the new CA to all clients and nodes. See docs/security/tls.md.',
  },
  'connectors-failing': {
    of: ['connect'],
    severity: 'warning',
    why: 'Connectors or their tasks have failed, or are restarting or retrying.',
    remedy: 'Correct the errors that the console or `GET /connectors?expand=status` shows.',
    alerts: ['NaruConnectTaskFailing', 'NaruConnectorFailed'],
  },
  'connector-standstill': {
    of: ['connect'],
    severity: 'warning',
    why: 'Records wait, and the offsets of a task do not advance.',
    remedy: 'Check the task that the console or `GET /connectors?expand=status` names. See docs/connect/gaps.md.',
    alerts: ['NaruConnectStandstill'],
  },
  'connector-warnings': {
    of: ['connect'],
    severity: 'warning',
    why: 'A connector has skipped or changed data, a copy may differ from its source, or a sink holds back a partition.',
    remedy: 'Follow the steps that the console or `GET /connectors?expand=status` shows. See docs/connect/repair.md.',
    alerts: ['NaruConnectorWarnings', 'NaruConnectGaps'],
  },
  'worker-not-joined': {
    of: ['connect'],
    severity: 'warning',
    why: 'The worker runs no tasks.',
    remedy: 'Check its log, its connection to the brokers, and the ACLs of its group and its storage topics.',
    alerts: ['NaruConnectRebalancing'],
  },
  'records-skipped': {
    of: ['connect'],
    severity: 'warning',
    why: 'Within the last 15 minutes, `errors.tolerance=all` has skipped records.',
    remedy: 'Correct the cause, and send the records of the dead letter queue again.',
    alerts: ['NaruConnectSkipsRecords'],
    isRequested: true,
  },
  'store-expires': {
    of: ['schema-registry', 'connect'],
    severity: 'warning',
    why: 'Retention deletes the state that the service keeps in a topic.',
    remedy: 'Set cleanup.policy=compact on that topic.',
  },
  'store-unavailable': {
    of: ['schema-registry'],
    severity: 'warning',
    why: 'New schemas cannot be registered.',
    remedy: 'Check that the topic of the schemas has a leader, and that the registry has its ACLs.',
    alerts: ['NaruSchemaRegistryUnavailable'],
    failsClients: true,
  },
} as const satisfies Record<string, CatalogEntry>;

type Catalog = typeof catalog;

export type ConditionName<Of extends Reporter = Reporter> = {
  [Name in keyof Catalog]: Of extends Catalog[Name]['of'][number] ? Name : never;
}[keyof Catalog];

/** A node of a later release may report a name that is not listed here. */
export const conditionCatalog: ReadonlyMap<string, CatalogEntry> = new Map(Object.entries(catalog));

export function conditionTableOf<Of extends Reporter>(reporter: Of): Record<ConditionName<Of>, CatalogEntry> {
  const own = [...conditionCatalog].filter(([, { of }]) => of.includes(reporter));
  return Object.fromEntries(own) as Record<ConditionName<Of>, CatalogEntry>;
}
