import type { Properties } from '@naru/connect';
import type { Dice } from '../../../schema-registry/oracle/dice.ts';

/** Change capture and an SQL sink. */
export interface Pipeline {
  readonly name: string;
  readonly converter: string;
  readonly capture: Properties;
  readonly keyMode: string;
  readonly tables: readonly Table[];
  /** The type of the column `at` in copies that the user has created, and on which a view depends. */
  readonly copy?: string;
}

export interface Table {
  readonly name: string;
  /** The type of the key column `key-1`. */
  readonly type: string;
  /** The key of the row with the number `n`. */
  readonly key: string;
  /** The key column is added with this default, which the catalog remembers. */
  readonly initial?: string;
}

const keys: Readonly<Record<string, string>> = {
  int8: 'n * 4000000000',
  text: "'é' || n",
  uuid: 'md5(n::text)',
  date: "date '2024-02-27' + n",
  timestamp: "timestamp '2024-05-06 07:00' + n * interval '1.25 s'",
  numeric: 'n * 1.25',
  'numeric(10,2)': 'n * 1.25',
  interval: "n * interval '1 hour'",
  bytea: 'int4send(n)',
};

function tablesOf(dice: Dice, size: number): Table[] {
  const sample = dice.shuffled(Object.entries(keys)).slice(0, size);
  return [
    { type: 'timestamptz', key: keys.timestamp! },
    { type: 'varbit(8)', key: '(128 + n)::bit(8)' },
    { type: 'money', key: 'n * 1.25' },
    { type: 'int2', key: 'n', initial: '7' },
    ...sample.map(([type, key]) => ({ type, key })),
  ].map((table, i) => ({ ...table, name: `t${i}` }));
}

/** Debezium's settings, which a migrated configuration has whether or not a release knows them. */
const captureSettings = [
  'schema.name.adjustment.mode=avro',
  'schema.name.adjustment.mode=avro_unicode',
  'field.name.adjustment.mode=avro',
  'money.fraction.digits=4',
];

/** Each converter runs without those settings, and with some of them. */
export function pipelines(dice: Dice, size: number): Pipeline[] {
  const tables = tablesOf(dice, size);
  const created = ['JsonConverter', 'AvroConverter', 'ProtobufConverter', 'JsonSchemaConverter'].flatMap(
    (converter, i) => {
      const rotated = [...captureSettings.slice(i), ...captureSettings.slice(0, i)];
      return [undefined, ...rotated.slice(0, size)].map((setting) => {
        // With `record_value`, the sink names the key field, so a renamed field would stop a release.
        const mode = setting === undefined ? 'record_value' : 'record_key';
        return {
          name: `${converter}(${setting ?? ''}) with ${mode}`,
          converter,
          capture: Object.fromEntries(setting ? [setting.split('=')] : []),
          keyMode: mode,
          // The default run has time for all tables with only one of the settings.
          tables: setting && i > 0 && size === 1 ? tables.filter(({ type }) => type === 'money') : tables,
        };
      });
    },
  );
  const given = ['timestamp', 'timestamptz(3)'].map((copy) => ({
    ...created[0]!,
    name: `a copy with ${copy}`,
    tables: tables.filter(({ type }) => type === 'int2'),
    copy,
  }));
  return [...given, ...created];
}
