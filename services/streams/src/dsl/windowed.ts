import { commonDivisor, type Duration } from '../duration.ts';
import { TopologyError } from '../errors.ts';
import { aggregateSlidingWindows } from '../operators/sliding-windows.ts';
import { StoredTable } from '../operators/table.ts';
import { aggregateSessions, aggregateTimeWindows } from '../operators/window-aggregates.ts';
import type { SessionWindows, SlidingWindows, TimeWindows } from '../operators/windows.ts';
import { checked, durationOption } from '../option-checks.ts';
import type { Windowed } from '../record.ts';
import { sessionWindowed, timeWindowed } from '../serialization/windowed-serdes.ts';
import { type SessionStore, session } from '../stores/session-store.ts';
import { type WindowStore, window } from '../stores/window-store.ts';
import type { AggregateTable, Layout } from './aggregates.ts';
import { tableStore } from './materialization.ts';
import { completeSerdes } from './operators.ts';
import type { StoredWindows } from './options.ts';
import type { KnownSerdes } from './origins.ts';

/** Options of `windowedBy`. */
export interface EmitOptions {
  /** `window-closes` emits only the final result of each window. By default, every update is emitted. */
  readonly emit?: 'changes' | 'window-closes' | undefined;
}

/** The layout with a row for each key and window, or for each key and session. */
export function inWindows<K>(
  windows: TimeWindows | SlidingWindows | SessionWindows,
  options: EmitOptions = {},
): Layout<K, Windowed<K>> {
  if (!['time', 'sliding', 'session'].includes(windows?.kind))
    throw new TopologyError('windowedBy needs the result of windows.tumbling, hopping, sliding or session');
  const { emit } = checked('windowedBy', options, ['emit']);
  const emitsFinal = emit === 'window-closes';
  const layout = windows.kind === 'session' ? bySession<K>(windows, emitsFinal) : byWindow<K>(windows, emitsFinal);
  return (store, serdes, options) => {
    if (options.historyRetention !== undefined)
      throw new TopologyError(`${store} has windows, so it cannot be versioned: use 'retention' to keep them longer`);
    return layout(store, serdes, options);
  };
}

function byWindow<K>(windows: TimeWindows | SlidingWindows, emitsFinal: boolean): Layout<K, Windowed<K>> {
  const [size, needed] =
    windows.kind === 'time' ? [windows.size, windows.size] : [windows.difference, 2 * windows.difference];
  return <A>(
    store: string,
    serdes: KnownSerdes<K, A>,
    options: StoredWindows<K, A>,
  ): AggregateTable<K, Windowed<K>, A> => {
    const timing = {
      grace: windows.grace,
      ...(windows.kind === 'time' && { step: commonDivisor(size, windows.advance) }),
    };
    const retention = retained(store, options.retention, needed + windows.grace);
    const table = new StoredTable<Windowed<K>, A, WindowStore<K, A>>(
      () => ({
        ...tableStore(window(store, completeSerdes(`Store ${store}`, serdes), { size, retention }), options),
        timing,
      }),
      true,
    );
    return {
      table,
      key: serdes.key && timeWindowed(serdes.key, size),
      finalAfter: windows.grace,
      processor: (aggregation) =>
        windows.kind === 'time'
          ? aggregateTimeWindows({ table, aggregation, emitsFinal, windows })
          : aggregateSlidingWindows({ table, aggregation, emitsFinal, windows }),
    };
  };
}

function bySession<K>(windows: SessionWindows, emitsFinal: boolean): Layout<K, Windowed<K>> {
  const finalAfter = windows.gap + windows.grace;
  return <A>(
    store: string,
    serdes: KnownSerdes<K, A>,
    options: StoredWindows<K, A>,
  ): AggregateTable<K, Windowed<K>, A> => {
    const retention = retained(store, options.retention, finalAfter);
    const table = new StoredTable<Windowed<K>, A, SessionStore<K, A>>(
      () => ({
        ...tableStore(session(store, completeSerdes(`Store ${store}`, serdes), { retention }), options),
        timing: { grace: finalAfter },
      }),
      true,
    );
    return {
      table,
      key: serdes.key && sessionWindowed(serdes.key),
      finalAfter,
      processor: ({ merge, ...aggregation }) => {
        if (merge === undefined) throw new TopologyError(`${store} aggregates sessions: it needs a function 'merge'`);
        return aggregateSessions({ table, aggregation, emitsFinal, windows, merge });
      },
    };
  };
}

function retained(store: string, given: Duration | undefined, needed: number): number {
  const retention = given === undefined ? needed : durationOption(store, 'retention', given);
  if (retention >= needed) return retention;
  throw new RangeError(`the retention of ${store} is ${retention} ms; its windows need at least ${needed} ms`);
}
