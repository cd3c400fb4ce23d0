/** The workloads of `npm run bench -- --only streams`, and their input. */

export interface StreamsWorkload {
  readonly title: string;
  /** The name of the topology in topologies.ts and in StreamsLoad.java. */
  readonly topology:
    | 'filter-map'
    | 'word-count'
    | 'stream-join'
    | 'left-join'
    | 'final-counts'
    | 'regrouped-counts'
    | 'window-join'
    | 'table-join'
    | 'restore';
  /** The unit in which throughput is counted. */
  readonly unit: 'record' | 'word';
  readonly count: number;
  readonly cacheMaxBytes: number;
  /** The partitions of the input. Java runs only workloads without this, because it would drop records as late. */
  readonly partitions?: number;
  readonly processingGuarantee?: 'exactly_once_v2' | undefined;
  /** The target rate, as a fraction of the rate of Kafka Streams. */
  readonly aim: number;
  input(count: number): Iterable<InputRecord>;
  /** The minimum and maximum number of output records. */
  output(count: number): readonly [number, number];
}

export interface InputRecord {
  readonly topic: string;
  readonly key: string;
  readonly value: string;
  /** Milliseconds after the first record. */
  readonly time: number;
}

/** Both implementations restore from the same changelog, one after the other. */
export const restoringId = 'restoring';
export const restoredTopic = `${restoringId}-rows-changelog`;

const defaults = { unit: 'record', cacheMaxBytes: 10 * 1_048_576 } as const;
const wordsPerLine = 10;
const regroupedCounts: StreamsWorkload = {
  ...defaults,
  title: 'repartition and windowed count, 4 partitions',
  topology: 'regrouped-counts',
  count: 500_000,
  partitions: 4,
  aim: 0.5,
  input: (count) => records('left', count, scattered),
  output: (count) => [count / 10 - 1_000, count / 10 + 1_000],
};

export const streamsWorkloads: Readonly<Record<string, StreamsWorkload>> = {
  'filter-map': {
    ...defaults,
    title: 'filter and map',
    topology: 'filter-map',
    count: 1_500_000,
    aim: 0.7,
    input: (count) => records('left', count, (n) => n),
    output: (count) => exactly(count - count / 10),
  },
  'word-count': {
    ...defaults,
    title: 'word count, 100,000 words, cache on',
    topology: 'word-count',
    unit: 'word',
    count: 600_000,
    aim: 0.7,
    input: (count) => lines(count, 100_000),
    output: (count) => [Math.min(count, 100_000) / 2, count],
  },
  'word-count-uncached': {
    title: 'word count, drawn from 10 million words, cache off',
    topology: 'word-count',
    unit: 'word',
    count: 400_000,
    cacheMaxBytes: 0,
    aim: 0.5,
    input: (count) => lines(count, 10_000_000),
    output: exactly,
  },
  'stream-join': {
    ...defaults,
    title: 'stream-stream join',
    topology: 'stream-join',
    count: 200_000,
    aim: 0.5,
    // A key recurs after 10 s, so each record has exactly one match within a second.
    *input(count) {
      for (const topic of ['left', 'right']) yield* records(topic, count / 2, (n) => scattered(n % 10_000));
    },
    output: (count) => exactly(count / 2),
  },
  'left-join': {
    ...defaults,
    title: 'stream-stream left join, half unmatched',
    topology: 'left-join',
    count: 150_000,
    aim: 0.5,
    *input(count) {
      yield* records('left', count / 2, scattered);
      yield* records('right', count / 2, (n) => (n % 2 === 0 ? scattered(n) : -n));
    },
    output: (count) => [count / 4, count / 2],
  },
  'final-counts': {
    ...defaults,
    title: 'windowed count with suppress',
    topology: 'final-counts',
    count: 500_000,
    aim: 0.5,
    input: (count) => records('left', count, (n) => scattered(n % 1_000)),
    // A window has ten records of each key, and the last window stays open.
    output: (count) => [count / 10 - 1_000, count / 10 + 1_000],
  },
  'regrouped-counts': regroupedCounts,
  'regrouped-counts-exactly-once': {
    ...regroupedCounts,
    title: `${regroupedCounts.title}, exactly once`,
    processingGuarantee: 'exactly_once_v2',
  },
  'window-join': {
    ...defaults,
    title: 'join of two windowed counts',
    topology: 'window-join',
    count: 500_000,
    aim: 0.5,
    *input(count) {
      for (const topic of ['left', 'right']) yield* records(topic, count / 2, (n) => scattered(n % 1_000));
    },
    output: (count) => [count / 20, count],
  },
  'table-join': {
    ...defaults,
    title: 'stream-table join',
    topology: 'table-join',
    count: 600_000,
    aim: 0.5,
    // The table's records are older, so every record of the stream finds its row.
    *input(count) {
      const rows = count / 10;
      yield* records('right', rows, (n) => n);
      yield* records('left', count, (n) => scattered(n) % rows, rows);
    },
    output: exactly,
  },
  restore: {
    ...defaults,
    title: 'restore of a key-value store',
    topology: 'restore',
    count: 1_000_000,
    aim: 0.7,
    input: (count) => records(restoredTopic, count, scattered),
    output: () => exactly(0),
  },
};

function exactly(count: number): readonly [number, number] {
  return [count, count];
}

/** Values of 100 bytes. */
function* records(topic: string, count: number, keyOf: (n: number) => number, firstTime = 0): Iterable<InputRecord> {
  for (let n = 0; n < count; n++)
    yield { topic, key: `k${keyOf(n)}`, value: String(n).padStart(100, 'value'), time: firstTime + n };
}

/** Lines of 99 bytes. */
function* lines(words: number, vocabulary: number): Iterable<InputRecord> {
  const word = (n: number): string => String(scattered(n) % vocabulary).padStart(9, 'w');
  for (let n = 0; n < words / wordsPerLine; n++) {
    const value = Array.from({ length: wordsPerLine }, (_, i) => word(n * wordsPerLine + i)).join(' ');
    yield { topic: 'left', key: `k${n}`, value, time: n };
  }
}

/** A permutation of the 32-bit numbers. Keys in ascending order would favor a B-tree. */
function scattered(n: number): number {
  const first = Math.imul(n ^ (n >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return (second ^ (second >>> 16)) >>> 0;
}
