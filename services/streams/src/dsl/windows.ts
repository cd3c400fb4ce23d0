// Windows for aggregations and joins of streams. The grace period has no default, because it determines the latency of
// final results and the size of the state.
import { type Duration, milliseconds } from '../duration.ts';
import type { JoinWindows, SessionWindows, SlidingWindows, TimeWindows } from '../operators/windows.ts';

/** How long a window accepts late records after its end. After this period, its result is final. */
export interface Grace {
  readonly grace: Duration;
}

/** Fixed-size windows that do not overlap. Each record belongs to exactly one window. */
export function tumbling({ size, grace }: Grace & { readonly size: Duration }): TimeWindows {
  return hopping({ size, advance: size, grace });
}

/** Fixed-size windows that overlap. A new window starts every `advance`. */
export function hopping({
  size,
  advance,
  grace,
}: Grace & { readonly size: Duration; readonly advance: Duration }): TimeWindows {
  const windows = { size: milliseconds(size), advance: milliseconds(advance), grace: milliseconds(grace) };
  if (windows.size === 0 || windows.advance === 0 || windows.advance > windows.size)
    throw new RangeError(
      `windows of '${size}' cannot advance by '${advance}': the advance must be between 1 ms and the size`,
    );
  return { kind: 'time', ...windows };
}

/** A window for each group of records that are at most `difference` apart. */
export function sliding({ difference, grace }: Grace & { readonly difference: Duration }): SlidingWindows {
  return { kind: 'sliding', difference: milliseconds(difference), grace: milliseconds(grace) };
}

/** Session windows, which end when no record arrives for longer than `gap`. */
export function session({ gap, grace }: Grace & { readonly gap: Duration }): SessionWindows {
  return { kind: 'session', gap: milliseconds(gap), grace: milliseconds(grace) };
}

/**
 * The maximum time difference between joined records. `before` and `after` limit how much earlier and later the right
 * record may be, and default to `difference`.
 */
export function join({
  difference,
  before = difference,
  after = difference,
  grace,
}: Grace & { readonly difference: Duration; readonly before?: Duration; readonly after?: Duration }): JoinWindows {
  return { before: milliseconds(before), after: milliseconds(after), grace: milliseconds(grace) };
}
