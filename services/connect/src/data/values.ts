import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import type { Schema } from './schema.ts';

/** The value of a struct, or of a map with string keys. */
export type Fields = Record<string, unknown>;

/** The deepest nesting of values and schemas, which keeps recursion within the stack. */
export const depthMax = 500;

/** Whether the value is an object with named fields, and not an array, bytes, a `Map` or a logical value. */
export function isFields(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  if (Object.getPrototypeOf(value) === Object.prototype) return true;
  return Object.prototype.toString.call(value) === '[object Object]' && !(value instanceof Decimal);
}

/** Returns a field, or null if it is missing. Inherited properties such as `constructor` are not fields. */
export function getField(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? (fields[name] ?? null) : null;
}

/** Returns a field, or undefined if it is missing. */
export function ownField(fields: Fields, name: string): unknown {
  return Object.hasOwn(fields, name) ? fields[name] : undefined;
}

/** Returns a field, or the default of its schema if it is missing. Null has that default only with `usesDefault`. */
export function fieldOrDefault(
  fields: Fields,
  name: string,
  schema: Schema | undefined,
  usesDefault: boolean,
): unknown {
  const value = ownField(fields, name);
  return value === undefined || (value === null && usesDefault) ? (schema?.default ?? null) : value;
}

/** Sets a field. A plain assignment to the name `__proto__` would replace the prototype instead. */
export function setField(fields: Fields, name: string, value: unknown): void {
  if (name !== '__proto__') fields[name] = value;
  else Object.defineProperty(fields, name, { value, enumerable: true, writable: true, configurable: true });
}

/** Returns the entries of a map in either of its representations, or undefined for other values. */
export function entriesOf(value: unknown): [unknown, unknown][] | undefined {
  if (value instanceof Map) return [...value];
  return isFields(value) ? Object.entries(value) : undefined;
}

/** Returns the representation of an `int64`: a number if that is exact, and a bigint otherwise. */
export function int64(value: bigint): number | bigint {
  const number = Number(value);
  return Number.isSafeInteger(number) ? number : value;
}

/** Returns a `Buffer` over the same memory. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Names the type of a value for an error message. The value itself is left out, because it may be confidential. */
export function kindOf(value: unknown): string {
  if (value === null || value === undefined) return 'null';
  if (value instanceof Uint8Array) return 'bytes';
  if (Array.isArray(value)) return 'an array';
  if (isFields(value)) return 'an object';
  return `a ${typeof value === 'object' ? value.constructor.name : typeof value}`;
}

/** Names a field by its path. The empty path is the whole key or value. */
export function placeOf(path: string): string {
  return path === '' ? 'the value' : `the field '${path}'`;
}

/** Returns the error for a value that does not match its schema. */
export function mismatch(path: string, expected: string, value: unknown): DataError {
  return new DataError(`${placeOf(path)} must be ${expected}, but it is ${kindOf(value)}`);
}

/** Throws if a value or a schema is nested too deeply. */
export function checkDepth(depth: number): void {
  if (depth > depthMax) throw new DataError(`the data is circular or nested more than ${depthMax} levels deep`);
}

/** Returns the value of the struct at `path`, or throws if it is not an object. */
export function fieldsAt(path: string, value: unknown): Fields {
  if (isFields(value)) return value;
  throw mismatch(path, 'an object', value);
}

/** Returns the array at `path`, or throws if the value is not an array. */
export function arrayAt(path: string, value: unknown): unknown[] {
  if (Array.isArray(value)) return value;
  throw mismatch(path, 'an array', value);
}

/** Returns the entries of the map at `path`, or throws if the value is not a map. */
export function entriesAt(path: string, value: unknown): [unknown, unknown][] {
  const entries = entriesOf(value);
  if (entries !== undefined) return entries;
  throw mismatch(path, 'an object or a Map', value);
}

/** Returns a function that calls `compute` once for each object. */
export function byIdentity<Key extends object, T>(compute: (key: Key) => T): (key: Key) => T {
  const results = new WeakMap<Key, T>();
  return (key) => {
    let result = results.get(key);
    if (result === undefined) {
      result = compute(key);
      results.set(key, result);
    }
    return result;
  };
}

/** Returns a function that calls `compute` once for each schema object. */
export const bySchema: <T>(compute: (schema: Schema) => T) => (schema: Schema) => T = byIdentity;

/** Returns the message of the error that `parse` throws, if any. It suits the `refuse` of a setting. */
export function problemOf(parse: () => unknown): string | undefined {
  try {
    parse();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}
