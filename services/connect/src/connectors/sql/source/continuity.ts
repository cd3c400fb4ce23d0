// An offset is valid only for the table that it was read from. A new table of that name can use the same ids again.
import { createHash } from 'node:crypto';
import type { SourceFields } from '../../../api/record.ts';
import type { Address } from '../connection.ts';
import { type Database, PrivilegeError, quoteTable, type TableName } from '../database.ts';

/** Returns the number of a table in PostgreSQL. The other databases have none that outlasts `ALTER TABLE`. */
export async function tableId(database: Database, table: TableName): Promise<string | null> {
  const sql = `SELECT oid::text FROM pg_class WHERE oid = to_regclass($1) AND relkind IN ('r', 'p')`;
  return (await database.select(sql, [quoteTable(database.dialect, table)]))[0]?.[0]?.toString() ?? null;
}

/** Returns a text that changes when a table is truncated or created again, but also with some other DDL. */
export async function storageOf(
  { select, dialect }: Database,
  { product }: Address,
  table: TableName,
): Promise<string> {
  if (product === 'sqlite') return String(await select('PRAGMA schema_version'));
  if (product === 'postgresql') {
    const sql = `SELECT sum(relfilenode::bigint) FROM pg_class
      WHERE oid = to_regclass($1) OR oid IN (SELECT inhrelid FROM pg_inherits WHERE inhparent = to_regclass($1))`;
    return String(await select(sql, [quoteTable(dialect, table)]));
  }
  const catalog = await select(`SELECT table_name FROM information_schema.tables
    WHERE table_schema = 'information_schema' AND table_name IN ('INNODB_TABLES', 'INNODB_SYS_TABLES')`);
  if (catalog.length === 0) return '';
  const sql = `SELECT table_id FROM information_schema.${catalog[0]} WHERE name = ?`;
  return select(sql, [`${table.schema}/${table.name}`]).then(String, (error) =>
    error instanceof PrivilegeError ? '' : Promise.reject(error),
  );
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
