import type { BySize } from '../timing.ts';
import type { Site } from './site.ts';

export const defaultSizes: BySize<number> = [1, 20, 200];
/** For the calls that create or remove logs. */
export const fewerSizes: BySize<number> = [1, 5, 50];

/** One call with one input. */
export interface Run {
  /** Fails unless the call has done its work. */
  readonly execute: () => Promise<unknown>;
  readonly prepare?: () => Promise<unknown>;
  /** Removes what would disturb later cases. */
  readonly end?: () => Promise<unknown>;
  /** The call cannot be repeated, so it has no warm-up either. */
  readonly isSingle?: true;
}

export interface Case {
  /** What the sizes count. Without it, the case runs once, beside the largest inputs of the others. */
  readonly input?: string;
  readonly sizes?: BySize<number>;
  readonly isNaruOnly?: true;
  /** The equipment is authentication and a second data directory. Only Naru is measured with it. */
  readonly needs?: 'equipment' | 'stopped broker';
  /** The brokers continue to work after the response. */
  readonly leavesWork?: true;
  setUp(site: Site, size: number): Run | Promise<Run>;
}

export type Cases = Readonly<Record<string, Case>>;
