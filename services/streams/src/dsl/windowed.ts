import { TopologyError } from '../errors.ts';
import { aggregateSlidingWindows } from '../operators/sliding-windows.ts';
import { aggregateSessions, aggregateTimeWindows } from '../operators/window-aggregates.ts';
import { lifetimeOf, retentionOf } from '../operators/window-lifetime.ts';
import { type WindowedStore, WindowedTable } from '../operators/windowed-table.ts';
import type { SessionWindows, SlidingWindows, TimeWindows } from '../operators/windows.ts';
import { checked, durationOption } from '../option-checks.ts';
import type { Windowed } from '../record.ts';
import { sessionWindowed, timeWindowed } from '../serialization/windowed-serdes.ts';
import { session } from '../stores/session-store.ts';
import type { StoreDefinition, Timing } from '../stores/store-definition.ts';
import { window } from '../stores/window-store.ts';
import type { AggregateTable, Layout } from './aggregates.ts';
import { tableStore } from './materialization.ts';
import { completeSerdes } from './operators.ts';
import type { StoredWindows } from './options.ts';
import type { KnownSerdes } from './origins.ts';
import type { Windowing } from './windowing.ts';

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
  const { grace } = windows;
  const size = windows.kind === 'time' ? windows.size : windows.difference;
  const rules = {
    windows,
    emitsFinal,
    timing: { grace },
    retentionMin: (windows.kind === 'time' ? size : 2 * size) + grace,
  };
  return <A>(
    store: string,
    serdes: KnownSerdes<K, A>,
    options: StoredWindows<K, A>,
  ): AggregateTable<K, Windowed<K>, A> => {
    const { table, windowing } = windowedTable(store, rules, options, (retention) =>
      window(store, completeSerdes(`Store ${store}`, serdes), { size, retention }),
    );
    return {
      table,
      key: serdes.key && timeWindowed(serdes.key, size),
      windowing,
      processor: (aggregation) =>
        windows.kind === 'time'
          ? aggregateTimeWindows({ table, aggregation, windows })
          : aggregateSlidingWindows({ table, aggregation, windows }),
    };
  };
}

function bySession<K>(windows: SessionWindows, emitsFinal: boolean): Layout<K, Windowed<K>> {
  const retentionMin = windows.gap + windows.grace;
  const rules = { windows, emitsFinal, timing: { grace: retentionMin }, retentionMin };
  return <A>(
    store: string,
    serdes: KnownSerdes<K, A>,
    options: StoredWindows<K, A>,
  ): AggregateTable<K, Windowed<K>, A> => {
    const { table, windowing } = windowedTable(store, rules, options, (retention) =>
      session(store, completeSerdes(`Store ${store}`, serdes), { retention }),
    );
    return {
      table,
      key: serdes.key && sessionWindowed(serdes.key),
      windowing,
      processor: ({ merge, ...aggregation }) => {
        if (merge === undefined) throw new TopologyError(`${store} aggregates sessions: it needs a function 'merge'`);
        return aggregateSessions({ table, aggregation, windows, merge });
      },
    };
  };
}

interface TableRules {
  readonly windows: TimeWindows | SlidingWindows | SessionWindows;
  readonly emitsFinal: boolean;
  readonly timing: Timing;
  /** The default and minimum of the option `retention`, as in Java. The windows may need up to 2 ms more. */
  readonly retentionMin: number;
}

function windowedTable<K, A, Store extends WindowedStore<K, A>>(
  store: string,
  { windows, emitsFinal, timing, retentionMin }: TableRules,
  options: StoredWindows<K, A>,
  define: (retention: number) => StoreDefinition<string, Store>,
): { readonly table: WindowedTable<K, A, Store>; readonly windowing: Windowing } {
  const given = options.retention === undefined ? retentionMin : durationOption(store, 'retention', options.retention);
  if (given < retentionMin)
    throw new RangeError(`the retention of ${store} is ${given} ms; its windows need at least ${retentionMin} ms`);
  const lifetime = lifetimeOf(windows);
  const retention = Math.max(given, retentionOf(lifetime));
  const table = new WindowedTable<K, A, Store>(
    () => tableStore({ ...define(retention), timing }, options),
    windows,
    emitsFinal,
  );
  const windowing = { closesAfter: lifetime.closesAfter, aggregations: [table], stores: [store], isDirect: true };
  return { table, windowing };
}
