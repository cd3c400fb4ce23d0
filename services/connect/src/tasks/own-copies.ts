import type { ConnectRecord, Header } from '../api/record.ts';

export const noHeaders: readonly Header[] = Object.freeze([]);
/** Only values that are nested this deeply pay for the detection of cycles. */
const plainDepth = 4;

/** Copies the parts of a record that can be changed in place. Schemas are shared, because caches use their identity. */
export function copyOfRecord<T extends ConnectRecord>(record: T): T {
  const { key, value, headers } = record;
  const copy: { -readonly [Key in keyof ConnectRecord]: ConnectRecord[Key] } = { ...record };
  if (typeof key === 'object' && key !== null) copy.key = copyOf(key);
  if (typeof value === 'object') copy.value = copyOf(value);
  if (headers && headers !== noHeaders) copy.headers = headers.map(copyOfHeader);
  return copy as T;
}

function copyOfHeader(header: Header): Header {
  return { ...header, value: copyOf(header.value) };
}

/** Copies plain objects, arrays, maps, dates and bytes. Instances of other classes are shared. */
export function copyOf(value: unknown, depth = 0, seen?: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === plainDepth) seen = new Map();
  if (seen?.has(value)) return seen.get(value);
  const type = value.constructor;
  if (type === Array) {
    const copy = new Array<unknown>((value as unknown[]).length);
    seen?.set(value, copy);
    for (let i = 0; i < copy.length; i++) {
      const part = (value as unknown[])[i];
      copy[i] = typeof part === 'object' ? copyOf(part, depth + 1, seen) : part;
    }
    return copy;
  }
  // An object may have no prototype, or a field with the name `constructor`.
  if (type === Object || typeof type !== 'function') {
    const copy = type === Object ? { ...value } : Object.setPrototypeOf({ ...value }, Object.getPrototypeOf(value));
    seen?.set(value, copy);
    for (const key in copy) {
      const part = copy[key];
      if (typeof part === 'object' && part !== null) copy[key] = copyOf(part, depth + 1, seen);
    }
    return copy;
  }
  if (type === Buffer) return Buffer.from(value as Buffer);
  if (type === Uint8Array || type === Date) return Reflect.construct(type, [value]);
  if (type !== Map) return value;
  const copy = new Map();
  seen?.set(value, copy);
  for (const [key, part] of value as typeof copy) copy.set(key, copyOf(part, depth + 1, seen));
  return copy;
}
