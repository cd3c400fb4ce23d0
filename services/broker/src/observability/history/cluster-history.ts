import { lagOf } from '@naru/kafka-protocol';
import type { activity } from '@naru/rpc';
import type { Steps } from '@naru/runtime';
import { Foremost } from '../foremost.ts';
import { SeriesTable, samplesMax } from './series-table.ts';

/** The order of the values in a sample. A topic has the first four. */
const columns = [
  'bytesIn',
  'bytesOut',
  'recordsIn',
  'recordsOut',
  'produceRequests',
  'produceMs',
  'produceP99Ms',
  'diskBytes',
] as const;
type Column = (typeof columns)[number];

/** The lag of each group in each topic, by `lagKey`. If it is partial, the lag of other groups is unknown, not zero. */
export type Lags = ReadonlyMap<string, readonly [number]> & { readonly isPartial?: boolean };

/** The maximum number of pairs of a group and a topic with a history of their lag. */
export const lagSeriesMax = 2_000;

/** The recent activity of the whole cluster. Its values occupy at most 10 MB. NaN stands for an unknown value. */
export class ClusterHistory {
  readonly intervalMs: number;
  /** The conditions of all brokers in the newest sample. */
  conditions: readonly (activity.ActivityCondition & { readonly brokerId: number })[] = [];
  readonly #brokers = new SeriesTable(columns.length, 100);
  readonly #topics = new SeriesTable(4, 1_000);
  readonly #lags = new SeriesTable(1, lagSeriesMax);
  #lastMs = 0;
  #samples = 0;

  constructor(intervalMs: number) {
    this.intervalMs = intervalMs;
  }

  /** The time of the newest sample. */
  get lastMs(): number {
    return this.#lastMs;
  }

  get timesMs(): number[] {
    return Array.from({ length: this.#samples }, (_, i) => this.#lastMs - (this.#samples - 1 - i) * this.intervalMs);
  }

  /** The brokers that have had any activity. */
  get brokerIds(): number[] {
    return Array.from(this.#brokers.names, Number);
  }

  ofBroker(id: number, column: Column): number[] {
    return this.#brokers.read(String(id), columns.indexOf(column), this.#samples);
  }

  ofTopic(topic: string, column: Column): number[] {
    return this.#topics.read(topic, columns.indexOf(column), this.#samples);
  }

  lagOf(group: string, topic: string, samples = samplesMax): number[] {
    return this.#lags.read(lagKey(group, topic), 0, Math.min(samples, this.#samples));
  }

  /** The groups that have had a lag, with the topic. */
  *lagging(): Generator<{ readonly group: string; readonly topic: string }> {
    for (const name of this.#lags.names) {
      const at = name.indexOf('/');
      yield { topic: name.slice(0, at), group: name.slice(at + 1) };
    }
  }

  /** Adds the samples of the brokers that responded. If the clock was set back, the earlier samples move with it. */
  record(
    timeMs: number,
    samples: ReadonlyMap<number, activity.SampleActivityResponse>,
    lags: Lags,
    isPartial = false,
  ): void {
    const missed = this.#samples === 0 ? 0 : Math.max(0, Math.round((timeMs - this.#lastMs) / this.intervalMs) - 1);
    if (missed > 0) for (const table of [this.#brokers, this.#topics, this.#lags]) table.skip(missed);
    const topics = new Map<string, readonly number[]>();
    for (const { topic, rates } of [...samples.values()].flatMap((sample) => sample.topics)) {
      topics.set(topic, topics.get(topic)?.map((rate, i) => rate + (rates[i] ?? 0)) ?? rates);
    }
    this.#brokers.append(
      new Map(Array.from(samples, ([id, { totals }]) => [String(id), totals])),
      Number.NaN,
      isPartial,
    );
    this.#topics.append(topics, 0, isPartial);
    this.#lags.append(lags, Number.NaN, isPartial || lags.isPartial);
    this.conditions = [...samples].flatMap(([brokerId, sample]) =>
      sample.conditions.map((one) => ({ ...one, brokerId })),
    );
    this.#lastMs = timeMs;
    this.#samples = Math.min(samplesMax, this.#samples + missed + 1);
  }

  /** A new topic with the same name must not inherit the history. */
  forgetTopics(topics: ReadonlySet<string>): void {
    for (const topic of topics) this.#topics.delete(topic);
    for (const { group, topic } of this.lagging()) if (topics.has(topic)) this.#lags.delete(lagKey(group, topic));
  }

  export(): activity.ReadHistoryResponse {
    const tables = { brokers: this.#brokers.export(), topics: this.#topics.export(), lags: this.#lags.export() };
    return { intervalMs: this.intervalMs, lastMs: this.#lastMs, samples: this.#samples, ...tables };
  }

  /** Continues the history of another broker. Returns false if that history is empty or has another interval. */
  import({ intervalMs, lastMs, samples, brokers, topics, lags }: activity.ReadHistoryResponse): boolean {
    if (intervalMs !== this.intervalMs || samples <= 0 || samples > samplesMax) return false;
    this.#brokers.import(brokers);
    this.#topics.import(topics);
    this.#lags.import(lags);
    this.#lastMs = lastMs;
    this.#samples = samples;
    return true;
  }
}

/**
 * The lag in a topic is unknown if the leader of one of its partitions has not reported. If too many groups lag, those
 * without members are omitted, the oldest commit first, so that abandoned groups do not displace the running ones.
 */
export function* lagsOf(positions: readonly activity.ActivityPositions[]): Steps<Lags> {
  const starts = yield* byTopic(positions.flatMap((each) => each.starts));
  const ends = yield* byTopic(positions.flatMap((each) => each.ends));
  const lags = new Map<string, [number]>();
  const lagging = new Foremost<{ key: string; lag: number; timeMs: number }>(
    lagSeriesMax,
    (a, b) => a.timeMs > b.timeMs,
  );
  for (const { committed } of positions) {
    for (const { group, topic, partitions, offsets, isShare, committedMs } of committed) {
      const [start, end] = [isShare ? [] : (starts.get(topic) ?? []), ends.get(topic) ?? []];
      const own = partitions.map((at, i) => lagOf(offsets[i] ?? 0, start[at] ?? 0, end[at] ?? Number.NaN) ?? 0);
      const lag = own.reduce((sum, each) => sum + each, 0);
      if (lag === 0) lags.set(lagKey(group, topic), [0]);
      else lagging.add({ key: lagKey(group, topic), lag, timeMs: committedMs ?? Number.POSITIVE_INFINITY });
      yield;
    }
  }
  for (const { key, lag } of lagging.items) lags.set(key, [lag]);
  return Object.assign(lags, { isPartial: lagging.droppedCount > 0 || positions.some(({ isPartial }) => isPartial) });
}

/** The offsets of each topic, indexed by partition. */
function* byTopic(positions: readonly activity.TopicPositions[]): Steps<Map<string, number[]>> {
  const topics = new Map<string, number[]>();
  for (const { topic, partitions, offsets } of positions) {
    const known = topics.get(topic) ?? [];
    topics.set(topic, known);
    for (const [i, partition] of partitions.entries()) known[partition] = offsets[i] as number;
    yield;
  }
  return topics;
}

function lagKey(group: string, topic: string): string {
  return `${topic}/${group}`;
}
