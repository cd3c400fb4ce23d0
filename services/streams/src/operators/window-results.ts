import type { Change, StreamRecord, Window, Windowed } from '../record.ts';
import type { KeyedRow, TableStore } from '../stores/key-value-store.ts';
import type { Row } from '../stores/rows.ts';
import type { ProcessorContext } from '../topology/processor.ts';
import type { Aggregation } from './aggregate.ts';
import { KeptTime } from './kept-time.ts';
import { resultOf } from './result.ts';
import type { StoredTable, TableWriter } from './table.ts';

export type WindowedStore<K, A> = TableStore<Windowed<K>, A> & { readonly forgottenUntil: number };

/** How the results of windows are computed and passed on. */
export interface WindowRules<K, V, A> {
  readonly aggregation: Aggregation<A, StreamRecord<K, V>>;
  readonly table: StoredTable<Windowed<K>, A, WindowedStore<K, A>>;
  /** Passes on only the last result of each window, when it has closed. */
  readonly emitsFinal: boolean;
}

/** Stores the results of windows and passes them on. */
export class WindowResults<K, V, A> {
  readonly #context: ProcessorContext<Windowed<K>, Change<A>>;
  readonly #rules: WindowRules<K, V, A>;
  /** The highest time of all records. Windows close by it. */
  readonly #streamTime: KeptTime;
  readonly #closedUntil: KeptTime;
  /**
   * At least once, a crash leaves the store ahead of the records that are repeated. The windows that it has forgotten
   * stay closed: they would begin at nothing and replace their results by smaller ones.
   */
  readonly #forgottenUntil: number;
  /** Stores a change and passes it on, unless only the last results are wanted. */
  readonly write: TableWriter<Windowed<K>, A>;

  /** `operator`: its number among those that write the table. */
  constructor(context: ProcessorContext<Windowed<K>, Change<A>>, rules: WindowRules<K, V, A>, operator: number) {
    const { table, emitsFinal } = rules;
    const store = table.openStore(context)!;
    this.#context = context;
    this.#rules = rules;
    // The streams of a cogroup have their own times, so their store is often ahead of one.
    this.#forgottenUntil = table.hasSeveralOperators ? -1 : store.forgottenUntil;
    this.#streamTime = new KeptTime(context, `${table.name}:time${operator || ''}`);
    // Java keeps it under the same name, so no window is emitted twice after a change of language.
    this.#closedUntil = new KeptTime(context, table.name);
    this.write = emitsFinal
      ? ({ key, value, timestamp }) => store.put(key, value.newValue, timestamp)
      : table.writer(context);
  }

  /**
   * Takes note of a record's time. Returns the time at which windows close now, and passes on those that have closed
   * since the last record. `closedIn` finds windows that close after one time and not after another. All of that comes
   * before the record is stored: a store forgets old windows when it gets new ones.
   */
  advance(
    { timestamp, headers }: StreamRecord<unknown, unknown>,
    grace: number,
    closedIn: (after: number, until: number) => Iterable<KeyedRow<Windowed<K>, A>>,
  ): number {
    const closeTime = Math.max(this.#streamTime.advance(timestamp) - grace, this.#forgottenUntil);
    if (!this.#rules.emitsFinal) return closeTime;
    if (closeTime > this.#closedUntil.value)
      for (const { key, value, timestamp: latest } of closedIn(this.#closedUntil.value, closeTime))
        this.#context.forward({ key, value: { newValue: value, oldValue: null }, timestamp: latest, headers });
    return this.#closedUntil.advance(closeTime);
  }

  /** Adds a record to a window. `row`: what the window has so far. */
  add(record: StreamRecord<K, V>, window: Window, row: Row<A> | undefined): void {
    const { initial, add } = this.#rules.aggregation;
    const oldValue = row === undefined ? resultOf(initial()) : row.value;
    const newValue = resultOf(add(oldValue, record));
    this.set(record, window, { newValue, oldValue }, Math.max(record.timestamp, row?.timestamp ?? 0));
  }

  set({ key, headers }: StreamRecord<K, V>, window: Window, change: Change<A>, timestamp: number): void {
    this.write({ key: { key, window }, value: change, timestamp, headers });
  }
}
