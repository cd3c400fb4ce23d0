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
  readonly #originals: SinkRecord[] | undefined;
  /** The keys and values of `#raws`, if the sink can overwrite them. */
  #savedBytes: Buffer | undefined;

  constructor(pipeline: Pipeline) {
    this.#pipeline = pipeline;
    this.#originals = pipeline.hasUserCode ? [] : undefined;
  }

  add(raw: ConsumerRecord, origin: Origin, decoded: readonly SinkRecord[]): void {
    this.#raws.push(raw);
    this.#origins.push(this.#originals === undefined ? origin : origin.resetTo(raw));
    for (const record of decoded) {
      this.records.push(record);
      this.#originals?.push(copyOfRecord(record));
    }
  }

  /** Precedes the first attempt. */
  save(): void {
    if (!this.#pipeline.lendsBytes || this.#originals !== undefined) return;
    const parts: Buffer[] = [];
    for (const { key, value } of this.#raws) {
      if (key !== null) parts.push(key);
      if (value !== null) parts.push(value);
    }
    this.#savedBytes = Buffer.concat(parts);
  }

  /** Undoes the changes of a failed attempt. The objects remain, because a sink may recognize those it has written. */
  async restore(pause: () => unknown): Promise<void> {
    let [index, position] = [0, 0];
    const assign = (original: SinkRecord): void => {
      const used = this.records[index] as SinkRecord;
      this.records[index++] = Object.isExtensible(used) ? Object.assign(used, original) : original;
    };
    const saved = this.#savedBytes && Buffer.from(this.#savedBytes);
    const take = (bytes: Buffer | null): Buffer | null => {
      if (bytes === null || saved === undefined) return bytes;
      position += bytes.length;
      return saved.subarray(position - bytes.length, position);
    };
    for (const [i, raw] of this.#raws.entries()) {
      await pause();
      const origin = (this.#origins[i] as Origin).resetTo(raw);
      if (this.#originals !== undefined) continue;
      const intact = { ...raw, key: take(raw.key), value: take(raw.value) };
      for (const original of await this.#pipeline.decode(intact, origin)) assign(original);
    }
    for (const original of this.#originals ?? []) {
      await pause();
      assign(copyOfRecord(original));
    }
  }

  /** Reports the first use of each record's value from now on. A call that goes on to further records does not hang. */
  watch(onAdvance: () => void): void {
    for (const record of this.records) {
      const original = record.value;
      const settle = (value: unknown): unknown => {
        Reflect.defineProperty(record, 'value', { value, writable: true });
        onAdvance();
        return value;
      };
      Reflect.defineProperty(record, 'value', { get: () => settle(original), set: settle });
    }
  }
}
