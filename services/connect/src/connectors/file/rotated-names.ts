// What the name of a file says about its relation to a log.
import { basename, dirname, join, parse, relative, sep } from 'node:path';

const compression = /\.(gz|bz2|xz|zst|lz4|lzo|lz|br|zip|7z|Z)$/;
const numbering = /^[._-]\d[\d._:T-]*Z?$/;
const date = /(19|20)\d\d[._-]?[01]\d[._-]?[0-3]\d|\d{10}/;
const calendar = (
  'jan(uary)? feb(ruary)? mar(ch)? apr(il)? may june? july? aug(ust)? sep(t|tember)? oct(ober)? nov(ember)? ' +
  'dec(ember)? mon(day)? tue(sday)? wed(nesday)? thu(rsday)? fri(day)? sat(urday)? sun(day)?'
).split(' ');
const calendarWord = new RegExp(`(?<![a-z])(?:${calendar.join('|')})(?![a-z])`, 'gi');

/** `other` is a compression that cannot be read. */
export function formatOf(path: string): 'plain' | 'gzip' | 'other' {
  const [, extension] = compression.exec(path) ?? [];
  return extension === undefined ? 'plain' : extension === 'gz' ? 'gzip' : 'other';
}

export function uncompressed(path: string): string {
  return path.replace(compression, '');
}

export function hasDate(path: string): boolean {
  return date.test(basename(path));
}

/** The path without the numbers and the compression of its name. */
export function shapeOf(path: string): string {
  return join(dirname(path), uncompressed(basename(path)).replace(/\d+/g, '#'));
}

/** Recognizes `app.log.1`, `app.log-20300131`, `app-2030-01-31.log`, `app.1.log` and `app.log.bak`. */
export function kinshipOf(name: string, log: string): 'certain' | 'doubtful' | undefined {
  if (name.startsWith(log) && numbering.test(name.slice(log.length))) return 'certain';
  const { name: stem, ext } = parse(log);
  const infix = name.slice(stem.length).replace(ext, '');
  if (!name.startsWith(stem) || !numbering.test(infix)) return name.startsWith(log) ? 'doubtful' : undefined;
  return date.test(infix) && name.includes(ext) ? 'certain' : 'doubtful';
}

/** Whether a name adds only a date to that of the log, as in `20300131-1200-01-app.log` or `app.log.Jan-2030`. */
export function isDated(name: string, log: string): boolean {
  const { name: stem, ext } = parse(log);
  const [before, after = ''] = name.split(stem);
  const added = before + after.replace(ext, '');
  if (!after.includes(ext) || /[^._ -]$/.test(before as string) || /^[^._ -]/.test(after)) return false;
  const numbers = added.replace(calendarWord, '');
  return /^[\d._: TZ-]+$/.test(numbers) && (date.test(added) || (numbers !== added && /\d/.test(numbers)));
}

/** Returns 0 for `app.log`, and 2 for `app2.log`, which winston writes after `app1.log`. */
export function numberInSeries(name: string, log: string): number | undefined {
  const { name: stem, ext } = parse(log);
  const number = Number(name.slice(stem.length, name.length - ext.length));
  if (name === log) return 0;
  return Number.isInteger(number) && number > 0 && name === `${stem}${number}${ext}` ? number : undefined;
}

export function numberOf(path: string, log: string): number | undefined {
  return dirname(path) === dirname(log) ? numberInSeries(uncompressed(basename(path)), basename(log)) : undefined;
}

/** The files of one rotation scheme differ only in numbers, months and weekdays outside of the log's own name. */
export function familyOf(path: string, log: string): string {
  return aroundStem(path, log, (text) =>
    text
      .replace(calendarWord, '#')
      .replace(/\d{6,}/g, '##')
      .replace(/\d+/g, '#'),
  );
}

/** Files with the same outline may also differ in words. */
export function outlineOf(path: string, log: string): string {
  return aroundStem(path, log, (text) => text.replace(/[\p{L}\d]+/gu, '#'));
}

function aroundStem(path: string, log: string, change: (text: string) => string): string {
  const { dir, name: stem } = parse(log);
  const [before, ...after] = uncompressed(basename(path)).split(stem);
  const name = [before as string, ...(after.length > 0 ? [after.join(stem)] : [])].map(change).join(stem);
  return change(relative(dir, dirname(path))) + sep + name;
}

/** Whether the numbers in the names of one family give their order. Those of `31.01.2030` or `Jan-2030` do not. */
export function isOrderedByName(paths: readonly string[]): boolean {
  if (new Set(paths.map(shapeOf)).size > 1) return false;
  const numbers = paths.map((path) => uncompressed(basename(path)).match(/\d+/g) ?? []);
  const varying = numbers[0]?.filter((first, index) => numbers.some((other) => other[index] !== first)) ?? [];
  return paths.every(hasDate) || (varying.length <= 1 && !/^\d{6}/.test(varying[0] ?? ''));
}

/** `Intl.Collator` would do, but it loads several megabytes of tables. */
export function byNumbers(a: string, b: string): number {
  const [first, second] = [a, b].map((path) =>
    uncompressed(path)
      .replace(calendarWord, (word) => `${calendar.findIndex((one) => one.startsWith(word.slice(0, 3).toLowerCase()))}`)
      .replace(/\d+/g, (digits) => digits.padStart(20, '0')),
  ) as [string, string];
  return first < second ? -1 : Number(first > second);
}
