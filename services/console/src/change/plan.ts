import type { Admin } from '@naru/client';
import type { ApiRequest } from '../api-route.ts';
import type { Preview } from '../api-types.ts';
import type { TimelineNote } from '../broker-view.ts';
import type { Fields } from '../fields.ts';

/** A change that has been validated, but not made. A plan without rows has nothing to change. */
export interface Plan extends Pick<Preview, 'summary' | 'columns' | 'rows'> {
  readonly warnings?: readonly string[];
  /** The text that the user must type, if the change destroys something. */
  readonly confirmation?: string | undefined;
  /**
   * The state on which the plan depends, such as the id of a topic. The plan is rejected if that state has changed
   * since the preview. Default: the rows.
   */
  readonly basis?: unknown;
  /** Set if the timeline would not show the change otherwise. */
  readonly note?: TimelineNote;
  /** Makes exactly the change that the rows show, and describes the result. */
  apply(admin: Admin): Promise<string>;
}

/** Checks the input and the user's permissions, and changes nothing. */
export type Planner = (input: Fields, request: ApiRequest) => Promise<Plan>;

/** A change of many partitions takes longer than the console's other requests. */
export const patiently = { timeoutMs: 30_000 } as const;

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}
