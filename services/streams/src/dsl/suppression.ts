import type { Duration } from '../duration.ts';
import { TopologyError } from '../errors.ts';
import { clockOf } from '../operators/committed-time.ts';
import { SuppressedTable, type Suppression } from '../operators/suppress.ts';
import { checked, durationOption } from '../option-checks.ts';
import type { Windowed } from '../record.ts';
import { suppressionBuffer } from '../stores/suppression-buffer.ts';
import { type Role, withRole } from '../topology/merged-updates.ts';
import { withLogging } from './materialization.ts';
import { completeSerdes, follow } from './operators.ts';
import type { Logged, Named } from './options.ts';
import type { TableOrigin } from './origins.ts';

/** Options of `suppress`. */
export interface SuppressOptions extends Named, Logged {
  /**
   * `window-closes` emits the final result of each window once. `{ after }` emits the latest update of a key this long
   * after its first buffered update.
   */
  readonly until: 'window-closes' | { readonly after: Duration };
  /** The maximum number of buffered rows. Default: unlimited. */
  readonly maxRecords?: number | undefined;
  /** The maximum size of the buffer in bytes. Default: unlimited. */
  readonly maxBytes?: number | undefined;
  /** Whether a full buffer emits its oldest updates or fails. Default: `fail`, which `window-closes` requires. */
  readonly whenFull?: 'emit' | 'fail' | undefined;
}

/** Returns the same table with its updates delayed. */
export function suppressed<K, V>(origin: TableOrigin<K, V>, options: SuppressOptions): TableOrigin<K, V> {
  const { graph, key, value, windowing } = origin;
  const suppression = suppressionOf<K>(options, windowing?.closesAfter);
  const name = options.name ?? graph.nameOf('KTABLE-SUPPRESS-');
  if (origin.isVersioned)
    throw new TopologyError(
      `${name} cannot suppress a versioned table: versions would be lost. Remove 'historyRetention'`,
    );
  const store = options.name === undefined ? graph.storeNameOf('KTABLE-SUPPRESS-', undefined) : `${name}-store`;
  const define = () => withLogging(suppressionBuffer(store, completeSerdes(`Store ${store}`, { key, value })), options);
  const table = new SuppressedTable(origin.table, define, suppression);
  let role: Role | undefined;
  if (windowing !== undefined && options.until === 'window-closes') {
    const { aggregations, closesAfter, isDirect } = windowing;
    for (const { suppressions } of aggregations) suppressions.push({ clock: clockOf(store), closesAfter });
    role = isDirect ? 'finalizes' : 'interleaves';
  }
  const operator = follow(origin, name, withRole(role, table.processor()), { stores: () => [table.buffer] });
  const delayed = windowing && { ...windowing, stores: [...windowing.stores, store], isDirect: false };
  return { graph, operator, key, value, table, windowing: delayed, isVersioned: false };
}

function suppressionOf<K>(options: SuppressOptions, closesAfter: number | undefined): Suppression<K> {
  checked('suppress', options, ['name', 'logging', 'maxRecords', 'maxBytes', 'whenFull'], ['until']);
  const { until, maxRecords = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = options;
  const { whenFull = 'fail' } = options;
  const limits = { maxRecords, maxBytes, whenFull };
  if (until !== 'window-closes') {
    if (typeof until !== 'object')
      throw new TopologyError("The option 'until' of suppress must be 'window-closes' or { after: duration }");
    const wait = durationOption('suppress', 'after', checked("the option 'until'", until, [], ['after']).after);
    return { ...limits, timeOf: (_, timestamp) => timestamp, wait, dropsTombstones: false };
  }
  if (closesAfter === undefined)
    throw new TopologyError("suppress({ until: 'window-closes' }) needs a table of windows: use it after windowedBy");
  if (whenFull === 'emit')
    throw new TopologyError(
      "suppress({ until: 'window-closes' }) cannot emit when it is full: results would not be final",
    );
  const timeOf = (key: K): number => (key as Windowed<unknown>).window.end;
  return { ...limits, timeOf, wait: closesAfter, dropsTombstones: true };
}
