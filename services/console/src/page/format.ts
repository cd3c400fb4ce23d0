import { bytesText, durationText } from '@naru/runtime/units';

export { bytesText, durationText };

// The first use of `Intl` loads locale data, so the formats that the first paint needs avoid it.
const clockText = (time: Date): string => [time.getHours(), time.getMinutes(), time.getSeconds()].map(two).join(':');
const two = (value: number): string => String(value).padStart(2, '0');

/** Formats a number that may be unknown. */
export function numberText(value: number | null | undefined): string {
  if (value === null || value === undefined) return '–';
  return Number.isInteger(value) ? String(value).replace(/\B(?=(?:\d{3})+$)/g, ',') : value.toLocaleString('en');
}

export function plural(count: number, one: string, many: string = `${one}s`): string {
  return `${numberText(count)} ${count === 1 ? one : many}`;
}

/** Formats a time in the user's time zone. The date is included only if it is not today. */
export function timeText(timeMs: number): string {
  const time = new Date(timeMs);
  const isToday = time.toDateString() === new Date().toDateString();
  return isToday ? clockText(time) : `${dateText(time)} ${clockText(time)}`;
}

/** Formats the timestamp of a record, with milliseconds. */
export function exactTimeText(timeMs: number): string {
  const time = new Date(timeMs);
  if (Number.isNaN(time.getTime())) return String(timeMs);
  return `${dateText(time)} ${clockText(time)}.${String(time.getMilliseconds()).padStart(3, '0')}`;
}

function dateText(time: Date): string {
  return `${time.getFullYear()}-${two(time.getMonth() + 1)}-${two(time.getDate())}`;
}

let compact: Intl.NumberFormat | undefined;

/** Formats a rounded number, such as `12.3K`. */
export function compactText(value: number): string {
  compact ??= new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
  return compact.format(value);
}

export const rateText = (bytes: number): string => `${bytesText(bytes)}/s`;

export const sum = (values: readonly (number | null | undefined)[]): number =>
  values.reduce<number>((total, value) => total + (value ?? 0), 0);
