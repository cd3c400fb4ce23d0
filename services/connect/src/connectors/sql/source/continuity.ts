// An offset is valid only for the table that it was read from. A new table of that name can use the same ids again.
import { createHash } from 'node:crypto';
import type { SourceFields } from '../../../api/record.ts';
import { type Database, quoteTable, type TableName } from '../database.ts';

/** Returns the number of a table in PostgreSQL. The other databases have none that outlasts `ALTER TABLE`. */
export async function tableId(database: Database, table: TableName): Promise<string | null> {
  const sql = `SELECT oid::text FROM pg_class WHERE oid = to_regclass($1) AND relkind IN ('r', 'p')`;
  return (await database.select(sql, [quoteTable(database.dialect, table)]))[0]?.[0]?.toString() ?? null;
}

/** Returns the fields of an offset by which its row is recognized, even after a column has been added. */
export function witnessOf(row: readonly unknown[]): SourceFields {
  const hash = createHash('sha256');
  for (const value of row) hash.update(value instanceof Uint8Array ? value : String(value)).update('\0');
  return { __row: hash.digest('base64url').slice(0, 12), __columns: row.length };
}

/** Returns why the ids may have started again. An update or a delete of the last row looks the same. */
export async function whyRestarted(
  database: Database,
  { name, from, counter }: Readonly<Record<'name' | 'from' | 'counter', string>>,
  offset: SourceFields,
): Promise<string | undefined> {
  const last = BigInt(String(offset.incrementing));
  const [highest] = (await database.select(`SELECT max(${counter}) FROM ${from}`)).flat();
  if (/^-?\d+$/.test(String(highest)) && BigInt(String(highest)) < last)
    return `the ids of ${name} end before the stored offset`;
  if (offset.__row === undefined) return undefined;
  const sql = `SELECT t.* FROM ${from} WHERE ${counter} = ${database.dialect.parameter(1)} LIMIT 2`;
  const found: (readonly unknown[])[] = [];
  for await (const { rows } of database.stream(sql, [last], 3)) found.push(...rows);
  const differs = found.length === 1 && witnessOf(found[0]!.slice(0, Number(offset.__columns))).__row !== offset.__row;
  return differs ? `the row of ${name} at the stored offset is not the one that was read` : undefined;
}
