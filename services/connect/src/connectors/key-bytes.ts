import { DataError } from '../api/errors.ts';
import { jsonText } from '../data/json.ts';
import { bufferOf, isFields } from '../data/values.ts';

/** Returns a text that UTF-8 can hold. Encoding any other would replace characters, and could merge keys. */
export function wellFormed(text: string): string {
  if (!/\p{Surrogate}/u.test(text)) return text;
  throw new DataError('a text has half of a surrogate pair, which UTF-8 cannot hold: correct its producer');
}

/** Returns bytes and text unchanged, a `Date` as ISO 8601 text, and any other value as JSON. */
export function valueBytes(value: unknown): Buffer {
  if (value instanceof Uint8Array) return bufferOf(value);
  if (typeof value === 'string') return Buffer.from(wellFormed(value));
  return Buffer.from(value instanceof Date ? jsonText(value).slice(1, -1) : jsonText(value));
}

/** Returns the identifier for a key, if any. A key with one field, such as a primary key, stands for its value. */
export function keyBytes(key: unknown): Buffer | undefined {
  const fields = isFields(key) ? Object.values(key) : [];
  const id = fields.length === 1 ? fields[0] : key;
  return id === null || id === undefined ? undefined : valueBytes(id);
}
