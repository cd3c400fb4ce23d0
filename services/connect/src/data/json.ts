// JSON without schemas. Unlike `JSON.parse` and `JSON.stringify`, these functions keep all digits of long numbers.

import { reviveNumbers } from '@naru/config/exact-json';
import { decodeText } from '@naru/runtime/text';
import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import { dateMsMax, isSameNumber, pathOf } from './physical.ts';
import { bufferOf, checkDepth, depthMax, type Fields, int64, isFields, kindOf } from './values.ts';

/**
 * Returns the JSON text of any value. A bigint and a `Decimal` are numbers with all their digits, bytes are base64, a
 * `Date` is ISO 8601 text, and `NaN` and the infinities are strings. A `Map` is an object if all its keys are strings,
 * and an array of pairs otherwise. Throws a `DataError` for values outside Connect's data model, such as a `Set`.
 */
export function jsonText(value: unknown): string {
  return isPlain(value, 0) ? JSON.stringify(value) : textOf(value, 0);
}

/** Whether `JSON.stringify`, which is much faster than `textOf`, writes the value correctly. */
function isPlain(value: unknown, depth: number): boolean {
  if (typeof value !== 'object')
    return typeof value === 'string' || typeof value === 'boolean' || (Number.isFinite(value) && !Object.is(value, -0));
  if (value === null) return true;
  checkDepth(depth);
  if (Array.isArray(value)) {
    for (const item of value) if (!isPlain(item, depth + 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return false;
  for (const name in value) if (!isPlain((value as Fields)[name], depth + 1)) return false;
  return true;
}

function textOf(value: unknown, depth: number): string {
  if (value === null || value === undefined) return 'null';
  if (typeof value === 'string') return JSON.stringify(value);
  if (Object.is(value, -0)) return '-0.0';
  if (typeof value === 'number') return Number.isFinite(value) ? String(value) : `"${value}"`;
  if (typeof value === 'boolean' || typeof value === 'bigint' || value instanceof Decimal) return String(value);
  if (value instanceof Uint8Array) return `"${bufferOf(value).toString('base64')}"`;
  checkDepth(depth);
  if (Array.isArray(value)) return `[${Array.from(value, (item) => textOf(item, depth + 1)).join()}]`;
  if (value instanceof Map) {
    const hasNames = [...value.keys()].every((key) => typeof key === 'string');
    return textOf(hasNames ? Object.fromEntries(value) : [...value], depth);
  }
  if (value instanceof Date && Number.isNaN(value.getTime())) throw new DataError('the value has an invalid Date');
  if (value instanceof Date && Math.abs(+value) === dateMsMax) return +value > 0 ? '"infinity"' : '"-infinity"';
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON === 'function') return textOf(toJSON.call(value), depth + 1);
  if (!isFields(value)) throw new DataError(`${kindOf(value)} cannot be written as JSON`);
  let members = '';
  for (const name of Object.keys(value)) {
    if (value[name] === undefined) continue;
    members += `${members === '' ? '' : ','}${JSON.stringify(name)}:${textOf(value[name], depth + 1)}`;
  }
  return `{${members}}`;
}

/** Finds the numbers that a double may not hold. A match inside a string costs only time. */
const longTokens = /(^|[\s:,[])(-?\d(?:[\d.]{15}|[\d.]{0,14}[eE][+-]?\d{3})[\d.eE+-]*)/g;
/** A quick test for the same numbers. V8 matches the repeated class several times faster than one with a count. */
const mayBeLong = new RegExp(`${'[\\d.]'.repeat(16)}|\\d[eE][+-]?\\d\\d\\d`);
const numberLengthMax = 1_000;

/**
 * Parses JSON. An integer that is not safe becomes a bigint. Any other number becomes a `Decimal` if a double would
 * change it, and with `keepsDecimals` if it has more than 15 digits. Throws a `DataError`, whose message does not
 * quote the text.
 */
export function parseJson(text: string, keepsDecimals = false): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const [position = ''] = / at position \d+(?=$| \(line)/.exec((error as Error).message) ?? [];
    throw new DataError(`the text is not valid JSON${position}`);
  }
  if (text.length > 2 * depthMax) checkNesting(value, 0);
  if (!mayBeLong.test(text)) return value;
  longTokens.lastIndex = 0;
  for (let match = longTokens.exec(text); match !== null; match = longTokens.exec(text)) {
    const number = Number(match[2]);
    if (keepsDecimals || String(number) !== match[2] || Math.abs(number) > Number.MAX_SAFE_INTEGER)
      return reviveNumbers(value, text, {
        candidates: longTokens,
        number: (one, source) => exactNumber(one, source, keepsDecimals),
      });
  }
  return value;
}

/** Finds a number such as 20.00 or 2e1, and the name before it, if any. A match inside a string costs only time. */
const wholeDoubles = /(?:"((?:[^"\\]|\\.){0,300})"\s*:\s*)?(?<![\w.])-?\d+(?:\.0+(?!\d)|(?:\.\d+)?[eE]\+?\d)/g;
const mayHaveWholeDouble = /\d(?:\.0+|[eE]\+?\d+)\s*(?:[,\]}]|$)/;

