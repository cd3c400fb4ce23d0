// biome-ignore-all lint/suspicious/noTemplateCurlyInString: table formats have such placeholders.
import { ConnectError } from '../../../api/errors.ts';
import type { PluginConfig, PluginSettings, Properties } from '../../../api/plugin.ts';
import type { Repair } from '../../../api/repairs.ts';
import { lossSetting } from '../../../data/loss.ts';
import { defaultPlaceholder } from '../../postgres/settings.ts';
import { connectionSettings, zoneSetting } from '../connection.ts';

export const namePlaceholder: RegExp = /\$\{(?:topic|source\.(db|schema|table))\}/g;

const tableFormat = {
  type: 'string' as const,
  refuse: (format: string): string | undefined =>
    /^(?!.*\$\{)[^.]+(?:\.[^.]+)?$/.test(format.replace(namePlaceholder, '_'))
      ? undefined
      : 'use TABLE or SCHEMA.TABLE, with the placeholders ${topic}, ${source.db}, ${source.schema} and ${source.table}',
};
const keyMode = { type: 'string', oneOf: ['none', 'kafka', 'record_key', 'record_value'], anyCase: true } as const;

export const settings = {
  ...connectionSettings,
  'insert.mode': {
    type: 'string',
    default: 'insert',
    oneOf: ['insert', 'upsert', 'update'],
    anyCase: true,
    doc: 'The statement that writes a record. `upsert` and `update` need a key.',
  },
  'table.name.format': {
    ...tableFormat,
    default: '${topic}',
    doc: '`TABLE` or `SCHEMA.TABLE`. In `${topic}`, dots become underscores. Change events also have `${source.table}`.',
  },
  'pk.mode': { ...keyMode, default: 'none', doc: 'Where the key of a row comes from.' },
  'pk.fields': {
    type: 'list',
    default: [],
    doc: 'The key fields, by default all. For a key without fields, and for `kafka`, the names of the columns.',
  },
  'fields.whitelist': { type: 'list', default: [], doc: 'The fields of the value that are written, by default all.' },
  'field.exclude.list': { type: 'list', default: [], doc: 'Fields that are not written, as `FIELD` or `TOPIC:FIELD`.' },
  'delete.enabled': {
    type: 'boolean',
    doc: 'Whether a tombstone or a delete event deletes its row or is skipped. If this is not set, it is an error.',
  },
  'truncate.enabled': {
    type: 'boolean',
    doc: 'Whether a truncate event deletes all rows or is skipped. If this is not set, it is an error unless `delete.enabled` is false.',
  },
  'auto.create': { type: 'boolean', default: false, doc: 'Whether missing tables are created.' },
  'auto.evolve': {
    type: 'boolean',
    default: false,
    doc: 'Whether columns are added and widened, and a repair changes types and keys.',
  },
  'auto.evolve.time.zone': {
    type: 'boolean',
    default: false,
    doc: 'Whether `auto.evolve` turns `timestamp` into `timestamptz` even if the task has not seen the source gain a zone.',
  },
  ...lossSetting,
  'column.format': {
    type: 'string',
    oneOf: ['0.3.0', '0.4.0'],
    doc: "`0.3.0` writes that release's format to a column whose values show neither format or both. `0.4.0` never writes it.",
  },
  'foreign.key.checks': {
    type: 'boolean',
    default: true,
    doc: 'Whether the database checks foreign keys. In PostgreSQL, false also turns off the ordinary triggers.',
  },
  'quote.sql.identifiers': {
    type: 'string',
    default: 'always',
    oneOf: ['always', 'never'],
    anyCase: true,
    doc: 'With `never`, names are in lower case in PostgreSQL. They are still quoted.',
  },
  'batch.size': { type: 'int', default: 3_000, min: 0, doc: 'The maximum number of rows in one statement.' },
  'fencing.enabled': {
    type: 'boolean',
    doc: 'Late writes are rejected unless this is false. True lets the sink create its own tables even without `auto.create`, or in a publication.',
  },
  'transaction.idle.timeout.ms': {
    type: 'int',
    default: 15_000,
    min: 0,
    doc: 'The time after which the server ends the transaction of a suspended task, and frees its locks. 0 sets no limit.',
  },
  'exactly.once': {
    type: 'boolean',
    default: false,
    doc: "Whether the offsets in `offsets.table` are required, and override any change of the group's offsets.",
  },
  'offsets.table': { type: 'string', default: 'naru_connect_offsets', doc: 'The table for these offsets.' },
  'unavailable.value.placeholder': {
    type: 'string',
    default: defaultPlaceholder,
    doc: 'A field with this value does not change its column in an existing row.',
  },
  'collection.name.format': { ...tableFormat, doc: "Debezium's name for `table.name.format`." },
  'primary.key.mode': { ...keyMode, doc: "Debezium's name for `pk.mode`." },
  'primary.key.fields': { type: 'list', doc: "Debezium's name for `pk.fields`." },
  'field.include.list': { type: 'list', doc: "Debezium's name for `fields.whitelist`." },
  'schema.evolution': {
    type: 'string',
    oneOf: ['none', 'basic'],
    doc: '`basic` enables `auto.create` and `auto.evolve`.',
  },
  'quote.identifiers': { type: 'boolean', doc: "Debezium's form of `quote.sql.identifiers`." },
  'use.time.zone': { ...zoneSetting, doc: "Debezium's name for `db.timezone`." },
  'database.time_zone': { ...zoneSetting, doc: "Debezium's name for `db.timezone`." },
} as const satisfies PluginSettings;

export type Config = PluginConfig<typeof settings>;

/** Whether the tables follow their topics in all respects, so that a repair may delete rows. */
export function keepsCopies(config: Config): boolean {
  return config['delete.enabled'] === true && config['insert.mode'] === 'upsert';
}

/** Moves Debezium's settings to Confluent's names. Debezium's class name also folds names by default. */
export function unified(config: Config, properties: Properties): Config {
  const offForDebezium = properties['connector.class']?.startsWith('io.debezium.') ? false : undefined;
  const evolves = config['schema.evolution'] === 'basic';
  const folds = (config['quote.identifiers'] ?? offForDebezium) === false;
  return {
    ...config,
    'table.name.format': config['collection.name.format'] ?? config['table.name.format'],
    'db.timezone': config['use.time.zone'] ?? config['database.time_zone'] ?? config['db.timezone'],
    'pk.mode': config['primary.key.mode'] ?? config['pk.mode'],
    'pk.fields': config['primary.key.fields'] ?? config['pk.fields'],
    'fields.whitelist': config['field.include.list'] ?? config['fields.whitelist'],
    'auto.create': config['auto.create'] || evolves,
    'auto.evolve': config['auto.evolve'] || evolves,
    'quote.sql.identifiers': folds ? 'never' : config['quote.sql.identifiers'],
  };
}

/** Without a copy, the sink can neither remove the rows that have vanished nor, if it inserts, replace the others. */
export function checkRepair(config: Config, { topic, id, removalId = id, isAutomatic, start }: Repair): void {
  if (!isAutomatic || start.every((offset) => offset === 0)) return;
  if (removalId === 0 && config['insert.mode'] !== 'insert') return;
  const cause = removalId === 0 ? 'writes all rows again' : 'may have lost rows without events, as in TRUNCATE';
  throw new ConnectError(
    `the source of ${topic} ${cause}: set delete.enabled=true, insert.mode=upsert and pk.mode=record_key to keep ` +
      'a copy, or delete.enabled=false to keep every row that is written',
  );
}

export function validate(given: Config, properties: Properties): Record<string, string> {
  const config = unified(given, properties);
  const { 'pk.mode': mode, 'pk.fields': fields, 'insert.mode': statement } = config;
  const errors: Record<string, string> = {};
  if (mode === 'none' && statement !== 'insert') errors['insert.mode'] = `${statement} needs a key: set pk.mode`;
  if (mode !== 'record_key' && config['delete.enabled']) errors['delete.enabled'] = 'deletes need pk.mode=record_key';
  if (mode === 'kafka' && fields.length !== 0 && fields.length !== 3)
    errors['pk.fields'] = 'pk.mode=kafka needs three columns, for the topic, the partition and the offset';
  return errors;
}
