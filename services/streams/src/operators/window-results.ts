import { type Change, ownRecord, type StreamRecord, type Window, type Windowed } from '../record.ts';
import type { KeyedRow } from '../stores/key-value-store.ts';
import type { Row } from '../stores/rows.ts';
import type { Span } from '../stores/timed-keys.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import type { Aggregation } from './aggregate.ts';
import { CommittedTime, clockOf } from './committed-time.ts';
import type { TableWriter } from './table.ts';
import { lastClosedEnd, lastExpiredEnd } from './window-lifetime.ts';
import type { WindowedStore, WindowedTable } from './windowed-table.ts';

type Copying<A> = { copy(value: A): A; checkValue(value: A | null): void };

/** Defines how the results of windows are computed and forwarded. */
export interface WindowRules<K, V, A> {
  readonly aggregation: Aggregation<A, StreamRecord<K, V>>;
  readonly table: WindowedTable<K, A, WindowedStore<K, A>>;
  /** True if the operator uses a row again after it has passed the row to `add`. */
  readonly sharesRows?: boolean;
}

/** Stores and forwards the results of windows. */
export class WindowResults<K, V, A> {
  readonly #context: ProcessorContext<Windowed<K>, Change<A>>;
  readonly #rules: WindowRules<K, V, A>;
  /** The highest timestamp of all records, which determines when windows close. */
  readonly #streamTime: CommittedTime;
  readonly #store: WindowedStore<K, A> & Copying<A>;
  readonly #sharesRows: boolean;
  /** Stores an update, and forwards it unless only final results are emitted. */
  readonly write: TableWriter<Windowed<K>, A>;

  /** `operator` is the index of this operator among those that write to the table. */
  constructor(context: ProcessorContext<Windowed<K>, Change<A>>, rules: WindowRules<K, V, A>, operator: number) {
    const { table } = rules;
    const store = table.openStore(context)!;
    this.#context = context;
    this.#rules = rules;
    this.#store = store as typeof store & Copying<A>;
    this.#sharesRows = rules.sharesRows === true;
    this.#streamTime = new CommittedTime(context, `${clockOf(table.name)}${operator || ''}`);
    this.write = table.emitsFinal
      ? ({ key, value, timestamp }) => store.put(key, value.newValue, timestamp)
      : table.writer(context);
  }

  /**
   * Records a timestamp, emits the windows that have closed since the previous record, and returns the end of the last
   * closed window. `endedIn` finds the windows that end in a span. Call this before the record is stored, because a
   * store expires old windows when it receives new ones.
   */
  advance(
    { timestamp, headers }: StreamRecord<unknown, unknown>,
    endedIn: (ends: Span) => Iterable<KeyedRow<Windowed<K>, A>>,
  ): number {
    const { table } = this.#rules;
    const closedEnd = this.#closedEnd(this.#streamTime.advance(timestamp));
    if (!table.emitsFinal) return closedEnd;
    const emittedEnd = table.lastEmittedEnd(this.#context);
    if (closedEnd <= emittedEnd) return emittedEnd;
    table.markEmitted(this.#context, closedEnd);
    for (const { key, value, timestamp: latest } of endedIn({ from: emittedEnd + 1, to: closedEnd })) {
      const lineage = table.trace(undefined, null, value, latest);
      this.#context.forward({ key, value: { newValue: value, oldValue: null, lineage }, timestamp: latest, headers });
    }
    return closedEnd;
  }

  /**
   * The store or a suppression can be ahead of this operator, because they also serve other streams, or after a crash
   * with at-least-once processing. Their windows are closed too. An expired one would restart from an empty aggregate,
   * and a suppressed one would get a second final result.
   */
  #closedEnd(streamTime: number): number {
    const { lifetime, suppressions } = this.#rules.table;
    let end = Math.max(lastClosedEnd(lifetime, streamTime), lastExpiredEnd(lifetime, this.#store.forgottenUntil));
    for (const suppression of suppressions)
      end = Math.max(end, lastClosedEnd(suppression, this.#context.metadata.get(suppression.clock) ?? -1));
    return end;
  }

  /** Adds a record to a window. `row` is its aggregate so far, which may come from another sliding window. */
  add(record: StreamRecord<K, V>, window: Window, row: Row<A> | undefined, isBorrowed = false): void {
    const { initial, add } = this.#rules.aggregation;
    // The aggregator may modify its argument, and the row of a sliding window also initializes other windows.
    const isShared = typeof row?.value === 'object' && (this.#rules.table.sendsOldValues || this.#sharesRows);
    const own = row === undefined ? resultOf(initial()) : isShared ? this.#store.copy(row.value) : row.value;
    const old = isBorrowed && this.#rules.table.sendsOldValues ? this.#store.row({ key: record.key, window }) : row;
    const added = this.#sharesRows ? ownRecord(record, true) : record;
    const change = { newValue: resultOf(add(own, added)), oldValue: old?.value ?? null };
    this.set(record, window, change, Math.max(record.timestamp, row?.timestamp ?? 0));
  }

  /** Returns a value that a function may modify without changing the old value of an update. */
  copy(value: A): A {
    return this.#rules.table.preserved(value, () => this.#store.copy(value));
  }

  /** Throws if the store cannot serialize the value. */
  checkValue(value: A | null): void {
    this.#store.checkValue(value);
  }

  set({ key, headers }: StreamRecord<K, V>, window: Window, change: Change<A>, timestamp: number): void {
    this.write({ key: { key, window }, value: change, timestamp, headers });
  }
}
