// One update of a table reaches both sides of a join of two views of that table. The stores already have the new row
// when the first side is notified, so the update carries the earlier rows of the tables that it has passed.
import { deepCopy } from '../deep-copy.ts';
import type { Lineage } from '../record.ts';
import type { Row } from '../stores/rows.ts';

/** Selects the rows before or after an update that is being forwarded. */
export interface Moment {
  readonly lineage: Lineage;
  readonly side: 'before' | 'after';
}

/** Returns the first step of an update. It identifies the update on all of its paths. */
export function rootOf(lineage: Lineage): Lineage {
  return lineage.parent === undefined ? lineage : rootOf(lineage.parent);
}

/** Returns the row of a table at that moment. `read` is called if the update has not passed the table. */
export function rowAt<V>(
  table: object,
  moment: Moment | undefined,
  read: () => Row<V> | undefined,
): Row<V> | undefined {
  let step = moment?.lineage;
  while (step !== undefined && step.table !== table) step = step.parent;
  if (moment === undefined || step === undefined) return read();
  const value = step[moment.side] as V | null;
  return value === null ? undefined : { value: deepCopy(value), timestamp: step.timestamp };
}
