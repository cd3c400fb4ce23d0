import { type Decoded, decode, decodedBytesMax, structureOf, tooLarge } from '../formats/decode.ts';
import { printJson } from '../formats/json.ts';
import type { Query } from '../query.ts';
import { parseFieldFilter, type Root } from './field-filter.ts';
import type { Message } from './message.ts';

export type RecordFilter = (message: Message) => boolean;

/**
 * `key` matches a prefix of the key. `text` matches anywhere in the key, value or headers, ignoring case. `where`
 * compares fields.
 */
export function filterOf(query: Query): RecordFilter | undefined {
  const [key, text, where] = [query.text('key'), query.text('text'), query.text('where').trim()];
  const all = [key && byKey(key), text && byText(text), where && byFields(where)].filter((one) => one !== '');
  return all.length === 0 ? undefined : (message) => all.every((matches) => matches(message));
}

/** Returns why a filter may have overlooked the message. */
export function whyUndecoded({ key, value }: Message, hasFields: boolean): string | undefined {
  if (hasFields && value?.kind === 'text' && value.text.length > decodedBytesMax) return tooLarge;
  return (value?.kind === 'binary' ? value.problem : undefined) ?? (key?.kind === 'binary' ? key.problem : undefined);
}

function shownText(value: unknown): string {
  return typeof value === 'string' ? value : printJson(value, 2 * decodedBytesMax).json;
}

function byKey(prefix: string): RecordFilter {
  const start = Buffer.from(prefix);
  return ({ record, key }) =>
    record.key?.subarray(0, start.length).equals(start) ||
    (key?.kind === 'value' && shownText(key.value).startsWith(prefix));
}

function byText(text: string): RecordFilter {
  const wanted = text.toLowerCase();
  const has = (found: string): boolean => found.toLowerCase().includes(wanted);
  const contains = (bytes: Buffer | null, decoded: Decoded | null): boolean => {
    if (decoded?.kind === 'text') return has(decoded.text);
    return bytes !== null && (has(bytes.toString()) || (decoded?.kind === 'value' && has(shownText(decoded.value))));
  };
  return ({ record, key, value }) =>
    contains(record.value, value) ||
    contains(record.key, key) ||
    record.headers.some(([name, bytes]) => has(name) || contains(bytes, null));
}

function byFields(where: string): RecordFilter {
  const matches = parseFieldFilter(where);
  return (message) => {
    const parts: Partial<Record<Root, unknown>> = {};
    return matches((root) => (parts[root] ??= partOf(message, root)));
  };
}

function partOf(message: Message, root: Root): unknown {
  const { record } = message;
  if (root === 'key' || root === 'value') return message[root] && (structureOf(message[root]) ?? {});
  if (root !== 'headers') return record[root === 'timestamp' ? 'timestampMs' : root];
  // Names may repeat, and an array matches if one of its items does.
  return record.headers.map(([name, bytes]) => ({
    [name]: bytes && (structureOf(decode(bytes, 'auto', false)) ?? {}),
  }));
}
