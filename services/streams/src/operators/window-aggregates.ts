import { type Change, ownRecord, type StreamRecord, type Windowed } from '../record.ts';
import type { SessionStore } from '../stores/session-store.ts';
import type { WindowStore } from '../stores/window-store.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { because } from './drop-reasons.ts';
import { WindowResults, type WindowRules } from './window-results.ts';
import type { WindowedStore, WindowedTable } from './windowed-table.ts';
import type { SessionWindows, TimeWindows } from './windows.ts';

/** A windowed table and the rules that compute it. */
export interface WindowPlan<K, V, A, Store extends WindowedStore<K, A>, Windows> extends WindowRules<K, V, A> {
  readonly table: WindowedTable<K, A, Store>;
  readonly windows: Windows;
}

export type WindowProcessor<K, V, A> = ProcessorSupplier<K | null, V, Windowed<K>, Change<A>>;

/** Aggregates records in tumbling and hopping windows. */
export function aggregateTimeWindows<K, V, A>(
  plan: WindowPlan<K, V, A, WindowStore<K, A>, TimeWindows>,
): WindowProcessor<K, V, A> {
  const { size, advance } = plan.windows;
  const operator = plan.table.nextOperator();
  return (context) => {
    const store = plan.table.openStore(context)!;
    const results = new WindowResults(context, plan, operator);
    return {
      process: (record) => {
        if (!hasKey(record)) return context.drop(because.nullKey);
        const { key, timestamp } = record;
        const closedEnd = results.advance(record, ({ from, to }) =>
          // Rounded up to the start of a window, the span is empty for most records.
          store.fetchAll({ from: Math.ceil((from - size) / advance) * advance, to: to - size }),
        );
        const first = Math.floor(Math.max(0, timestamp - size + advance) / advance) * advance;
        for (let start = first; start <= timestamp; start += advance) {
          const window = { start, end: start + size };
          if (window.end <= closedEnd) context.drop(because.closedWindow);
          else
            results.add(
              start + advance > timestamp ? record : ownRecord(record, true),
              window,
              store.row({ key, window }),
            );
        }
      },
    };
  };
}

/** Aggregates records in sessions. A record that connects two sessions merges them. */
export function aggregateSessions<K, V, A>(
  plan: WindowPlan<K, V, A, SessionStore<K, A>, SessionWindows> & {
    readonly merge: (left: A | null, right: A) => A | null;
  },
): WindowProcessor<K, V, A> {
  const { gap } = plan.windows;
  const operator = plan.table.nextOperator();
  return (context) => {
    const store = plan.table.openStore(context)!;
    const results = new WindowResults(context, plan, operator);
    return {
      process: (record) => {
        if (!hasKey(record)) return context.drop(because.nullKey);
        const { key, timestamp } = record;
        const closedEnd = results.advance(record, (ends) => store.endedIn(ends));
        // With a longer retention, a late record can extend a closed session, unless its result was emitted as final.
        const isFinal = plan.table.emitsFinal || plan.table.suppressions.length > 0;
        const from = Math.max(timestamp - gap, isFinal ? closedEnd + 1 : 0);
        const found = [...store.findSessions(key, { from, to: timestamp + gap })];
        const start = Math.min(timestamp, ...found.map((session) => session.key.window.start));
        const end = Math.max(timestamp, ...found.map((session) => session.key.window.end));
        if (end <= closedEnd) return context.drop(because.closedWindow);
        // `merge` may modify its arguments, which are forwarded as old values.
        const values = found.map(({ value }) => results.copy(value));
        const merged = values.reduce<A | null>(
          (all, value) => resultOf(plan.merge(all, value)),
          resultOf(plan.aggregation.initial()),
        );
        const newValue = resultOf(plan.aggregation.add(merged, record));
        // A session that consists only of the record's own timestamp is not replaced.
        const replaced = start === end ? [] : found;
        // A record that fails and is skipped must not delete the sessions of other records.
        if (replaced.length > 0) results.checkValue(newValue);
        for (const session of replaced) {
          const change = { newValue: null, oldValue: session.value };
          results.write({ key: session.key, value: change, timestamp: session.timestamp, headers: [] });
        }
        const oldValue = start === end ? (found[0]?.value ?? null) : null;
        results.set({ ...record, headers: [] }, { start, end }, { newValue, oldValue }, end);
      },
    };
  };
}

export function hasKey<K, V>(record: StreamRecord<K | null, V>): record is StreamRecord<K, V> {
  return record.key !== null;
}
