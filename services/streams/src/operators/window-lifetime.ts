// The one definition of when a window closes and when it may expire. Aggregations, suppression, joins of streams and
// the retention of their stores all derive their times from it.
//
// A window closes when stream time exceeds the last timestamp that belongs to it by more than the grace period.
// A row may expire when no open window can depend on it.
import type { JoinWindows, SessionWindows, SlidingWindows, TimeWindows } from './windows.ts';

export interface Closing {
  /** A window is closed once stream time has reached its end plus this time. */
  readonly closesAfter: number;
}

export interface Lifetime extends Closing {
  /** A window depends on the rows whose time in the store is at most this long before its end. */
  readonly lookback: number;
  /** A window also depends on the windows that end at most this long before it. */
  readonly overlap: number;
}

export function lifetimeOf(windows: TimeWindows | SlidingWindows | SessionWindows): Lifetime {
  switch (windows.kind) {
    case 'time':
      // The end is exclusive, and the time of a row is its start.
      return lifetime(-1, windows.grace, windows.size);
    case 'sliding':
      // A window that starts just after a record is found through the window that ends at that record.
      return lifetime(0, windows.grace, 2 * windows.difference + 1, windows.difference + 1);
    case 'session':
      // A record within the gap extends the session, and the time of a row is its end.
      return lifetime(windows.gap, windows.grace, 0);
  }
}

/** In a join of streams, the window of a record is the span of the timestamps that match it. */
export function joinLifetimeOf({ before, after, grace }: JoinWindows): Lifetime {
  return lifetime(0, grace, before + after);
}

/** `reach` is the distance from the end of a window to the last timestamp that belongs to it. */
function lifetime(reach: number, grace: number, lookback: number, overlap = 0): Lifetime {
  return { closesAfter: reach + grace + 1, lookback, overlap };
}

/** The windows that end at or before the returned time are closed. */
export function lastClosedEnd({ closesAfter }: Closing, streamTime: number): number {
  return streamTime - closesAfter;
}

/** The shortest retention with which a store has all rows that its open windows depend on. */
export function retentionOf({ closesAfter, lookback }: Lifetime): number {
  return lookback + closesAfter;
}

/** The windows that end at or before the returned time may depend on windows that a store has forgotten. */
export function lastExpiredEnd({ overlap }: Lifetime, forgottenUntil: number): number {
  return forgottenUntil < 0 ? Number.NEGATIVE_INFINITY : forgottenUntil + overlap;
}
