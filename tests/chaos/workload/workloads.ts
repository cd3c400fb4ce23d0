import type { QueueShape } from './queue/jobs.ts';

/** The client library that sends and reads: our SDK, KafkaJS, or Apache Kafka's own for Java. */
export type ClientLibrary = 'naru' | 'kafkajs' | 'java';

/** The clients of a cell. */
export interface Workload {
  readonly name: string;
  readonly library: ClientLibrary;
  readonly doc: string;
  readonly partitions: number;
  /** Records have keys, each of which belongs to one partition. Only for Naru's SDK. */
  readonly isKeyed: boolean;
  readonly acks: 'all' | '1';
  readonly idempotence: boolean;
  readonly flushBeforeAck: boolean;
  readonly producers: number;
  /** Each consumer reads all partitions. */
  readonly consumers: number;
  /** Members of a group that share the partitions, each in its own process; 0: there is no group. */
  readonly members: number;
  readonly strategy: 'range' | 'cooperative-sticky';
  /** Additional clients write, copy and read transactions in separate topics. */
  readonly hasTransactions: boolean;
  /** The cluster has a backup, and is restored from it in the end. Needs `hasTransactions`. */
  readonly hasBackup?: true;
  /** A Streams application reads the topic. */
  readonly hasStreams: boolean;
  /** The workers of a share group process separate topics. Faults then aim at the plain one of those. */
  readonly queue?: QueueShape;
  /** An application schedules, replaces and cancels records of a separate topic, at which faults then aim. */
  readonly hasSchedules?: true;
  /**
   * The milliseconds beyond the session timeout for which the client may stall writes, until its request times out and
   * it finds the new leader.
   */
  readonly clientSlackMs: number;
  /** Records per second of all producers together. */
  readonly recordsPerSecond: number;
  readonly valueBytes: number;
  readonly compression: 'none' | 'gzip' | 'snappy' | 'lz4' | 'zstd';
  /** segment.bytes of the topic. Small segments roll during a run. */
  readonly segmentBytes: number;
}

/** Third-party clients need this long for a request to time out and to find the new leader. */
const thirdPartySlackMs = 4_000;

const mebibyte = 1_048_576;

const steady: Workload = {
  name: 'steady',
  library: 'naru',
  doc: 'acks=all, 3 partitions, replication factor 3, min.insync.replicas 2, 600 records/s',
  partitions: 3,
  isKeyed: false,
  acks: 'all',
  idempotence: true,
  flushBeforeAck: true,
  producers: 3,
  consumers: 2,
  members: 0,
  strategy: 'range',
  hasTransactions: false,
  hasStreams: false,
  clientSlackMs: 0,
  recordsPerSecond: 600,
  valueBytes: 100,
  compression: 'none',
  segmentBytes: 1_024 * mebibyte,
};

const many: Workload = {
  ...steady,
  name: 'many',
  doc: 'acks=all, keyed records on 50 partitions',
  partitions: 50,
  isKeyed: true,
  recordsPerSecond: 1_000,
};

const transactions: Workload = {
  ...steady,
  name: 'transactions',
  doc: 'transactional producers and an exactly-once copy that are killed, frozen and replaced all the time; acks=all',
  producers: 1,
  consumers: 1,
  recordsPerSecond: 100,
  hasTransactions: true,
  // The many processes of this workload share the machine with the nodes.
  clientSlackMs: 2_000,
};

const queue: Workload = {
  ...steady,
  name: 'queue',
  doc: 'three workers that are killed, frozen and closed, on plain, compacted, transactional and re-created topics',
  partitions: 2,
  producers: 1,
  consumers: 0,
  recordsPerSecond: 20,
  queue: { workers: 3, concurrency: 100, jobMs: 100, backlog: 0 },
  // The processes of this workload share the machine with the nodes.
  clientSlackMs: 3_000,
};

