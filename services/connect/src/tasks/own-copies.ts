import type { ConnectRecord, SourceRecord } from '../api/record.ts';

/** Only values that are nested this deeply pay for the detection of cycles. */
const plainDepth = 4;

/** Copies the parts of a record that can be changed in place. Schemas are shared, because caches use their identity. */
export function copyOfRecord<T extends ConnectRecord | SourceRecord>(record: T): T {
  const copy: Partial<Record<keyof ConnectRecord, unknown>> = { ...record };
  if (typeof record.key === 'object') copy.key = copyOf(record.key);
  if (typeof record.value === 'object') copy.value = copyOf(record.value);
  if (record.headers && !Object.isFrozen(record.headers))
    copy.headers = record.headers.map((header) => ({ ...header, value: copyOf(header.value) }));
  return copy as T;
}

/** Copies plain objects, arrays, maps, dates and bytes. Instances of other classes are shared. */
export function copyOf(value: unknown, depth = 0, seen?: Map<object, unknown>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const { constructor: type } = Object.getPrototypeOf(value) ?? {};
  if (type === Buffer) return Buffer.from(value as Buffer);
  if (type === Uint8Array || type === Date) return new type(value);
  if (type !== Object && type !== Array && type !== Map) return value;
  if (depth === plainDepth) seen = new Map();
  if (seen?.has(value)) return seen.get(value);
  const copy = type === Object ? { ...value } : type === Array ? (value as unknown[]).slice() : new Map();
  seen?.set(value, copy);
  if (copy instanceof Map) for (const [key, part] of value as typeof copy) copy.set(key, copyOf(part, depth + 1, seen));
  else if (Array.isArray(copy)) for (let i = 0; i < copy.length; i++) copy[i] = copyOf(copy[i], depth + 1, seen);
  else {
    const fields = copy as Record<string, unknown>;
    for (const key in fields) if (typeof fields[key] === 'object') fields[key] = copyOf(fields[key], depth + 1, seen);
  }
  return copy;
}
