// The place of one copy: a schema of PostgreSQL, or a database of MySQL.
import mysql from 'mysql2/promise';
import type { TestDatabase } from '../database/databases.ts';
import type { PgBouncer } from '../database/pgbouncer.ts';
import type { PostgresServer } from '../database/postgres-server.ts';
import { literal, quote } from './catalog.ts';
import { sessionIn } from './sessions.ts';

export const targetProducts = ['PostgreSQL', 'MySQL'] as const;
export type TargetProduct = (typeof targetProducts)[number];
/** The settings of MySQL with which providers demand primary keys. */
export const keySettings = {
  'generated-keys': 'sql_generate_invisible_primary_key',
  'required-keys': 'sql_require_primary_key',
} as const;
/** How a provider runs the target. */
export type Hosting = 'pooler' | keyof typeof keySettings;
type Rows = Record<string, string | null>[];

export interface Target {
  readonly product: TargetProduct;
  readonly settings: Readonly<Record<string, string>>;
  query(sql: string): Promise<Rows>;
  /** Returns all values as text. A table that the sink has not created has no rows. */
  read(table: string): Promise<Rows>;
}

export async function postgresTarget(server: PostgresServer, name: string, pooler?: PgBouncer): Promise<Target> {
  const session = sessionIn(() => server, 'postgres', name);
  const query = async (sql: string): Promise<Rows> => (await (await session()).query(sql)).rows;
  await query(`CREATE SCHEMA ${name}`);
  const url = `${(pooler ?? server).sqlSettings['connection.url']}?currentSchema=${name}`;
  return {
    product: 'PostgreSQL',
    settings: { ...server.sqlSettings, 'connection.url': url },
    query,
    async read(table) {
      const columns = await query(`SELECT quote_ident(attname) AS name, atttypid::regtype AS type FROM pg_attribute
        WHERE attrelid = to_regclass(${literal(quote(table))}) AND attnum > 0 AND NOT attisdropped`);
      const texts = columns.map(({ name, type }) => `${name}${type === 'real' ? '::float8' : ''}::text`);
      return columns.length === 0 ? [] : query(`SELECT ${texts} FROM ${quote(table)}`);
    },
  };
}

export async function mysqlTarget(server: TestDatabase, database: string): Promise<Target> {
  await server.query(`CREATE DATABASE ${database}; GRANT ALL ON ${database}.* TO naru@localhost`);
  const url = String(server.sqlSettings['connection.url']).replace('/test?', `/${database}?`);
  const port = Number(new URL(url.replace('jdbc:', '')).port);
  const pool = mysql.createPool({ host: '127.0.0.1', port, user: 'root', database, connectionLimit: 1 });
  const query = async (sql: string): Promise<Rows> => (await pool.query(sql))[0] as Rows;
  const textOf = ({ name, type }: Rows[number]): string => {
    const column = pool.escapeId(String(name));
    if (/blob|binary/.test(String(type))) return `CONCAT('\\\\x', HEX(${column})) AS ${column}`;
    // The text of a float has only six digits.
    return `CAST(${column}${type === 'float' ? ' + 0e0' : ''} AS CHAR) AS ${column}`;
  };
  return {
    product: 'MySQL',
    settings: { 'connection.url': url },
    query,
    async read(table) {
      const columns = await query(`SELECT column_name AS name, data_type AS type FROM information_schema.columns
        WHERE table_schema = '${database}' AND table_name = ${pool.escape(table)}`);
      return columns.length === 0 ? [] : query(`SELECT ${columns.map(textOf)} FROM ${pool.escapeId(table)}`);
    },
  };
}
