// JSON for record keys and values. `JSON.stringify` and `JSON.parse` change some values without an error.
import { jsonMark, reviveNumbers } from '@naru/config/exact-json';

type Path = (string | number)[];

/** A value that JSON can express, but that is read back with a different type. */
export interface Conversion {
  readonly path: Readonly<Path>;
  readonly value: unknown;
}

const depthMax = 2_000;
/** The tags of objects whose contents are not properties, so that `JSON.stringify` would lose or rearrange them. */
const opaque =
  /^\[object (\w*Set|\w*Map|RegExp|Error|Promise|\w*ArrayBuffer|DataView|\w+Array|.*Iterator|\w*Generator)\]$/;
const hints: Readonly<Record<string, string>> = {
  Set: 'convert it with [...set]',
  Map: 'convert it with Object.fromEntries(map) or [...map]',
  Promise: 'await it first',
};

/**
 * Returns the JSON text of a value, with all digits of a `bigint`. Throws if a part of the value would be lost. With
 * `marksTypes`, `jsonMark` follows each `bigint` and `Date`, so that `exactValue` restores them.
 */
export function exactText(value: unknown, conversions: Conversion[], marksTypes: boolean): string | undefined {
  check(value, [], conversions);
  const isPlain = !conversions.some((one) => marksTypes || typeof one.value === 'bigint');
  return isPlain ? JSON.stringify(value) : textOf(value, '', marksTypes ? jsonMark : '');
}

function check(value: unknown, path: Path, conversions: Conversion[]): void {
  if (typeof value === 'number' && !Number.isFinite(value))
    throw unwritable(path, String(value), 'use null or a string');
  if (typeof value === 'bigint') conversions.push({ path: [...path], value });
  if (typeof value !== 'object' || value === null) return;
  if (path.length > depthMax) throw new TypeError('a circular or too deeply nested value cannot be written as JSON');
  if (hasToJson(value)) {
    if (value instanceof Date && Number.isNaN(value.getTime())) throw unwritable(path, 'an invalid Date', 'use null');
    conversions.push({ path: [...path], value });
    return;
  }
  const isArray = Array.isArray(value);
  if (!isArray && Object.getPrototypeOf(value) !== Object.prototype) {
    const [, kind] = opaque.exec(Object.prototype.toString.call(value)) ?? [];
    if (kind !== undefined)
      throw unwritable(path, withArticle(kind), hints[kind] ?? 'convert it to a string, an array or a plain object');
  }
  for (const step of isArray ? value.keys() : Object.keys(value)) {
    const part = (value as Record<string | number, unknown>)[step];
    if (typeof part === 'string') continue;
    path.push(step);
    if (isArray && part === undefined) conversions.push({ path: [...path], value: part });
    else check(part, path, conversions);
    path.pop();
  }
}

function textOf(given: unknown, name: string, mark: string): string | undefined {
  const value = hasToJson(given) ? given.toJSON(name) : given;
  if (typeof value === 'bigint') return `${value}${mark}`;
  if (given instanceof Date && value === given.toISOString()) return `"${value}"${mark}`;
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (Array.isArray(value))
    return `[${Array.from(value, (item, i) => textOf(item, String(i), mark) ?? 'null').join()}]`;
  const members = Object.entries(value).flatMap(([key, part]) => {
    const text = textOf(part, key, mark);
    return text === undefined ? [] : `${JSON.stringify(key)}:${text}`;
  });
  return `{${members.join()}}`;
}

function hasToJson(value: unknown): value is { toJSON(name: string): unknown } {
  return typeof (value as { toJSON?: unknown } | null | undefined)?.toJSON === 'function';
}

function unwritable(path: Readonly<Path>, found: string, hint: string): TypeError {
  return new TypeError(`${placeOf(path)} is ${found}, which JSON cannot represent: ${hint}`);
}

/** Throws if a converted part of a value has not been restored in the value that was read back. */
export function checkRestored(conversions: readonly Conversion[], read: unknown): void {
  for (const { path, value } of conversions) {
    const restored = path.reduce<unknown>((part, step) => Object(part)[step], read);
    const [before, after] = [typeOf(value), typeOf(restored)];
    if (before === after) continue;
    const hint =
      typeof value === 'bigint'
        ? `convert it with Number(), or use serdes.json({ bigints: ['${path.findLast((step) => typeof step === 'string') ?? ''}'] })`
        : 'use a number or a string, or pass a schema that restores it';
    throw new TypeError(`${placeOf(path)} is ${before}, but it would be read back as ${after}: ${hint}`);
  }
}

function typeOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  return withArticle(typeof value === 'object' ? (value.constructor?.name ?? 'Object') : typeof value);
}

function withArticle(name: string): string {
  return `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`;
}

function placeOf(path: Readonly<Path>): string {
  return path.length === 0 ? 'the value' : `'${path.join('.')}'`;
}

/** Finds a number that may be too long or too large for a double. It may also match inside a string. */
const longNumber = /(?:^|[\s:,[])-?(?:\d{16}|[\d.]+[eE]\+?\d{3})/;

/**
 * Parses JSON. An integer becomes a `bigint` if a number would be written with other digits, or if it belongs to one of
 * the named properties.
 */
export function exactValue(text: string, bigints: readonly string[]): unknown {
  const value: unknown = JSON.parse(text);
  if (bigints.length === 0 && !longNumber.test(text) && !text.includes(jsonMark)) return value;
  return reviveNumbers(value, text, {
    number: (number, source, name) => numberOf(number, source, bigints.includes(name)),
    marked: (part, source) => (typeof part === 'string' ? new Date(part) : numberOf(part, source, true)),
  });
}

function numberOf(value: number, source: string, isBigint: boolean): number | bigint {
  if (/^-?\d+$/.test(source)) {
    const isExact = Number.isSafeInteger(value) || String(value) === source;
    return isBigint || !isExact ? BigInt(source) : value;
  }
  if (!Number.isFinite(value)) throw new RangeError(`the number ${source.slice(0, 40)} is too large for a double`);
  if (isBigint) throw new RangeError(`the number ${source.slice(0, 40)} is not an integer, but is listed in 'bigints'`);
  return value;
}
