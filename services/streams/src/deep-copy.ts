import { types } from 'node:util';

type Fields = Record<PropertyKey, unknown>;

/** The instances of a subclass are never copied. */
export class Shared {}

/** Finds built-in classes, and the use of private fields as it is written or as compilers translate it. */
const hiddenState =
  /\{\s*\[native code\]\s*\}$|\.#[\p{ID_Start}$_]|PrivateField|private_field|__private|\w\.set\(this,/u;
const copyable = new WeakMap<object, boolean>([[Shared.prototype, false]]);

/**
 * Returns a value that can be changed at any depth without an effect on the given one. Prototypes and cycles are kept.
 * Functions, constants that are frozen throughout, and objects whose state cannot be read stay shared.
 */
export function deepCopy<T>(value: T): T {
  return typeof value === 'object' && value !== null ? (copyOf(value, new Map()) as T) : value;
}

function copyOf(value: unknown, copies: Map<object, object>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const prototype = Object.getPrototypeOf(value);
  const isPlain = prototype === Object.prototype || prototype === Array.prototype;
  if (!isPlain || !Object.isExtensible(value)) return copyOfInstance(value, prototype, copies);
  const copy = (Array.isArray(value) ? value.slice() : { ...value }) as Fields;
  copies.set(value, copy);
  if (Array.isArray(copy)) for (let index = 0; index < copy.length; index++) copyField(copy, index, copies);
  else for (const name in copy) copyField(copy, name, copies);
  return copy;
}

function copyField(copy: Fields, name: string | number, copies: Map<object, object>): void {
  const field = copy[name];
  if (typeof field === 'object' && field !== null) copy[name] = copyOf(field, copies);
}

function copyOfInstance(value: object, prototype: object | null, copies: Map<object, object>): object {
  const whole = copyOfBuiltIn(value);
  const copy = whole ?? emptyLike(value);
  if (whole === undefined && !isCopyable(prototype)) return value;
  if (Object.getPrototypeOf(copy) !== prototype) Object.setPrototypeOf(copy, prototype);
  copies.set(value, copy);
  if (ArrayBuffer.isView(value) || value instanceof URL || value instanceof URLSearchParams) return copy;
  if (types.isMap(value))
    for (const [key, one] of value) Map.prototype.set.call(copy, copyOf(key, copies), copyOf(one, copies));
  if (types.isSet(value)) for (const one of value) Set.prototype.add.call(copy, copyOf(one, copies));
  let isConstant = whole === undefined && !types.isMap(value) && !types.isSet(value) && Object.isFrozen(value);
  for (const name of Reflect.ownKeys(value)) {
    const property = Object.getOwnPropertyDescriptor(value, name) as PropertyDescriptor;
    const original = property.value;
    if ('value' in property) property.value = copyOf(original, copies);
    isConstant &&= Object.is(property.value, original);
    Object.defineProperty(copy, name, property);
  }
  if (isConstant) copies.set(value, value);
  return isConstant ? value : copy;
}

/** Copies the built-in objects that contain no other objects. */
function copyOfBuiltIn(value: object): object | undefined {
  if (Buffer.isBuffer(value)) return Buffer.from(value);
  if (types.isDate(value)) return new Date(value.getTime());
  if (types.isTypedArray(value)) return value.slice();
  if (types.isArrayBuffer(value) || types.isDataView(value)) return structuredClone(value);
  if (value instanceof URL) return new URL(value.href);
  return value instanceof URLSearchParams ? new URLSearchParams(value) : undefined;
}

function emptyLike(value: object): object {
  if (Array.isArray(value)) return [];
  return types.isMap(value) ? new Map() : types.isSet(value) ? new Set() : {};
}

function isCopyable(prototype: object | null): boolean {
  if (prototype === null) return true;
  let result = copyable.get(prototype);
  if (result !== undefined) return result;
  const own = Object.getOwnPropertyDescriptor(prototype, 'constructor')?.value;
  const source = typeof own === 'function' ? Function.prototype.toString.call(own) : '';
  // These are compared by their text, because a test framework may load the application in another realm.
  const isContainer = /^function (Object|Array|Map|Set)\(\) \{ \[native code\] \}$/.test(source);
  result = isContainer || (!hiddenState.test(source) && isCopyable(Object.getPrototypeOf(prototype)));
  copyable.set(prototype, result);
  return result;
}
