// Generates inserts, updates and deletes for any table.
import type { Dice } from '../../schema-registry/oracle/dice.ts';
import { type Column, literal, quote, type Table } from './catalog.ts';

/** Few enough that a key or a unique value returns after its row was deleted. */
const distinctValues = 60;

const whole = (n: number): string => String(n);
const fraction = (n: number): string => `(${n} - 9) / 7.0`;
const moment = (n: number): string => `timestamp '2024-02-28' + ${n} * interval '1:01:01.100001'`;
const document = (n: number): string => literal(JSON.stringify({ n, list: [n / 4, null, `값"${n}`] }));
const text = (n: number): string => literal([`0${n}`, `a${n}`, `A${n - 1}`, `${n}값'\\\t😀`][n % 4] as string);

const values: Readonly<Record<string, (n: number) => string>> = {
  bool: (n) => String(n % 2 === 0),
  int2: whole,
  int4: whole,
  int8: (n) => (n % 4 === 0 ? `9007199254740993 + ${n}` : whole(n)),
  numeric: fraction,
  float4: fraction,
  float8: fraction,
  money: fraction,
  text,
  varchar: text,
  bpchar: text,
  citext: text,
  uuid: (n) => `md5('${n}')`,
  bytea: (n) => `sha224('${n}')`,
  date: (n) => `date '2024-02-01' + ${n}`,
  time: moment,
  timestamp: moment,
  timestamptz: moment,
  interval: (n) => `${n} * interval '1:00:01.5'`,
  json: document,
  jsonb: document,
  inet: (n) => `'192.0.2.${n}'`,
  tsvector: (n) => `'word${n}'`,
};

/** `parent` selects the row that the foreign keys of one statement refer to. */
function valueFor(column: Column, dice: Dice, parent: number): string {
  const { base, declared, labels, reference } = column;
  if (column.isSerial) return 'DEFAULT';
  if (!column.isRequired && dice.chance(0.15)) return 'NULL';
  if (reference) return `(SELECT ${quote(reference.column)} FROM ${someRows(reference.table, parent, 1)})`;
  const generate = labels.length > 0 ? () => literal(dice.pick(labels)) : values[base];
  if (generate === undefined) return 'DEFAULT';
  const one = (): string => generate(dice.nextInt(distinctValues));
  if (column.isArray) return `ARRAY[${Array.from({ length: dice.nextInt(3) }, one)}]::${declared}`;
  // PostgreSQL stores such a value outside of its row, and omits it from the events of other updates.
  if (declared === 'text' && !column.isKey && dice.chance(0.05))
    return `(SELECT string_agg(md5(i || ${one()}), '') FROM generate_series(1, 80) i)`;
  return `(${one()})::${declared}`;
}

function someRows(table: string, salt: number, count: number): string {
  return `${table} picked ORDER BY md5(picked::text || ${salt}) LIMIT ${count}`;
}

function where({ sql }: Table, dice: Dice, count: number): string {
  return `WHERE (tableoid, ctid) IN (SELECT tableoid, ctid FROM ${someRows(sql, dice.nextInt(1_000), count)})`;
}

export function insertInto(table: Table, dice: Dice, count = 1): string {
  const columns = table.columns.filter(({ isGenerated }) => !isGenerated);
  const parents = Array.from({ length: count }, () => dice.nextInt(1_000));
  const rows = parents.map((parent) => `(${columns.map((column) => valueFor(column, dice, parent))})`);
  return `INSERT INTO ${table.sql} (${columns.map(({ name }) => quote(name))}) VALUES ${rows} ON CONFLICT DO NOTHING`;
}

export function updateOf(table: Table, dice: Dice): string {
  const column = dice.pick(table.columns.filter(({ isGenerated }) => !isGenerated));
  const value = valueFor(column, dice, dice.nextInt(1_000));
  const count = column.isKey ? 1 : dice.pick([1, 3]);
  return `UPDATE ${table.sql} SET ${quote(column.name)} = ${value} ${where(table, dice, count)}`;
}

export function deleteFrom(table: Table, dice: Dice): string {
  return `DELETE FROM ${table.sql} ${where(table, dice, 1)}`;
}

export function anyWrite(table: Table, dice: Dice): string {
  return dice.pick([insertInto, insertInto, updateOf, updateOf, deleteFrom])(table, dice);
}

/** Whether a type, a constraint, a trigger or a limit has refused generated values, which is no fault of the copy. */
export function isRefusal(error: unknown): boolean {
  return /^(2[123]|54|P0)/.test((error as { code?: string }).code ?? '');
}
