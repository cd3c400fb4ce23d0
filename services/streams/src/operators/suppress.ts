import type { Change } from '../record.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { SuppressionBuffer } from '../stores/suppression-buffer.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { KeptTime } from './kept-time.ts';
import type { Table, TableReader } from './table.ts';

/** Which changes of a table are held back, and how long. */
export interface Suppression<K> {
  /** The time of a change, by which it waits. */
  readonly timeOf: (key: K, timestamp: number) => number;
  /** How much later than this time the stream time must be. */
  readonly wait: number;
  readonly maxRecords: number;
  readonly maxBytes: number;
  /** What happens when there is too much: the oldest changes are passed on, or the application fails. */
  readonly whenFull: 'emit' | 'fail';
  /** Deleted rows are not passed on: in windows, they were never there. */
  readonly dropsTombstones: boolean;
}

/** A table whose changes are passed on later, and only the last one of each row. */
export class SuppressedTable<K, V> implements Table<K, V> {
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

  /** A row that is held back has its earlier value. */
  reader(): TableReader<K, V> {
    const parent = this.#parent.reader();
    return {
      stores: () => [this.buffer, ...parent.stores()],
      open: (context, view) => {
        const [buffer, read] = [context.store(this.buffer), parent.open(context, view)];
        return (key) => {
          const held = buffer.before(key);
          if (held === undefined) return read(key);
          return held.value === null ? undefined : { value: held.value, timestamp: 0 };
        };
      },
    };
  }

  sendOldValues(force: boolean): boolean {
    return this.#parent.sendOldValues(force);
  }

  processor(): ProcessorSupplier<K, Change<V>, K, Change<V>> {
    const { timeOf, wait, maxRecords, maxBytes, whenFull, dropsTombstones } = this.#suppression;
    return (context) => {
      const buffer = context.store(this.buffer);
      const streamTime = new KeptTime(context, `${this.buffer.name}:time`);
      const isFull = (): boolean => buffer.size > maxRecords || buffer.bytes > maxBytes;
      const isDue = (time: number): boolean => time <= streamTime.value - wait || (whenFull === 'emit' && isFull());
      return {
        process: ({ key, value, timestamp }) => {
          streamTime.advance(timestamp);
          buffer.put(timeOf(key, timestamp), key, value);
          for (const held of buffer.takeWhile(isDue))
            if (held.value.newValue !== null || !dropsTombstones) context.forward(held);
          if (isFull())
            throw new RangeError(
              `the buffer is full: ${buffer.size} of ${maxRecords} records, ${buffer.bytes} of ${maxBytes} bytes`,
            );
        },
      };
    };
  }
}
