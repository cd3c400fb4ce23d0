import type { ConsumerRecord } from '@naru/client';
import type { Query } from '../query.ts';

export type RecordFilter = (record: ConsumerRecord) => boolean;

/** `key` matches a prefix of the key. `text` matches anywhere in the key, value or headers, ignoring ASCII case. */
export function filterOf(query: Query): RecordFilter | undefined {
  const key = query.text('key');
  const text = query.text('text');
  if (key === '' && text === '') return undefined;
  const start = Buffer.from(key);
  const wanted = text.toLowerCase();
  const contains = (bytes: Buffer | null): boolean =>
    bytes !== null && bytes.length >= wanted.length && bytes.toString('utf8').toLowerCase().includes(wanted);
  return (record) => {
    if (key !== '' && !record.key?.subarray(0, start.length).equals(start)) return false;
    if (text === '') return true;
    return (
      contains(record.value) ||
      contains(record.key) ||
      record.headers.some(([name, value]) => name.toLowerCase().includes(wanted) || contains(value))
    );
  };
}
