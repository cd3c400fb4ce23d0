import { ConnectorSecrets, mayBeSecret } from '@naru/http';
import type { LogRecord } from './message.ts';

/** Spares a search the decoding of most keys. */
const firstBytes = new Set(Buffer.from('cts'));

/**
 * Hides the secrets in a record of Connect's config topic, before it is searched or shown in any format. The record is
 * recognized by its form, because the topic and its copies can have any name. The plugin of an old record may be gone,
 * so only the basic settings remain.
 */
export function withoutSecrets<Record extends Pick<LogRecord, 'key' | 'value'>>(record: Record): Record {
  const { key, value } = record;
  if (key === null || value === null || !firstBytes.has(key[0] as number)) return record;
  if (!/^(?:connector-|task-|session-key$)/.test(key.toString('latin1', 0, 12))) return record;
  if (!value.includes('.class"') && !value.includes('"creation-timestamp"')) return record;
  const hide = (settings: object): object => new ConnectorSecrets({ ...settings }, mayBeSecret).shown;
  const replaced = (entry: object): Record => ({ ...record, value: Buffer.from(JSON.stringify(entry)) });
  try {
    const entry = JSON.parse(value.toString());
    // Java's workers sign their requests with this key.
    if (String(key) === 'session-key') return replaced(hide(entry));
    const { properties } = entry.payload ?? entry;
    return properties?.['connector.class'] || properties?.['task.class']
      ? replaced({ properties: hide(properties) })
      : record;
  } catch {
    return record;
  }
}
