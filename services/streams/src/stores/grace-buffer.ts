import type { StreamRecord } from '../record.ts';
import { int64, readInt64 } from '../serialization/int64.ts';
import { decodeBufferValue, encodeBufferValue } from './buffer-value.ts';
import { compacted } from './changelog-configs.ts';
import type { Rows } from './rows.ts';
import { StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { RestorableStore, RestoredChange, StoreDefinition, StoreHost } from './store-definition.ts';

/** Defines the store that buffers records while they wait for late versions of a table. */
export function graceBuffer<K, V>(
  name: string,
  serdes: StoreSerdes<K, V>,
  grace: number,
): StoreDefinition<string, GraceBuffer<K, V>> {
  return { name, topicConfigs: compacted, open: (host) => new GraceBuffer(host, serdes, grace) };
}

/** A key is a zero byte, int64 time, the record's key and an int32 sequence number, as in Java. */
const keyStart = 9;

/** Buffers each record until stream time has advanced by `grace`. */
export class GraceBuffer<K, V> implements RestorableStore {
  readonly #host: StoreHost;
  readonly #codec: StoreCodec<K, V>;
  readonly #rows: Rows;
  readonly #grace: number;
  /** Undefined until the values have been read from the rows. */
  #highest: { time: number; sequence: number } | undefined;
  /** No record is earlier. Scans start here, after the rows that were deleted. */
  #earliest = 0;

  constructor(host: StoreHost, serdes: StoreSerdes<K, V>, grace: number) {
    this.#host = host;
    this.#codec = new StoreCodec(serdes, host.changelogTopic);
    this.#rows = host.openRows();
    this.#grace = grace;
  }

  /** Buffers a record, and calls `release` for all records whose grace period has elapsed, oldest first. */
  delay(record: StreamRecord<K, V>, release: (record: StreamRecord<K, V>) => void): void {
    this.#highest ??= this.#readHighest();
    const highest = this.#highest;
    if (record.timestamp < highest.time - this.#grace) {
      release(record);
      return;
    }
    highest.time = Math.max(highest.time, record.timestamp);
    highest.sequence = (highest.sequence + 1) & 0x7fff_ffff;
    this.#add(record, highest.sequence);
    const firstWaiting = highest.time - this.#grace + 1;
    if (firstWaiting <= this.#earliest) return;
    for (const [key, { value }] of this.#rows.range({ from: prefix(this.#earliest), to: prefix(firstWaiting) })) {
      // Delete first, so that a record that fails and is skipped does not block later records.
      this.#rows.delete(key);
      this.#host.logChange({ key, value: null });
      release(this.#recordOf(key, value));
    }
    this.#earliest = firstWaiting;
  }

  restore({ key, value }: RestoredChange): void {
    if (value === null) this.#rows.delete(key);
    else this.#rows.set(key, { value, timestamp: readInt64(key, 1) });
    this.#highest = undefined;
    this.#earliest = 0;
  }

  #add({ key: recordKey, value: recordValue, timestamp, headers }: StreamRecord<K, V>, sequence: number): void {
    const key = Buffer.concat([prefix(timestamp), this.#codec.keyBytes(recordKey), Buffer.alloc(4)]);
    key.writeInt32BE(sequence, key.length - 4);
    const record = { ...this.#host.current(), timestamp, headers };
    const newValue = this.#codec.valueBytes(recordValue);
    const value = encodeBufferValue({ record, before: null, oldValue: null, newValue, time: 0 });
    this.#rows.set(key, { value, timestamp });
    this.#host.logChange({ key, value });
    this.#earliest = Math.min(this.#earliest, timestamp);
  }

  #recordOf(key: Buffer, buffered: Buffer): StreamRecord<K, V> {
    const { record, newValue } = decodeBufferValue(buffered);
    const { value, timestamp } = this.#codec.row({ value: newValue as Buffer, timestamp: record.timestamp });
    return { key: this.#codec.key(key.subarray(keyStart, -4)), value, timestamp, headers: record.headers };
  }

  /** The newest record is always in the buffer, so the stream time survives a restart. */
  #readHighest(): { time: number; sequence: number } {
    const highest = { time: -1, sequence: 0 };
    for (const [key] of this.#rows.range({})) {
      highest.time = readInt64(key, 1);
      highest.sequence = Math.max(highest.sequence, key.readInt32BE(key.length - 4));
    }
    return highest;
  }
}

function prefix(time: number): Buffer {
  return Buffer.concat([Buffer.of(0), int64(time)]);
}
