import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import { javaPattern } from '../../data/java-regex.ts';
import { adjustmentSetting } from '../../data/name-adjustment.ts';
import { problemOf } from '../../data/values.ts';
import { type Login, sslModes } from './client.ts';
import { typeSettings } from './type-settings.ts';

/** Debezium matches the whole name and ignores case. */
function matcher(patterns: readonly string[]): (name: string) => boolean {
  const compiled = patterns.map((pattern) => javaPattern(pattern.replace(/^(?:\(\?i\))?/, '(?i)')).whole);
  return (name) => compiled.some((pattern) => pattern.test(name));
}

/** Returns the filter of an include list and an exclude list. An empty include list includes everything. */
export function nameFilter(included: readonly string[], excluded: readonly string[]): (name: string) => boolean {
  const [includes, excludes] = [matcher(included), matcher(excluded)];
  return (name) => (included.length === 0 || includes(name)) && !excludes(name);
}

/** Parses `message.key.columns`, and returns the lookup of a table's key columns. */
export function customKeys(text: string): (table: string) => string[] | undefined {
  const entries = (text.match(/[^;\s][^;]*/g) ?? []).map((entry) => {
    const [, table, columns] = /^(.+):(.+)$/.exec(entry) ?? [];
    if (!table || !columns) throw new Error('each entry must have the form SCHEMA.TABLE:COLUMN,COLUMN');
    return { matches: matcher([table.trim()]), columns: columns.split(',').map((name) => name.trim()) };
  });
  return (table) => entries.find(({ matches }) => matches(table))?.columns;
}

/** A setting with a list of regular expressions. */
export const patterns = {
  type: 'list' as const,
  default: [] as readonly string[],
  refuse: (list: readonly string[]): string | undefined => problemOf(() => matcher(list)),
};

export const defaultPlaceholder = '__debezium_unavailable_value';

export const settings = {
  'database.hostname': { type: 'string', required: true, doc: 'The host of the primary server.' },
  'database.port': { type: 'int', default: 5432, min: 1, max: 65_535, doc: 'The port of the server.' },
  'database.user': { type: 'string', required: true, doc: 'A role with the `REPLICATION` attribute.' },
  'database.password': { type: 'string', isSecret: true, doc: 'The password of the role.' },
  'database.dbname': { type: 'string', required: true, doc: 'The database whose changes are captured.' },
  'database.sslmode': { type: 'string', default: 'prefer', oneOf: sslModes, doc: 'The use of TLS, as in libpq.' },
  'database.sslrootcert': { type: 'string', doc: 'A PEM file with the trusted certificates.' },
  'database.sslcert': { type: 'string', doc: 'A PEM file with the certificate of the client.' },
  'database.sslkey': { type: 'string', doc: 'A PEM file with the private key of the client.' },
  'database.sslpassword': { type: 'string', isSecret: true, doc: 'The password of that key.' },
  'database.query.timeout.ms': {
    type: 'int',
    default: 60_000,
    min: 1_000,
    doc: 'How long the server may be silent before the task reconnects. A session waits on while the server works for it.',
  },
  'topic.prefix': {
    type: 'string',
    required: true,
    doc: 'Topics are named `PREFIX.SCHEMA.TABLE`. The prefix also identifies the stored offset.',
    refuse: (text: string) => (/^[\w.-]+$/.test(text) ? undefined : "use only letters, digits, '.', '_' and '-'"),
  },
  'plugin.name': { type: 'string', default: 'pgoutput', oneOf: ['pgoutput'], doc: 'The logical decoding plugin.' },
  'slot.name': {
    type: 'string',
    doc: 'The replication slot. By default, a connector keeps the slot of its offset, or derives one from `topic.prefix`.',
    refuse: (text: string) => (/^[a-z\d_]{1,63}$/.test(text) ? undefined : "use 1 to 63 of a-z, 0-9 and '_'"),
  },
  'slot.failover': {
    type: 'boolean',
    default: false,
    doc: 'Whether standby servers can synchronize the slot. It needs PostgreSQL 17 or later.',
  },
  'slot.drop.on.stop': {
    type: 'boolean',
    default: false,
    doc: 'Must be false.',
    refuse: (isSet: boolean) => (isSet ? 'every restart would lose changes; drop the slot with SQL' : undefined),
  },
  'publication.name': { type: 'string', default: 'dbz_publication', doc: 'The publication of the captured tables.' },
  'publication.autocreate.mode': {
    type: 'string',
    default: 'all_tables',
    oneOf: ['all_tables', 'filtered', 'disabled'],
    doc: 'How a missing publication is created. With a filter, it lists the selected tables by default. `all_tables` then adds one for the inserts of all tables.',
  },
  'publish.via.partition.root': {
    type: 'boolean',
    default: false,
    doc: 'Whether a new publication reports the changes of partitions under the name of their partitioned table.',
  },
  'schema.include.list': { ...patterns, doc: 'Regular expressions for the captured schemas.' },
  'schema.exclude.list': { ...patterns, doc: 'Regular expressions for schemas that are not captured.' },
  'table.include.list': { ...patterns, doc: 'Regular expressions for the captured tables, as `SCHEMA.TABLE`.' },
  'table.exclude.list': { ...patterns, doc: 'Regular expressions for tables that are not captured.' },
  'column.include.list': {
    ...patterns,
    doc: 'Regular expressions for the columns in values, as `SCHEMA.TABLE.COLUMN`.',
  },
  'column.exclude.list': { ...patterns, doc: 'Regular expressions for columns that are left out of values.' },
  'message.key.columns': {
    type: 'string',
    default: '',
    doc: 'Key columns that replace the primary key, as `SCHEMA.TABLE:COLUMN,COLUMN;…`.',
    refuse: (text: string) => problemOf(() => customKeys(text)),
  },
  'snapshot.mode': {
    type: 'string',
    default: 'initial',
    oneOf: ['initial', 'initial_only', 'when_needed', 'always', 'no_data', 'never'],
    anyCase: true,
    doc: 'When the existing rows are read. `never` is the same as `no_data`.',
  },
  'incremental.snapshot.part.ms': {
    type: 'int',
    default: 5_000,
    min: 0,
    doc: 'How long a snapshot other than the initial one reads rows before the waiting changes are written.',
  },
  'signal.data.collection': { type: 'string', doc: 'The table whose new rows request snapshots, as `SCHEMA.TABLE`.' },
  'signal.enabled.channels': {
    type: 'list',
    default: ['source'],
    oneOf: ['source'],
    doc: 'Where signals come from. `source` is that table.',
  },
  'schema.name.adjustment.mode': adjustmentSetting,
  'field.name.adjustment.mode': { ...adjustmentSetting, doc: 'The same for the names of fields.' },
  'schema.format': {
    type: 'string',
    oneOf: ['0.3.0', '0.4.0'],
    doc: 'The release whose schemas records have. By default, only a table that 0.3.0 captured last keeps those of 0.3.0.',
  },
  format: {
    type: 'string',
    default: 'debezium',
    oneOf: ['debezium', 'row'],
    doc: "Whether a value is Debezium's change event, or the new row alone with a tombstone for a delete.",
  },
  'tombstones.on.delete': { type: 'boolean', default: true, doc: 'Whether a tombstone follows each delete event.' },
  'skipped.operations': {
    type: 'list',
    default: ['t'],
    oneOf: ['c', 'u', 'd', 't', 'none'],
    doc: 'The operations without events: create, update, delete or truncate.',
  },
  'decimal.handling.mode': {
    type: 'string',
    default: 'precise',
    oneOf: ['precise', 'double', 'string'],
    doc: 'The representation of `numeric` and `money`.',
  },
  'time.precision.mode': {
    type: 'string',
    default: 'adaptive',
    oneOf: ['adaptive', 'adaptive_time_microseconds', 'connect'],
    doc: "Whether times have the precision of their column, or Connect's logical types with milliseconds.",
  },
  'interval.handling.mode': {
    type: 'string',
    oneOf: ['numeric', 'string'],
    doc: 'Whether an `interval` is microseconds or ISO 8601 text. The default is text, unless `lossy.conversions` is `allow`.',
  },
  'binary.handling.mode': {
    type: 'string',
    default: 'bytes',
    oneOf: ['bytes', 'base64', 'hex'],
    doc: 'The representation of `bytea`.',
  },
  ...typeSettings,
  'unavailable.value.placeholder': {
    type: 'string',
    default: defaultPlaceholder,
    doc: 'Stands for a large value that an update has not changed, and that the server therefore does not send.',
  },
  'unavailable.value.reread': {
    type: 'string',
    default: 'always',
    oneOf: ['needed', 'always', 'never'],
    doc: 'When such a value is read from the table. It is needed after a change of the key, and before a snapshot.',
  },
  'heartbeat.interval.ms': {
    type: 'int',
    default: 10_000,
    min: 0,
    doc: 'How often the position is stored and confirmed, and the catalog is checked for DDL. 0 selects the default.',
  },
  'provide.transaction.metadata': {
    type: 'boolean',
    default: false,
    doc: 'Must be false.',
    refuse: (isSet: boolean) => (isSet ? 'there is no transaction topic; events have source.txId' : undefined),
  },
} as const satisfies PluginSettings;

