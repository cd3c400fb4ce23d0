import type { Settings, System } from '../systems.ts';

export const recordBytes = 1_024;

interface Kind {
  readonly title: string;
  /** The records per second of all producers together. 0 means full speed. */
  readonly rate: number;
  readonly producers: number;
  /** They share the partitions, so that each record is read once. */
  readonly consumers: number;
  /** The producers' settings that differ from the client's defaults. */
  readonly settings: Settings;
  /** The measured part of one run. */
  readonly seconds: number;
  /** The consumers read this many old records again and again, instead of the new ones. */
  readonly backlog: number;
}

const full: Kind = { title: 'full speed', rate: 0, producers: 1, consumers: 2, settings: {}, seconds: 4, backlog: 0 };
const paced: Kind = { ...full, title: '5,000/s', rate: 5_000 };
/** The default buffers of 200 producers would not fit into one process. */
const many = { producers: 200, settings: { 'buffer.memory': `${2 << 20}` } };
/** The buffer holds two batches for each of 1,000 partitions. A smaller one would send them almost empty. */
const largeBatches = { 'batch.size': `${128 << 10}`, 'buffer.memory': `${256 << 20}` };

const kinds = {
  full,
  paced,
  batched: { ...full, title: 'full speed, large batches', settings: largeBatches },
  single: { ...paced, title: '1,000/s, no linger', rate: 1_000, settings: { 'linger.ms': '0' } },
  many: { ...paced, ...many, title: '5,000/s, 200 producers' },
  'many-full': { ...full, ...many, title: 'full speed, 200 producers' },
  backlog: { ...paced, title: '5,000/s, reading old records', backlog: 120_000 },
  // A run is longer than `log.flush.offset.checkpoint.interval.ms`, so it contains a checkpoint of every broker.
  checkpoint: { ...paced, title: '5,000/s across a checkpoint', seconds: 65 },
  crash: { ...full, title: 'kill -9 at full speed', seconds: 15 },
} satisfies Record<string, Kind>;

export interface Workload extends Kind {
  readonly name: string;
  readonly kind: keyof typeof kinds;
  readonly client: 'java' | 'sdk';
  readonly partitions: number;
}

/** Parses a name such as `full-100` or `sdk-paced-24`. */
export function workloadOf(name: string): Workload {
  const [, sdk, word = '', count] = /^(sdk-)?(.+)-([1-9]\d*)$/.exec(name) ?? [];
  if (!Object.hasOwn(kinds, word))
    throw new Error(`unknown workload '${name}'; use [sdk-]KIND-PARTITIONS with ${Object.keys(kinds).join(', ')}`);
  const [kind, partitions] = [word as Workload['kind'], Number(count)];
  const title = `${sdk ? 'SDK, ' : ''}${partitions.toLocaleString('en-US')} partitions, ${kinds[kind].title}`;
  return { ...kinds[kind], name, kind, title, partitions, client: sdk ? 'sdk' : 'java' };
}

export interface Sample {
  acknowledged: number;
  consumed: number;
  /** Microseconds from the time when each record was due to its acknowledgement. Empty at full speed. */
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
  stop(): Promise<void>;
}
