/** A number of milliseconds, or a string with a unit: `250ms`, `30s`, `5m`, `2h`, `7d`. */
export type Duration = number | `${number}${'ms' | 's' | 'm' | 'h' | 'd'}`;

const units: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Converts a duration to whole milliseconds. Throws if it is negative or has an unknown unit. */
export function milliseconds(duration: Duration): number {
  const [, count, unit = ''] =
    /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(`${duration}${typeof duration === 'number' ? 'ms' : ''}`) ?? [];
  const total = Number(count) * (units[unit] ?? Number.NaN);
  if (Number.isSafeInteger(total)) return total;
  throw new RangeError(
    `'${duration}' is not a valid duration: use whole milliseconds, or a string such as '30s', '5m' or '2h'`,
  );
}
