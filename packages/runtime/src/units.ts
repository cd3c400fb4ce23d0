// Durations and sizes as people write and read them. The console's page imports this file too.

const unitsMs: Readonly<Record<string, number>> = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/** Returns the whole milliseconds of `250ms`, `30s`, `5m`, `1.5h` or `7d`, or undefined for any other text. */
export function parseDuration(text: string): number | undefined {
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(text) ?? [];
  // In floating point, 1.1 s is not exactly 1,100 ms.
  const ms = Number((Number(count) * (unitsMs[unit] as number)).toFixed(6));
  return Number.isSafeInteger(ms) ? ms : undefined;
}

const isoDuration = /^P(?=.)(?:(?<d>\d+)D)?(?:T(?=.)(?:(?<h>\d+)H)?(?:(?<m>\d+)M)?(?:(?<s>\d+(?:\.\d*)?)S)?)?$/i;

/**
 * Returns the whole milliseconds of an ISO 8601 duration such as `P1DT2H3M4.5S`, or undefined for any other text. As in
 * Java's `Duration.parse`, the largest unit is the day.
 */
export function parseIsoDuration(text: string): number | undefined {
  const counts = isoDuration.exec(text)?.groups;
  if (counts === undefined) return undefined;
  const partsMs = Object.entries(counts).map(([unit, count]) => Number(count ?? 0) * (unitsMs[unit] as number));
  return Math.min(Math.round(partsMs.reduce((sum, ms) => sum + ms)), Number.MAX_SAFE_INTEGER);
}

/** Formats a duration, for example `8 s`, `4 min`, `3 h` or `7 days`. Only `hasTenths` shows less than a second. */
export function durationText(ms: number, hasTenths = false): string {
  if (hasTenths && ms < 10_000) return `${(Math.max(0, ms) / 1_000).toFixed(1)} s`;
  const seconds = Math.max(1, Math.round(ms / 1_000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7_200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3_600)} h` : `${Math.round(seconds / 86_400)} days`;
}

const decimalUnits = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
const binaryUnits = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/**
 * Formats a size that may be unknown. A `table` has at most three digits and keeps a trailing zero. A `sentence` has
 * one decimal place unless it is zero. `binary` has powers of 1,024 and one decimal place.
 */
export function bytesText(bytes: number | null | undefined, style: 'table' | 'sentence' | 'binary' = 'table'): string {
  if (bytes === null || bytes === undefined) return '–';
  const [base, units] = style === 'binary' ? [1_024, binaryUnits] : [1_000, decimalUnits];
  const power = units.findLastIndex((_, i) => i === 0 || bytes >= base ** i);
  const value = bytes / base ** power;
  const text = value.toFixed(power === 0 || (style === 'table' && value >= 100) ? 0 : 1);
  return `${style === 'sentence' ? Number(text) : text} ${units[power]}`;
}
