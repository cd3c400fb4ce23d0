import type { Schema } from '@naru/connect';
import { schemaOf } from '../../../../services/connect/src/data/types.ts';
import type { Category, TypeValues } from '../../../connect/oracle/values.ts';
import type { Dice } from '../../../schema-registry/oracle/dice.ts';

/** A table of PostgreSQL that change capture reads, or values of JSON from another producer. */
export interface SourceTable extends TypeValues {
  readonly isJson?: boolean;
  readonly schema?: Schema;
}

/** One table that the SQL sink fills. */
export interface TableCase {
  readonly source: number;
  /** The positions of the source's values that are written. */
  readonly rows: readonly number[];
  readonly converter: string;
  readonly format: 'event' | 'row';
  readonly product: string;
  /** The type of the column. Without it, the sink creates the table. */
  readonly target: string | undefined;
  readonly evolves: boolean;
}

/** The types that users give the copy of a column, besides text. */
const targets: Readonly<Record<string, Partial<Record<Category, string>>>> = {
  PostgreSQL: {
    N: 'int4|int8|numeric|numeric(10,2)|float4|float8',
    D: 'date|timestamp|timestamp(0)|timestamptz|timestamptz(3)|time|time(0)',
    T: 'int8|interval',
    S: 'varchar(5)',
    V: 'bytea',
  },
  MariaDB: { N: 'int|bigint|decimal(10,2)|double', D: 'date|datetime|datetime(6)|time|time(6)', T: 'bigint' },
  SQLite: { N: 'integer|real|numeric', D: 'timestamp|integer', T: 'integer' },
};
const endOfDay = '24:00:00+00';
const converters = ['JsonConverter', 'AVRO', 'PROTOBUF', 'JSON'];
/** Every run has these types, and a sample of the others. */
const common = /^(?:int[48]|float[48]|numeric\(10,2\)|text|bool|bytea|uuid|jsonb|date|time|timetz|timestamp)$/;
const commonWithArrays = /^(?:timestamptz|numeric|json|interval|bit\(10\))(?:\[\])?$/;

export function sourceTables(dice: Dice, catalog: readonly TypeValues[], size: number): SourceTable[] {
  const captured = catalog
    .filter(({ type }) => common.test(type) || commonWithArrays.test(type) || dice.chance(0.04 * size))
    // The random values, which are the ordinary ones, follow the boundary values.
    .map((one) => ({
      ...one,
      values: [
        ...new Set([
          ...one.values.slice(-3),
          ...one.values.filter((text) => text === endOfDay),
          ...dice.shuffled(one.values),
        ]),
      ].slice(0, 6 + size),
    }));
  const times = (zone: string): string[] =>
    [0, 3, 6, 9].map((digits) => {
      const fraction = (0.1 + 0.3 * dice.nextFloat()).toFixed(digits).slice(1);
      return `${new Date(1_000 * dice.nextInt(2e9)).toISOString().slice(0, 19)}${fraction}${zone}`;
    });
  const numbers = ['1', '1.50', '1e3', '0.1', '3000000000', '0.30000000000000004', '9007199254740993'];
  return [
    ...captured,
    { type: 'timestamptz', category: 'D', values: [...times('Z'), ...times('+09:00')], isJson: true },
    { type: 'timestamptz', category: 'D', values: times('Z'), isJson: true, schema: schemaOf('zonedTimestamp') },
    { type: 'timestamp', category: 'D', values: times(''), isJson: true },
    { type: 'numeric', category: 'N', values: numbers, isJson: true },
  ];
}

function targetsOf({ type, category }: SourceTable, product: string): (string | undefined)[] {
  const isClock = (name: string): boolean => /^time(?!stamp)/.test(name);
  const related = type.endsWith('[]') ? [] : (targets[product]![category]?.split('|') ?? []);
  const same = product === 'PostgreSQL' ? [type] : [];
  return [...new Set([undefined, 'text', ...same, ...related.filter((one) => isClock(one) === isClock(type))])];
}

export function tableCases(dice: Dice, sources: readonly SourceTable[], products: readonly string[]): TableCase[] {
  return sources.flatMap((table, source) =>
    products.flatMap((product) =>
      targetsOf(table, product).flatMap((target): TableCase[] => {
        const rows = [...table.values.keys()];
        const converter = table.isJson ? 'JsonConverter' : dice.pick(converters);
        const format = table.isJson ? 'row' : dice.pick(['event', 'row'] as const);
        const fixed = { source, rows, converter, format, product, target, evolves: false };
        if (target === undefined)
          return table.isJson ? [fixed] : converters.map((one) => ({ ...fixed, converter: one }));
        if (product === 'SQLite' || target === 'text') return [fixed];
        // With a single value, a changed column has a single cause.
        return [fixed, { ...fixed, rows: [dice.pick(rows)], format: table.isJson ? 'row' : 'event', evolves: true }];
      }),
    ),
  );
}
