import type { StreamRecord, Window } from '../record.ts';
import type { Row } from '../stores/rows.ts';
import type { WindowStore } from '../stores/window-store.ts';
import { because, nullPart } from './drop-reasons.ts';
import { hasKey, type WindowPlan, type WindowProcessor } from './window-aggregates.ts';
import { WindowResults } from './window-results.ts';
import type { SlidingWindows } from './windows.ts';

/** A record that is being added to the windows around it. */
interface Arrival<K, A> {
  readonly store: WindowStore<K, A>;
  readonly key: K;
  readonly time: number;
  readonly difference: number;
  /** Adds the record to a window. `row` is the window's aggregate so far, which a new window borrows from another. */
  readonly add: (window: Window, row: Row<A> | undefined, isBorrowed?: boolean) => void;
  /** Initializes the window that starts just after the record with the aggregate of the later records. */
  readonly copy: (later: Row<A>) => void;
}

/**
 * Aggregates records in sliding windows. Each record has a window that ends at its timestamp. A second window starts
 * just after it, and is created once it contains a record.
 */
export function aggregateSlidingWindows<K, V, A>(
  plan: WindowPlan<K, V, A, WindowStore<K, A>, SlidingWindows>,
): WindowProcessor<K, V | null, A> {
  const { difference } = plan.windows;
  const operator = plan.table.nextOperator();
  return (context) => {
    const store = plan.table.openStore(context)!;
    const results = new WindowResults(context, { ...plan, sharesRows: true }, operator);
    return {
      process: (record) => {
        if (!hasKey(record) || record.value === null) return context.drop(nullPart(record));
        const present = record as StreamRecord<K, V>;
        const { key, timestamp: time } = present;
        const closedEnd = results.advance(present, ({ from, to }) =>
          store.fetchAll({ from: from - difference, to: to - difference }),
        );
        if (time + difference <= closedEnd) return context.drop(because.closedWindow);
        const add = (window: Window, row: Row<A> | undefined, isBorrowed?: boolean): void => {
          if (window.end <= closedEnd) context.drop(because.closedWindow);
          else results.add(present, window, row, isBorrowed);
        };
        const copy = ({ value: newValue, timestamp }: Row<A>): void => {
          const window = { start: time + 1, end: time + 1 + difference };
          results.set(present, window, { newValue, oldValue: null }, timestamp);
        };
        const arrival = { store, key, time, difference, add, copy };
        if (time < difference) addEarly(arrival);
        else addToWindows(arrival);
      },
    };
  };
}

function addToWindows<K, A>({ store, key, time, difference, add, copy }: Arrival<K, A>): void {
  const starts = new Set<number>();
  let [before, after]: (Row<A> | undefined)[] = [];
  let previousTime: number | undefined;
  for (const row of store.fetch(key, { from: Math.max(0, time - 2 * difference), to: time + 1 }, true)) {
    const { window } = row.key;
    starts.add(window.start);
    if (window.start > time) continue;
    if (window.end >= time) add(window, row);
    if (window.end > time) after ??= row;
    else {
      // An earlier record with this timestamp has already created all windows.
      if (window.end === time && row.timestamp >= time) return;
      previousTime = row.timestamp;
      if (window.end === time) continue;
      before = row;
      break;
    }
  }
  const afterPrevious = (previousTime ?? Number.NEGATIVE_INFINITY) + 1;
  if (afterPrevious + difference >= time && !starts.has(afterPrevious))
    add({ start: afterPrevious, end: afterPrevious + difference }, undefined);
  const start = time - difference;
  if (!starts.has(start)) {
    const contained = before !== undefined && before.timestamp >= start;
    add({ start, end: time }, contained ? { value: (before as Row<A>).value, timestamp: time } : undefined, true);
  }
  if (isMissing(after, time, starts)) copy(after);
}

/** Handles timestamps close to 0. The window that starts at 0 replaces the windows that would start earlier. */
function addEarly<K, A>({ store, key, time, difference, add, copy }: Arrival<K, A>): void {
  const starts = new Set<number>();
  let [first, after]: (Row<A> | undefined)[] = [];
  for (const row of store.fetch(key, { from: 0, to: time + 1 })) {
    const { window } = row.key;
    starts.add(window.start);
    if (window.start === 0) first = row;
    else if (window.start <= time) {
      after = row;
      add(window, row);
    }
  }
  const later = after ?? first;
  if (isMissing(later, time, starts)) copy(later);
  const afterPrevious = (first?.timestamp ?? time) + 1;
  if (afterPrevious <= time && !starts.has(afterPrevious))
    add({ start: afterPrevious, end: afterPrevious + difference }, undefined);
  add({ start: 0, end: difference }, first);
}

/** Whether later records exist but the window that starts just after `time` does not. */
function isMissing<A>(later: Row<A> | undefined, time: number, starts: ReadonlySet<number>): later is Row<A> {
  return later !== undefined && later.timestamp > time && !starts.has(time + 1);
}