export const workloads = {
  steady,
  many,
  light: { ...steady, name: 'light', doc: 'acks=all, 6 partitions, 60 records/s', partitions: 6, recordsPerSecond: 60 },
  control: {
    ...many,
    name: 'control',
    doc: 'as many, but with flush.before.ack=false: acknowledged records must be lost',
    flushBeforeAck: false,
  },
  large: {
    ...steady,
    name: 'large',
    doc: 'acks=all, records of 200 kB in segments of 4 MiB',
    recordsPerSecond: 30,
    valueBytes: 200_000,
    segmentBytes: 4 * mebibyte,
  },
  bulky: {
    ...steady,
    name: 'bulky',
    doc: 'acks=all, records of 50 kB, whose writes bypass the journal and are deferred',
    partitions: 3,
    recordsPerSecond: 60,
    valueBytes: 50_000,
  },
  wide: {
    ...many,
    name: 'wide',
    doc: 'acks=all, keyed records of 6 kB on 120 partitions',
    partitions: 120,
    recordsPerSecond: 600,
    valueBytes: 6_000,
  },
  packed: { ...steady, name: 'packed', doc: 'acks=all, batches compressed with zstd', compression: 'zstd' },
  cached: {
    ...steady,
    name: 'cached',
    doc: 'acks=all with flush.before.ack=false: survives crashed processes, but not a power loss',
    flushBeforeAck: false,
  },
  plain: {
    ...steady,
    name: 'plain',
    doc: 'acks=all without idempotence: retries may cause duplicates',
    idempotence: false,
  },
  single: {
    ...steady,
    name: 'single',
    doc: 'acks=1: acknowledged records may be lost',
    acks: '1',
    idempotence: false,
  },
  groups: {
    ...steady,
    name: 'groups',
    doc: 'a group of four members that share six partitions and commit after processing; acks=all',
    partitions: 6,
    consumers: 1,
    members: 4,
  },
  'groups-cooperative': {
    ...steady,
    name: 'groups-cooperative',
    doc: 'the same group with incremental rebalances (cooperative-sticky)',
    partitions: 6,
    consumers: 1,
    members: 4,
    strategy: 'cooperative-sticky',
  },
  transactions,
  backup: {
    ...transactions,
    name: 'backup',
    doc: 'as transactions, on tiered topics; then all disks are lost, and a random point is restored',
    hasBackup: true,
  },
  streams: {
    ...steady,
    name: 'streams',
    doc: 'three instances of a Streams application with exactly_once_v2 that are killed, wiped, frozen and restarted',
    producers: 1,
    consumers: 0,
    recordsPerSecond: 12,
    hasStreams: true,
    // The processes of this workload share the machine with the nodes, and each partition receives only four records
    // per second.
    clientSlackMs: 3_000,
  },
  queue,
  'queue-backlog': {
    ...queue,
    name: 'queue-backlog',
    doc: '32 workers that are killed all the time share one partition of 100,000 jobs',
    partitions: 1,
    // Faster jobs would leave a restarting broker too little CPU time on two cores.
    queue: { workers: 32, concurrency: 40, jobMs: 1_000, backlog: 100_000 },
  },
  schedules: {
    ...steady,
    name: 'schedules',
    doc: 'single and repeating scheduled records, which are replaced and cancelled as they become due',
    producers: 1,
    consumers: 0,
    recordsPerSecond: 100,
    hasSchedules: true,
  },
  kafkajs: {
    ...steady,
    name: 'kafkajs',
    doc: 'KafkaJS sends and reads, acks=all without idempotence: retries may cause duplicates',
    library: 'kafkajs',
    idempotence: false,
    consumers: 1,
    recordsPerSecond: 400,
    clientSlackMs: thirdPartySlackMs,
  },
  java: {
    ...steady,
    name: 'java',
    doc: "Apache Kafka's own client for Java sends, idempotent, and reads; acks=all",
    library: 'java',
    consumers: 1,
    clientSlackMs: thirdPartySlackMs,
  },
} as const satisfies Record<string, Workload>;

export type WorkloadName = keyof typeof workloads;
