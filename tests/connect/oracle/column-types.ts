// The types of the columns of a history, with SQL expressions for their values.
import type { Draws } from './draws.ts';
import type { Category, TypeValues } from './values.ts';

export interface ColumnType {
  /** The type as in CREATE TABLE. */
  readonly type: string;
  readonly category: Category;
  /** Returns an expression for the value that belongs to the integer expression `n`. */
  readonly value: (n: string) => string;
  /** A literal for DEFAULT. */
  readonly constant: string;
  readonly wider?: string;
  /** Whether Avro cannot read the old type as the wider one. */
  readonly breaksSchema?: boolean;
  /** Types that a careless user might choose for the column of a copy. */
  readonly others?: readonly string[];
  readonly isLarge?: boolean;
}

/** The types of a server. */
export interface Catalog {
  readonly isMysql: boolean;
  /** All types, with the values at their limits. */
  readonly types: readonly TypeValues[];
}

type Details = Partial<ColumnType>;

const number = (type: string, value: ColumnType['value'], details?: Details): ColumnType => ({
  ...{ type, category: 'N', value, constant: '7', others: ['int', 'real', 'numeric(8,1)'] },
  ...details,
});
const fraction = (type: string, details?: Details): ColumnType => number(type, (n) => `${n} / 7.0`, details);
const time = (type: string, value: ColumnType['value'], details?: Details): ColumnType => ({
  ...{ type, category: 'D', value, constant: "'2001-02-03'", others: ['timestamp(3)', 'date', 'bigint'] },
  ...details,
});
const text = (type: string, value: ColumnType['value'], details?: Details): ColumnType => ({
  ...{ type, category: 'S', value, constant: "'open'", others: ['varchar(5)'] },
  ...details,
});
const array = (type: string, item: ColumnType['value'], count: number): ColumnType =>
  number(type, (n) => `array_fill(${item(n)}, ARRAY[1 + ${n} % 2 * ${count}])`, {
    ...{ constant: "'{7}'", others: [], isLarge: true },
  });
const digest = (n: string): string => `repeat(md5(${n}::text), 1 + ${n} % 2 * 70)`;

const portable = [
  number('int', (n) => n, { wider: 'bigint' }),
  number('bigint', (n) => `9007199254740993 + ${n}`, { wider: 'numeric(30,4)', breaksSchema: true }),
  fraction('numeric(10,2)', { wider: 'numeric(30,4)', breaksSchema: true }),
  fraction('numeric(30,4)'),
  fraction('float8'),
];

const postgresTypes: readonly ColumnType[] = [
  ...portable,
  { type: 'boolean', category: 'U', value: (n) => `${n} % 2 = 0`, constant: 'true' },
  fraction('real', { wider: 'float8' }),
  time('date', (n) => `date '1987-05-01' + ${n} % 999`, { wider: 'timestamp' }),
  time('timestamp', (n) => `timestamp '1988-05-07' + ${n} * interval '61.000001 s'`, {
    ...{ wider: 'timestamptz', breaksSchema: true },
  }),
  time('timestamptz', (n) => `timestamptz '1988-10-08' + ${n} * interval '61.000001 s'`),
  text('varchar(20)', (n) => `E'값''\\\\\\t' || ${n}`, { wider: 'text' }),
  text('text', digest, { isLarge: true }),
  text('bytea', (n) => `${digest(n)}::bytea`, { isLarge: true, others: [] }),
  array('int[]', (n) => n, 550),
  array('numeric(12,2)[]', (n) => `${n} / 7.0`, 280),
];

const mysqlTypes: readonly ColumnType[] = [
  ...portable,
  time('date', (n) => `date '1987-05-01' + INTERVAL ${n} % 999 DAY`, { wider: 'datetime(6)' }),
  time('datetime(6)', (n) => `timestamp '1988-05-07 00:00:00' + INTERVAL ${n} * 61000001 MICROSECOND`),
  text('varchar(20) CHARSET utf8mb4', (n) => `concat('값''', ${n})`, { wider: 'text CHARSET utf8mb4' }),
  text('text CHARSET utf8mb4', (n) => `repeat('é', ${n} % 999)`, { constant: 'NULL' }),
  text('varbinary(8)', (n) => `unhex(hex(${n}))`, { others: [] }),
];

const commonTypes = ({ isMysql }: Catalog): readonly ColumnType[] => (isMysql ? mysqlTypes : postgresTypes);

export const commonType = (catalog: Catalog, name: string): ColumnType =>
  commonTypes(catalog).find(({ type }) => type === name) as ColumnType;

/** Returns a type that has only the given values. */
export function listedType({ isMysql }: Catalog, { type, category, values }: TypeValues): ColumnType {
  const literals = values.map((one) => {
    if (!isMysql) return `'${one.replaceAll("'", "''")}'`;
    return category === 'V' ? `b'${one}'` : `_utf8mb4'${one.replace(/['\\]/g, '\\$&')}'`;
  });
  const value = (n: string): string =>
    `CASE ${n} % ${literals.length} ${literals.map((one, i) => `WHEN ${i} THEN ${one}`).join(' ')} END`;
  return { type, category, value, constant: literals[0] as string };
}

/** With the feature `limits`, half of the columns have any type of the catalog, and three of its values. */
export function drawType(draws: Draws, catalog: Catalog): ColumnType {
  if (!draws.has('limits') || draws.chance(0.5))
    return draws.pick(commonTypes(catalog).filter(({ isLarge }) => !isLarge || !draws.has('long')));
  // Most types are arrays, or in the category of the other types.
  const isArray = !catalog.isMysql && draws.chance(0.2);
  const candidates = catalog.types.filter(({ type }) => type.endsWith('[]') === isArray);
  const chosen = draws.pick(draws.pick([...Map.groupBy(candidates, ({ category }) => category).values()]));
  return listedType(catalog, { ...chosen, values: Array.from({ length: 3 }, () => draws.pick(chosen.values)) });
}
