import type { Settings, System } from '../systems.ts';

export const recordBytes = 1_024;

interface Kind {
  readonly title: string;
  /** The records per second of all producers together. 0 means full speed. */
  readonly rate: number;
  readonly producers: number;
  /** They share the partitions, so that each record is read once. */
  readonly consumers: number;
  /** Each group has one member, which reads all committed records. Latencies then end at the members. */
  readonly groups: number;
  /** The size of values that are JSON. With 0, values are `recordBytes` random bytes. */
  readonly jsonBytes: number;
  /** The producer commits a transaction at this interval, and with 0 after each record. With -1, it uses none. */
  readonly commitMs: number;
  /** One more consumer stays this far behind the producers, unless it is 0. */
  readonly lagMs: number;
  readonly topicSettings: Settings;
  /** The producers' settings that differ from the client's defaults. */
  readonly settings: Settings;
  /** The measured part of one run. */
  readonly seconds: number;
  /** The consumers read this many old records again and again, instead of the new ones. */
  readonly backlog: number;
  /** The records in each batch of the light load. With 0, a real client forms the batches. */
  readonly batchRecords: number;
  /** Unless it is 0, this many writers replace the producers. Each waits for one record before it sends the next. */
  readonly writers: number;
}

const full: Kind = {
  title: 'full speed',
  rate: 0,
  producers: 1,
  consumers: 2,
  groups: 0,
  jsonBytes: 0,
  commitMs: -1,
  lagMs: 0,
  topicSettings: {},
  settings: {},
  seconds: 15,
  backlog: 0,
  batchRecords: 0,
  writers: 0,
};
const json: Kind = { ...full, title: 'JSON to a group', jsonBytes: 200, consumers: 0, groups: 1 };
const paced: Kind = { ...full, title: '5,000/s', rate: 5_000 };
/** The default buffers of 200 producers would not fit into one process. */
const many = { producers: 200, settings: { 'buffer.memory': `${2 << 20}` } };
/** The buffer holds two batches for each of 1,000 partitions. A smaller one would send them almost empty. */
const largeBatches = { 'batch.size': `${128 << 10}`, 'buffer.memory': `${256 << 20}` };

const light = (batchRecords: number): Kind => ({
  ...full,
  title: `batches of ${batchRecords} KiB`,
  batchRecords,
  producers: 4,
  consumers: 0,
  seconds: 10,
});

const awaited = (writers: number): Kind => ({
  ...full,
  title: `${writers === 1 ? 'one writer' : `${writers} writers`} of single records`,
  writers,
  consumers: 0,
  seconds: 8,
});

const kinds = {
  full,
  paced,
  json,
  light: light(16),
  'light-small': light(1),
  'light-medium': light(6),
  'light-large': light(256),
  'awaited-1': awaited(1),
  'awaited-12': awaited(12),
  'awaited-30': awaited(30),
  'awaited-96': awaited(96),
  lz4: { ...json, title: 'JSON with lz4 to a group', settings: { 'compression.type': 'lz4' } },
  zstd: { ...json, title: 'JSON with zstd to a group', settings: { 'compression.type': 'zstd' } },
  'fan-out': { ...json, title: '1,000/s to 12 groups', rate: 1_000, groups: 12 },
  transactions: { ...json, title: '5,000/s in transactions', rate: 5_000, commitMs: 100 },
  commits: { ...json, title: 'transactions of one record', commitMs: 0 },
  write: { ...full, title: 'full speed, no consumer', consumers: 0 },
  replay: { ...full, title: 'replay of JSON', jsonBytes: 200, producers: 0, backlog: 600_000 },
  sustained: {
    ...paced,
    title: '5,000/s for ten minutes',
    seconds: 600,
    lagMs: 60_000,
    topicSettings: { 'segment.bytes': `${8 << 20}`, 'retention.ms': '180000' },
  },
  batched: { ...full, title: 'full speed, large batches', settings: largeBatches },
  single: { ...paced, title: '1,000/s, no linger', rate: 1_000, settings: { 'linger.ms': '0' } },
  many: { ...paced, ...many, title: '5,000/s, 200 producers' },
  'many-full': { ...full, ...many, title: 'full speed, 200 producers' },
  backlog: { ...paced, title: '5,000/s, reading old records', backlog: 120_000 },
  // A run is longer than `log.flush.offset.checkpoint.interval.ms`, so it contains a checkpoint of every broker.
  checkpoint: { ...paced, title: '5,000/s across a checkpoint', seconds: 65 },
  crash: { ...full, title: 'kill -9 at full speed' },
} satisfies Record<string, Kind>;

export interface Workload extends Kind {
  readonly name: string;
  readonly kind: keyof typeof kinds;
  readonly client: 'java' | 'sdk' | 'light' | 'prepared-writers' | 'sdk-writers';
  readonly partitions: number;
}

/** The SDK's load has only producers of random values and consumers without a group. */
export function needsJavaClient({ jsonBytes, groups, commitMs, lagMs }: Kind): boolean {
  return commitMs >= 0 || [jsonBytes, groups, lagMs].some((value) => value > 0);
}

/** Parses a name such as `full-100` or `sdk-paced-24`. */
export function workloadOf(name: string): Workload {
  const [, sdk, word = '', count] = /^(sdk-)?(.+)-([1-9]\d*)$/.exec(name) ?? [];
  if (!Object.hasOwn(kinds, word))
    throw new Error(`unknown workload '${name}'; use [sdk-]KIND-PARTITIONS with ${Object.keys(kinds).join(', ')}`);
  const [kind, partitions] = [word as Workload['kind'], Number(count)];
  if (sdk && needsJavaClient(kinds[kind]))
    throw new Error(`only the Java client runs '${kind}'; remove 'sdk-' from '${name}'`);
  const title = `${sdk ? 'SDK, ' : ''}${partitions.toLocaleString('en-US')} partitions, ${kinds[kind].title}`;
  return { ...kinds[kind], name, kind, title, partitions, client: clientOf(kinds[kind], sdk !== undefined) };
}

function clientOf({ writers, batchRecords }: Kind, isSdk: boolean): Workload['client'] {
  if (writers > 0) return isSdk ? 'sdk-writers' : 'prepared-writers';
  return batchRecords > 0 ? 'light' : isSdk ? 'sdk' : 'java';
}

export interface Sample {
  acknowledged: number;
  consumed: number;
  /** Microseconds from the time when each record was due to its acknowledgement or delivery. Empty at full speed. */
  readonly latencies: number[];
}

export const emptySample = (): Sample => ({ acknowledged: 0, consumed: 0, latencies: [] });

/** Producers and consumers that run one workload at a time. */
export interface Load {
  readonly pid: number;
  /** Resolves when the clients are connected and the load has begun. */
  start(system: System, topic: string, workload: Workload): Promise<void>;
  /** Returns what has happened since the previous call. Throws if a client has failed. */
  sample(): Promise<Sample>;
  stop(): Promise<unknown>;
}
