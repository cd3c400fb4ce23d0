import { isDeepStrictEqual } from 'node:util';
import { type Change, type Lineage, sharedLineage } from '../record.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { SuppressionBuffer } from '../stores/suppression-buffer.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { CommittedTime, clockOf } from './committed-time.ts';
import { rootOf, rowAt } from './lineage.ts';
import { sourcesOf, type Table, type TableReader, type Traceable } from './table.ts';

/** Defines which updates of a table are suppressed, and for how long. */
export interface Suppression<K> {
  /** Returns the time from which the delay of an update is measured. */
  readonly timeOf: (key: K, timestamp: number) => number;
  /** The delay, in stream time. */
  readonly wait: number;
  readonly maxRecords: number;
  readonly maxBytes: number;
  /** Whether a full buffer emits its oldest updates or fails the application. */
  readonly whenFull: 'emit' | 'fail';
  /** Drops the tombstones of rows that were never emitted. */
  readonly dropsTombstones: boolean;
}

/** A table that delays its updates and forwards only the latest update of each row. */
export class SuppressedTable<K, V> implements Table<K, V> {
  isTraced = false;
  /** The updates that have reached this table. Until then, a reader must not see their rows in the parent. */
  readonly #received = new WeakSet<Lineage>();
  readonly #parent: Table<K, V>;
  readonly #define: () => StoreDefinition<string, SuppressionBuffer<K, V>>;
  readonly #suppression: Suppression<K>;
  #buffer: StoreDefinition<string, SuppressionBuffer<K, V>> | undefined;

  /** `define` is called when the topology is built. */
  constructor(
    parent: Table<K, V>,
    define: () => StoreDefinition<string, SuppressionBuffer<K, V>>,
    suppression: Suppression<K>,
  ) {
    this.#parent = parent;
    this.#define = define;
    this.#suppression = suppression;
    parent.sendOldValues(true);
  }

  get buffer(): StoreDefinition<string, SuppressionBuffer<K, V>> {
    this.#buffer ??= this.#define();
    return this.#buffer;
  }

  /** A row with a suppressed update is read with its prior value. */
  reader(): TableReader<K, V> {
    const parent = this.#parent.reader();
    return {
      stores: () => [this.buffer, ...parent.stores()],
      open: (context, view) => {
        const [buffer, read] = [context.store(this.buffer), parent.open(context, view)];
        return (key, _, moment) =>
          rowAt(this, moment, () => {
            const buffered = buffer.before(key);
            if (buffered !== undefined)
              return buffered.value === null ? undefined : { value: buffered.value, timestamp: 0 };
            const isAhead = moment !== undefined && !this.#received.has(rootOf(moment.lineage));
            return read(key, undefined, isAhead ? { ...moment, side: 'before' } : moment);
          });
      },
    };
  }

  sources(): readonly Traceable[] {
    return [...sourcesOf(this.#parent), this];
  }

  sendOldValues(force: boolean): boolean {
    return this.#parent.sendOldValues(force);
  }

  processor(): ProcessorSupplier<K, Change<V>, K, Change<V>> {
    const { timeOf, wait, maxRecords, maxBytes, whenFull, dropsTombstones } = this.#suppression;
    return (context) => {
      const buffer = context.store(this.buffer);
      const streamTime = new CommittedTime(context, clockOf(this.buffer.name));
      const isFull = (): boolean => buffer.size > maxRecords || buffer.bytes > maxBytes;
      const isDue = (time: number): boolean => time <= streamTime.value - wait || (whenFull === 'emit' && isFull());
      return {
        process: ({ key, value, timestamp }) => {
          streamTime.advance(timestamp);
          buffer.put(timeOf(key, timestamp), key, value);
          if (value.lineage !== undefined) this.#received.add(rootOf(value.lineage));
          for (const buffered of buffer.takeWhile(isDue)) {
            const { newValue: after, oldValue: before } = buffered.value;
            if (after === null && before === null && dropsTombstones) continue;
            if (!this.isTraced) context.forward(buffered);
            else {
              const parent = isDeepStrictEqual(buffered.key, key) ? value.lineage : undefined;
              const lineage = sharedLineage({ table: this, before, after, timestamp: buffered.timestamp, parent });
              context.forward({ ...buffered, value: { ...buffered.value, lineage } });
            }
          }
          if (isFull())
            throw new RangeError(
              `the buffer is full: ${buffer.size} of ${maxRecords} records, ${buffer.bytes} of ${maxBytes} bytes`,
            );
        },
      };
    };
  }
}
