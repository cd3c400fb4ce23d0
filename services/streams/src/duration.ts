import { parseDuration } from '@naru/runtime/units';

/** A number of milliseconds, or a string with a unit: `250ms`, `30s`, `5m`, `2h`, `7d`. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;

/** Converts a duration to whole milliseconds. Throws if it is negative or has an unknown unit. */
export function milliseconds(duration: Duration): number {
  const total = parseDuration(`${duration}${typeof duration === 'number' ? 'ms' : ''}`);
  if (total !== undefined) return total;
  throw new RangeError(
    `'${duration}' is not a valid duration: use whole milliseconds, or a string such as '30s', '5m' or '2h'`,
  );
}
