import type { ConnectRecord, Header } from '../api/record.ts';

export const noHeaders: readonly Header[] = Object.freeze([]);
/** Only values that are nested this deeply pay for the detection of cycles. */
const plainDepth = 4;

/** Copies the parts of a record that can be changed in place. Schemas are shared, because caches use their identity. */
export function copyOfRecord<T extends ConnectRecord>(record: T): T {
  const copy: { -readonly [Key in keyof ConnectRecord]: ConnectRecord[Key] } = { ...record };
  copy.key = copyOf(record.key);
  copy.value = copyOf(record.value);
  if (record.headers && record.headers !== noHeaders)
    copy.headers = record.headers.map((header) => ({ ...header, value: copyOf(header.value) }));
  return copy as T;
}

/** Copies plain objects, arrays, maps, dates and bytes. Instances of other classes are shared. */
export function copyOf(value: unknown, depth = 0, seen?: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth === plainDepth) seen = new Map();
  if (seen?.has(value)) return seen.get(value);
  const type = value.constructor;
  if (type === Array) {
    const copy = (value as unknown[]).slice();
    seen?.set(value, copy);
    for (let i = 0; i < copy.length; i++) if (typeof copy[i] === 'object') copy[i] = copyOf(copy[i], depth + 1, seen);
    return copy;
  }
  // An object may have no prototype, or a field with the name `constructor`.
  if (type === Object || typeof type !== 'function') {
    const copy = type === Object ? { ...value } : Object.setPrototypeOf({ ...value }, Object.getPrototypeOf(value));
    seen?.set(value, copy);
    for (const key in value) {
      const part = value[key as keyof object];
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