/**
 * Returns those of the paths at which JSON has a number with a decimal point or an exponent. The parsed number does not
 * tell if it is whole. A path joins names with `.`, and has `[]` for the items of an array.
 */
export function pathsOfWholeDoubles(bytes: Buffer, paths: readonly string[]): string[] {
  if (!mayHaveWholeDouble.test(bytes.toString('latin1'))) return [];
  // The id of a schema may precede the JSON.
  const text = decodeText(bytes.subarray(bytes[0] === 0 ? 5 : 0), { encoding: 'UTF-8', isLossy: true });
  const mayMatter = ([, name]: RegExpMatchArray): boolean =>
    paths.some((path) => (name === undefined ? /^$|\[\]$/.test(path) : path.endsWith(name) || name.includes('\\')));
  if (![...text.matchAll(wholeDoubles)].some(mayMatter)) return [];
  const found = new Set<string>();
  const visit = (part: unknown, path: string): void => {
    if (part === Number.NEGATIVE_INFINITY) found.add(path);
    else if (Array.isArray(part)) for (const item of part) visit(item, `${path}[]`);
    else if (isFields(part)) for (const name of Object.keys(part)) visit(part[name], pathOf(path, name));
  };
  try {
    const number = (_: number, source: string): number => (/[.eE]/.test(source) ? Number.NEGATIVE_INFINITY : 0);
    const root = reviveNumbers(JSON.parse(text), text, { number });
    visit(isFields(root) && root.schema === null && Object.keys(root).length === 2 ? (root.payload ?? root) : root, '');
  } catch {
    // The converter has another format.
  }
  return paths.filter((path) => found.has(path));
}

function checkNesting(value: unknown, depth: number): void {
  if (typeof value !== 'object' || value === null) return;
  checkDepth(depth);
  if (Array.isArray(value)) for (const item of value) checkNesting(item, depth + 1);
  else for (const name in value) checkNesting((value as Fields)[name], depth + 1);
}

function exactNumber(value: number, source: string, keepsDecimals: boolean): number | bigint | Decimal {
  if (source.length <= 15 && !/e/i.test(source)) return value;
  const digits = source.length + Math.abs(Number(source.split(/e/i)[1] ?? 0));
  if (digits > numberLengthMax) throw new DataError(`a number has more than ${numberLengthMax} digits`);
  if (/^-?\d+$/.test(source)) return int64(BigInt(source));
  const decimal = Decimal.parse(source);
  const isExact = Number.isFinite(value) && isSameNumber(Decimal.parse(String(value)), decimal);
  return isExact && !(keepsDecimals && source.length > 15) ? value : decimal;
}
