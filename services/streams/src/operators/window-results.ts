import type { Change, StreamRecord, Window, Windowed } from '../record.ts';
import type { KeyedRow, TableStore } from '../stores/key-value-store.ts';
import type { Row } from '../stores/rows.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import type { Aggregation } from './aggregate.ts';
import { CommittedTime } from './committed-time.ts';
import { resultOf } from './result.ts';
import type { StoredTable, TableWriter } from './table.ts';

export type WindowedStore<K, A> = TableStore<Windowed<K>, A> & { readonly forgottenUntil: number };

type Copying<A> = { copy(value: A): A };

/** Defines how the results of windows are computed and forwarded. */
export interface WindowRules<K, V, A> {
  readonly aggregation: Aggregation<A, StreamRecord<K, V>>;
  readonly table: StoredTable<Windowed<K>, A, WindowedStore<K, A>>;
  /** Forwards only the final result of each window, after the window has closed. */
  readonly emitsFinal: boolean;
  /** True if the operator uses a row again after it has passed the row to `add`. */
  readonly sharesRows?: boolean;
}

/** Stores and forwards the results of windows. */
export class WindowResults<K, V, A> {
  readonly #context: ProcessorContext<Windowed<K>, Change<A>>;
  readonly #rules: WindowRules<K, V, A>;
  /** The highest timestamp of all records, which determines when windows close. */
  readonly #streamTime: CommittedTime;
  readonly #closedUntil: CommittedTime;
  /**
   * With at-least-once processing, a crash leaves the store ahead of the records that are reprocessed. Expired windows
   * must stay closed, or they would restart from an empty aggregate and overwrite their results with smaller ones.
   */
  readonly #forgottenUntil: number;
  readonly #store: Copying<A>;
  readonly #sharesRows: boolean;
  /** Stores an update, and forwards it unless only final results are emitted. */
  readonly write: TableWriter<Windowed<K>, A>;

  /** `operator` is the index of this operator among those that write to the table. */
  constructor(context: ProcessorContext<Windowed<K>, Change<A>>, rules: WindowRules<K, V, A>, operator: number) {
    const { table, emitsFinal } = rules;
    const store = table.openStore(context)!;
    this.#context = context;
    this.#rules = rules;
    this.#store = store as typeof store & Copying<A>;
    this.#sharesRows = rules.sharesRows === true;
    // Each stream of a cogroup has its own stream time, so the shared store is often ahead of one of them.
    this.#forgottenUntil = table.hasSeveralOperators ? -1 : store.forgottenUntil;
    this.#streamTime = new CommittedTime(context, `${table.name}:time${operator || ''}`);
    // Java uses the same name, so no window is emitted twice when an application switches between the languages.
    this.#closedUntil = new CommittedTime(context, table.name);
    this.write = emitsFinal
      ? ({ key, value, timestamp }) => store.put(key, value.newValue, timestamp)
      : table.writer(context);
  }

  /**
   * Records a timestamp, emits the windows that have closed since the previous record, and returns the current window
   * close time. `closedIn` finds the windows that close after one time and not after another. Call this before the
   * record is stored, because a store expires old windows when it receives new ones.
   */
  advance(
    { timestamp, headers }: StreamRecord<unknown, unknown>,
    grace: number,
    closedIn: (after: number, until: number) => Iterable<KeyedRow<Windowed<K>, A>>,
  ): number {
    const closeTime = Math.max(this.#streamTime.advance(timestamp) - grace, this.#forgottenUntil);
    if (!this.#rules.emitsFinal) return closeTime;
    if (closeTime > this.#closedUntil.value)
      for (const { key, value, timestamp: latest } of closedIn(this.#closedUntil.value, closeTime)) {
        const lineage = this.#rules.table.trace(undefined, null, value, latest);
        this.#context.forward({ key, value: { newValue: value, oldValue: null, lineage }, timestamp: latest, headers });
      }
    return this.#closedUntil.advance(closeTime);
  }

  /** Adds a record to a window. `row` is the window's current aggregate. */
  add(record: StreamRecord<K, V>, window: Window, row: Row<A> | undefined): void {
    const { initial, add } = this.#rules.aggregation;
    const oldValue = row === undefined ? resultOf(initial()) : row.value;
    // The aggregator may modify its argument, and the row of a sliding window also initializes other windows.
    const isShared = typeof oldValue === 'object' && (this.#rules.table.sendsOldValues || this.#sharesRows);
    const own = !isShared ? oldValue : row === undefined ? initial() : this.#store.copy(row.value);
    const newValue = resultOf(add(own, record));
    this.set(record, window, { newValue, oldValue }, Math.max(record.timestamp, row?.timestamp ?? 0));
  }

  /** Returns a value that a function may modify without changing the old value of an update. */
  copy(value: A): A {
    return this.#rules.table.preserved(value, () => this.#store.copy(value));
  }

  set({ key, headers }: StreamRecord<K, V>, window: Window, change: Change<A>, timestamp: number): void {
    this.write({ key: { key, window }, value: change, timestamp, headers });
  }
}