export type Config = PluginConfig<typeof settings>;

export const takesSnapshots = ({ 'snapshot.mode': mode }: Config): boolean => mode !== 'no_data' && mode !== 'never';

export const skips = (config: Config, ...operations: readonly ('c' | 'u' | 'd' | 't')[]): boolean =>
  operations.every((operation) => config['skipped.operations'].includes(operation));

export const hasTableFilter = (config: Config): boolean =>
  (['schema', 'table'] as const).some(
    (kind) => config[`${kind}.include.list`].length > 0 || config[`${kind}.exclude.list`].length > 0,
  );

export const unsupported: Readonly<Record<string, string>> = {
  'column.mask.': 'use column.exclude.list or the MaskField transform',
  'column.truncate.': 'use a transform',
  'snapshot.select.statement.overrides': 'give the publication a row filter',
  'snapshot.include.collection.list': 'a snapshot reads all captured tables',
  'signal.kafka.': 'insert signals into the table of signal.data.collection',
  'replica.identity.autoset.values': 'run ALTER TABLE … REPLICA IDENTITY',
  'topic.naming.strategy': 'use the RegexRouter transform',
  'topic.delimiter': 'use the RegexRouter transform',
  converters: 'use a transform',
  'post.processors': 'the connector reads unchanged large values itself',
  ...Object.fromEntries(
    ['schema', 'table', 'column'].flatMap((kind) => [
      [`${kind}.whitelist`, `use ${kind}.include.list`],
      [`${kind}.blacklist`, `use ${kind}.exclude.list`],
    ]),
  ),
};

export function loginOf(config: Config): Login {
  return {
    host: config['database.hostname'],
    port: config['database.port'],
    database: config['database.dbname'],
    user: config['database.user'],
    password: config['database.password'],
    sslmode: config['database.sslmode'],
    sslrootcert: config['database.sslrootcert'],
    sslcert: config['database.sslcert'],
    sslkey: config['database.sslkey'],
    sslpassword: config['database.sslpassword'],
  };
}
