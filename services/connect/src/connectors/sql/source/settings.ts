import type { PluginConfig, PluginSettings } from '../../../api/plugin.ts';
import { lossSetting } from '../../../data/loss.ts';
import { patterns } from '../../postgres/settings.ts';
import { connectionSettings } from '../connection.ts';

export const settings = {
  ...connectionSettings,
  mode: {
    type: 'string',
    required: true,
    oneOf: ['bulk', 'incrementing', 'timestamp', 'timestamp+incrementing'],
    doc: 'How new and changed rows are found. `bulk` reads all rows at every poll.',
  },
  'incrementing.column.name': {
    type: 'string',
    default: '',
    doc: 'A unique integer column that grows with each new row. The default is the primary key.',
  },
  'timestamp.column.name': {
    type: 'list',
    default: [],
    doc: 'The column with the time of the last change. Of several columns, the first that is not null counts.',
  },
  'timestamp.initial': {
    type: 'long',
    min: -1,
    max: 253_402_300_799_999,
    doc: 'Without a stored offset, only rows after these milliseconds since 1970 are read. -1 is the current time.',
  },
  'timestamp.delay.interval.ms': {
    type: 'int',
    min: 0,
    doc: 'The age at which a row is read. It is required if the source cannot see the open transactions.',
  },
  'open.transaction.timeout.ms': {
    type: 'int',
    min: 0,
    doc: 'How long rows wait for an open transaction that can still write earlier ones. By default, until it ends.',
  },
  'skip.hidden.rows': {
    type: 'boolean',
    default: false,
    doc: 'Whether the rows that a row security policy hides are left out. Otherwise, such a policy fails the task.',
  },
  'validate.non.null': {
    type: 'boolean',
    default: true,
    doc: 'Whether a row without a value in the columns of the mode fails the task. Otherwise the row is not read.',
  },
  'topic.prefix': {
    type: 'string',
    default: '',
    doc: 'Precedes the name of a table in the name of its topic. For a query, it is the whole name.',
  },
  query: { type: 'string', default: '', doc: 'A SELECT statement whose result is read instead of tables.' },
  'table.whitelist': {
    type: 'list',
    default: [],
    doc: 'The tables, as `TABLE` or `SCHEMA.TABLE`. The default is all.',
  },
  'table.blacklist': { type: 'list', default: [], doc: 'Tables that are not read.' },
  'table.include.list': { ...patterns, doc: 'Regular expressions for the tables, as `SCHEMA.TABLE`.' },
  'table.exclude.list': { ...patterns, doc: 'Regular expressions for tables that are not read.' },
  'schema.pattern': { type: 'string', default: '', doc: 'The name of the only schema whose tables are read.' },
  'table.types': {
    type: 'list',
    default: ['TABLE'],
    oneOf: ['TABLE', 'VIEW'],
    doc: 'The kinds of tables that are read.',
  },
  'poll.interval.ms': { type: 'int', default: 5_000, min: 1, doc: 'The pause after all tables have been read.' },
  'batch.max.rows': { type: 'int', default: 1_000, min: 1, doc: 'The number of rows that are fetched at once.' },
  'numeric.mapping': {
    type: 'string',
    default: 'none',
    oneOf: ['none', 'precision_only', 'best_fit', 'best_fit_eager_double'],
    doc:
      'Replaces decimals of up to 18 digits: `precision_only` with integers, `best_fit` also with doubles. ' +
      '`best_fit_eager_double` uses doubles for fractions of any precision.',
  },
  'timestamp.granularity': {
    type: 'string',
    default: 'connect_logical',
    oneOf: ['connect_logical'],
    doc: '`time.precision.mode` selects the types of times.',
  },
  'time.precision.mode': {
    type: 'string',
    oneOf: ['connect', 'adaptive'],
    doc:
      "Whether times have Connect's logical types with milliseconds, or Debezium's with microseconds. " +
      'By default, each column has the type that its precision needs.',
  },
  'bigint.unsigned.handling.mode': {
    type: 'string',
    default: 'long',
    oneOf: ['long', 'precise'],
    doc: "Whether MySQL's `BIGINT UNSIGNED` is an `int64` or a decimal.",
  },
  ...lossSetting,
} as const satisfies PluginSettings;

export type Config = PluginConfig<typeof settings>;

export function validate(config: Config): Record<string, string> {
  const { mode, query } = config;
  const errors: Record<string, string> = {};
  if (mode.startsWith('timestamp') && config['timestamp.column.name'].length === 0)
    errors['timestamp.column.name'] = `mode=${mode} needs this column`;
  if (query && mode.endsWith('incrementing') && !config['incrementing.column.name'])
    errors['incrementing.column.name'] = `a query with mode=${mode} needs this column`;
  if (query && !config['topic.prefix']) errors['topic.prefix'] = 'a query needs the name of its topic here';
  if (query && config['table.whitelist'].length + config['table.include.list'].length > 0)
    errors.query = 'set either a query or a list of tables';
  return errors;
}
