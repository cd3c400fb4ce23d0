// The sink knows which rows it has left in a table by their number, and by a checksum that the database computes.
import { type Database, type Dialect, findColumn, type TableColumn } from '../database.ts';

/** Describes rows, or their change. */
export interface Census {
  readonly rows: number;
  /** The sum of the hashes of their keys. Rows without a key have none, nor have those of two types of keys. */
  readonly checksum: { readonly key: KeyLayout; readonly sum: number } | undefined;
}

/** The name of each column, and what determines the text of its values. */
type KeyLayout = readonly (readonly [name: string, type: string])[];

const layoutOf = (keys: readonly TableColumn[]): KeyLayout =>
  keys.map(({ name, declared, collation = '' }) => [name, `${declared} ${collation}`.trim()] as const).sort();

const isSameKey = (one: KeyLayout, other: KeyLayout): boolean => JSON.stringify(one) === JSON.stringify(other);

/** Returns the two aggregates that `censusOf` reads. */
export function censusSql({ quote, hash }: Dialect, keys: readonly TableColumn[]): string {
  return `count(*), ${keys.length === 0 ? '0' : `sum(${hash(layoutOf(keys).map(([name]) => quote(name)))})`}`;
}

export function censusOf([rows, sum]: readonly unknown[], keys: readonly TableColumn[]): Census {
  const checksum = { key: layoutOf(keys), sum: Number(BigInt.asUintN(32, BigInt(String(sum ?? 0)))) };
  return { rows: Number(rows), checksum: keys.length === 0 ? undefined : checksum };
}

/** `rows` is the text after FROM. */
export async function takeCensus(
  { dialect, select }: Database,
  keys: readonly TableColumn[],
  rows: string,
  values?: readonly unknown[],
): Promise<Census> {
  return censusOf((await select(`SELECT ${censusSql(dialect, keys)} FROM ${rows}`, values))[0]!, keys);
}

export const rowsOnly = (rows: number): Census => ({ rows, checksum: undefined });

export function plus(one: Census, other: Census): Census {
  if (one.rows === 0) return other;
  const [a, b] = [one.checksum, other.checksum];
  const checksum = a && b && isSameKey(a.key, b.key) ? { key: a.key, sum: (a.sum + b.sum) >>> 0 } : undefined;
  return { rows: one.rows + other.rows, checksum };
}

export function negated({ rows, checksum }: Census): Census {
  return { rows: -rows, checksum: checksum && { key: checksum.key, sum: -checksum.sum >>> 0 } };
}

/** Returns the columns of a checksum, or none if the table no longer has them with the same types. */
export function keysOf({ checksum }: Partial<Census>, columns: readonly TableColumn[]): TableColumn[] {
  const keys = checksum?.key.flatMap(([name]) => findColumn(columns, name) ?? []) ?? [];
  return checksum && isSameKey(checksum.key, layoutOf(keys)) ? keys : [];
}
