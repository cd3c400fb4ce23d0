// Decides which JavaScript values the binary formats can write without changing them.
import type { JsonObject } from '../formats/json-text.ts';
import type { FormatOptions } from './format.ts';

/** Returns a 64-bit integer in the representation that the option `longs` selects. */
export function longOf(value: bigint, { longs }: FormatOptions): bigint | number {
  const number = Number(value);
  return longs !== 'bigint' && Number.isSafeInteger(number) ? number : value;
}

/** Whether the value is an exact integer that fits into this number of bits. */
export function isInteger(value: unknown, bits: 32 | 64, isSigned: boolean): boolean {
  if (!Number.isSafeInteger(value) && (typeof value !== 'bigint' || bits === 32)) return false;
  const limit = (bits === 32 ? 2 ** 31 : 2 ** 63) * (isSigned ? 1 : 2);
  return (value as number) < limit && (value as number) >= (isSigned ? -limit : 0);
}

/** A float rounds a number, but a finite number must not become infinite. */
export function isFloat(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(Math.fround(value)) === Number.isFinite(value);
}

/** UTF-8 cannot encode half of a surrogate pair. */
export function isText(value: unknown): value is string {
  return typeof value === 'string' && value.isWellFormed();
}

/**
 * Whether the contents of a value are its properties. A `Date`, a `Map` or a promise keeps them elsewhere, and would be
 * written as if it were empty. An instance of a class may provide `fields` through getters.
 */
export function isRecord(value: unknown, fields: readonly { readonly name: string }[] = []): value is JsonObject {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return true;
  const isOrdinary = Object.prototype.toString.call(value) === '[object Object]';
  if (!isOrdinary && Symbol.iterator in value) return false;
  if (Object.keys(value).length > 0 || fields.some(({ name }) => fieldOf(value, name) !== undefined)) return true;
  if (!isOrdinary) return false;
  if (fields.some(({ name }) => name in value && !(name in Object.prototype))) return true;
  // Getters, iterators and toJSON reveal that an instance without properties has private contents.
  const members = Object.entries(Object.getOwnPropertyDescriptors(prototype));
  const hasGetters = members.some(([name, { get }]) => get && name !== '__proto__');
  return !hasGetters && !(Symbol.iterator in value) && !(fields.length > 0 && 'toJSON' in value);
}

/** Returns a property, unless it is a method or constant of the value's class, such as `constructor`. */
export function fieldOf(value: object, name: string): unknown {
  const part = (value as JsonObject)[name];
  if (part === undefined || Object.hasOwn(value, name)) return part;
  for (let holder = Object.getPrototypeOf(value); holder !== null; holder = Object.getPrototypeOf(holder)) {
    const member = Object.getOwnPropertyDescriptor(holder, name);
    if (member !== undefined) return member.get || !Object.hasOwn(holder, 'constructor') ? part : undefined;
  }
  return part;
}

/** Describes the type of a value for an error message. The value itself may be confidential. */
export function kindOf(value: unknown): string {
  if (value === undefined) return 'missing';
  if (value === null) return 'null';
  if (typeof value === 'string' && !value.isWellFormed()) return 'a string with half of a surrogate pair';
  if (typeof value !== 'object') return `a ${typeof value}`;
  const name: string = Object.getPrototypeOf(value)?.constructor?.name || 'Object';
  return Array.isArray(value) ? 'an array' : name === 'Object' ? 'an object' : `an instance of ${name}`;
}
