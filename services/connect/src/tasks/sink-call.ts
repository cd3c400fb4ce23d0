import type { ConsumerRecord } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../api/record.ts';
import type { Origin } from './dead-letters.ts';
import { copyOfRecord } from './own-copies.ts';
import type { Pipeline } from './pipeline.ts';

/** Returns the offset after the last record of each partition. */
export function endsOf(records: readonly TopicOffset[]): TopicOffset[] {
  const lasts = records.filter(
    ({ topic, partition }, i) => records[i + 1]?.partition !== partition || records[i + 1]?.topic !== topic,
  );
  const ends = new Map(lasts.map((last) => [partitionKey(last), last]));
  return Array.from(ends.values(), ({ topic, partition, offset }) => ({ topic, partition, offset: offset + 1n }));
}

/** The records of one `put`, through all its attempts. */
export class SinkCall {
  readonly records: SinkRecord[] = [];
  readonly #pipeline: Pipeline;
  /** For each consumed record: its bytes and its origin. */
  readonly #raws: ConsumerRecord[] = [];
  readonly #origins: Origin[] = [];
  /** A user's transform may have state, as one that drops duplicates does, so it must not see a record twice. */
  readonly #originals: SinkRecord[][] | undefined;

  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline;
    this.#originals = pipeline.hasUserCode ? [] : undefined;
  }

  add(raw: ConsumerRecord, origin: Origin, decoded: readonly SinkRecord[]): void {
    this.#raws.push(raw);
    this.#origins.push(this.#originals === undefined ? origin : origin.resetTo(raw));
    this.#originals?.push(decoded.map(copyOfRecord));
    for (const record of decoded) this.records.push(record);
  }

  /** Undoes the changes of a failed attempt. The objects remain, because a sink may recognize those it has written. */
  async restore(pause: () => unknown): Promise<void> {
    let index = 0;
    for (const [i, raw] of this.#raws.entries()) {
      await pause();
      const origin = (this.#origins[i] as Origin).resetTo(raw);
      for (const original of this.#originals?.[i]?.map(copyOfRecord) ?? (await this.#pipeline.decode(raw, origin))) {
        const used = this.records[index] as SinkRecord;
        this.records[index++] = Object.isExtensible(used) ? Object.assign(used, original) : original;
      }
    }
  }

  /** Reports the first use of each record's value from now on. A call that goes on to further records does not hang. */
  watch(onAdvance: () => void): void {
    for (const record of this.records) {
      const { value: original } = record;
      const settle = (value: unknown): unknown => {
        Reflect.defineProperty(record, 'value', { value, writable: true });
        onAdvance();
        return value;
      };
      Reflect.defineProperty(record, 'value', { get: () => settle(original), set: settle });
    }
  }
}
