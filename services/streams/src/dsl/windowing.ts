// Carries the lifetime of windows from their aggregations to the joins and suppressions downstream.
import type { Closing } from '../operators/window-lifetime.ts';
import type { Dependents } from '../operators/windowed-table.ts';

/** Describes where the rows of a table with windows come from. */
export interface Windowing extends Closing {
  readonly aggregations: readonly Dependents[];
  /** The stores of those aggregations and of the suppressions after them. Every update starts in one of these. */
  readonly stores: readonly string[];
  /**
   * True if the table has every update of one operator, in order. A suppression then closes the same windows as that
   * operator, whichever updates a cache omits.
   */
  readonly isDirect: boolean;
}

/** Stands for a side of a join that has no windows of its own, and so may ask for any window at any time. */
const anyWindow = '';

/** Makes the windowed sides of a join keep their rows for each other. Returns the windowing of the result. */
export function joinWindowings(left: Windowing | undefined, right: Windowing | undefined): Windowing | undefined {
  const aggregations = [left, right].flatMap((side) => side?.aggregations ?? []);
  const stores = [left, right].flatMap((side) => side?.stores ?? anyWindow);
  for (const { joinedWith } of aggregations) for (const store of stores) joinedWith.add(store);
  if (left === undefined || right === undefined) return undefined;
  return { closesAfter: Math.max(left.closesAfter, right.closesAfter), aggregations, stores, isDirect: false };
}
