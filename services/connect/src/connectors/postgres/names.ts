import type { Config } from './settings.ts';

/** The form of Debezium's `avro_unicode`. */
const escaped = (unit: string): string => `_u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Debezium's name of a topic, which several tables can share. */
export const plainTopic = (config: Config, table: string): string =>
  `${config['topic.prefix']}.${table}`.replace(/[^\w.-]/g, '_');

/** A name that keeps the characters apart which a topic cannot contain. */
export const escapedTopic = (config: Config, table: string): string =>
  `${config['topic.prefix']}.${table}`.replace(/[^\w.-]/g, escaped);

/** Adjusts the name of a field, or one part of the name of a schema, to Avro's rules. */
export function adjusted(name: string, mode: Config['schema.name.adjustment.mode']): string {
  if (mode === 'avro_unicode') return name.replace(/^\d|[^A-Za-z\d]/g, escaped);
  return mode === 'avro' ? name.replace(/^(?=\d)/, '_').replace(/\W/g, '_') : name;
}
