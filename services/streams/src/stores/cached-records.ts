import type { ConsumedHeader } from '@naru/client';
import type { CurrentRecord } from './store-definition.ts';

/** The indexes of the numeric fields of an update. Sequence 0 means that there is no update. */
const [sequenceAt, topicAt, partitionAt, offsetAt, timestampAt, sizeAt, fields] = [0, 1, 2, 3, 4, 5, 6];

/**
 * Stores, for each row of a record cache, the record that last updated it. Records are kept as plain numbers, because
 * an object for each update would survive the garbage collector's young generation.
 */
export class CachedRecords {
  /** The sum of the sizes of all updates. */
  bytes = 0;
  #numbers = new Float64Array(fields);
  #sequence = 0;
  readonly #topics: string[] = [];
  /** Values are Latin-1 strings, because a Buffer would keep its whole fetch response alive. */
  readonly #headers = new Map<number, readonly (readonly [string, string | undefined])[]>();

  /** Ids count up from 0. The size of the headers is added to `bytes`. */
  set(id: number, { topic, partition, offset, timestamp, headers }: CurrentRecord, bytes: number): void {
    const at = id * fields;
    if (at === this.#numbers.length) {
      const grown = new Float64Array(2 * at);
      grown.set(this.#numbers);
      this.#numbers = grown;
    }
    let size = bytes;
    if (headers.length > 0) {
      this.#headers.set(
        id,
        headers.map(([name, value]) => [name, value?.toString('latin1')]),
      );
      for (const [name, value] of headers) size += name.length + (value?.length ?? 0);
    } else if (this.#headers.size > 0) this.#headers.delete(id);
    const known = this.#topics.indexOf(topic);
    const numbers = this.#numbers;
    this.bytes += size - numbers[at + sizeAt]!;
    numbers[at + sequenceAt] = ++this.#sequence;
    numbers[at + topicAt] = known < 0 ? this.#topics.push(topic) - 1 : known;
    numbers[at + partitionAt] = partition;
    numbers[at + offsetAt] = Number(offset);
    numbers[at + timestampAt] = timestamp;
    numbers[at + sizeAt] = size;
  }

  /** Returns the rows that have an update, ordered by their latest update. */
  ids(): number[] {
    const numbers = this.#numbers;
    const ids: number[] = [];
    for (let id = 0; id * fields < numbers.length; id++) if (numbers[id * fields + sequenceAt] !== 0) ids.push(id);
    return ids.sort((a, b) => numbers[a * fields + sequenceAt]! - numbers[b * fields + sequenceAt]!);
  }

  /** Removes the update of a row and returns its record. */
  take(id: number): CurrentRecord {
    const at = id * fields;
    const numbers = this.#numbers;
    this.bytes -= numbers[at + sizeAt]!;
    numbers[at + sequenceAt] = numbers[at + sizeAt] = 0;
    const headers = this.#headers.get(id) ?? [];
    return {
      topic: this.#topics[numbers[at + topicAt]!]!,
      partition: numbers[at + partitionAt]!,
      offset: BigInt(numbers[at + offsetAt]!),
      timestamp: numbers[at + timestampAt]!,
      headers: headers.map(
        ([name, text]): ConsumedHeader => [name, text === undefined ? null : Buffer.from(text, 'latin1')],
      ),
    };
  }
}
