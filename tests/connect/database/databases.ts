import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import mysql from 'mysql2/promise';
import { condaPrograms } from '../../harness/installed.ts';
import { freePort } from '../../harness/ports.ts';
import { obtainProgram } from '../harness/programs.ts';
import { ServerProcess } from '../harness/server-process.ts';
import { PostgresServer } from './postgres-server.ts';

export interface TestDatabase extends AsyncDisposable {
  readonly sqlSettings: Record<string, string>;
  /** Runs statements in a new session, and returns the rows of the last. Names are in double quotes. */
  query<Row = Record<string, unknown>>(sql: string): Promise<Row[]>;
}

export interface Session extends AsyncDisposable {
  /** Runs statements, and returns the rows of the last. */
  query<Row = Record<string, unknown>>(sql: string): Promise<Row[]>;
}

export interface MysqlServer extends TestDatabase {
  /** Opens a session as root, in the server's time zone. */
  session(): Promise<Session>;
}

export async function startMysql(isMariaDb: boolean): Promise<MysqlServer> {
  // Debian's mysqld is MariaDB.
  const program = isMariaDb
    ? await obtainProgram('mariadbd', { debian: 'mariadb-server' })
    : join(await condaPrograms('mysql-9', ['mysql-server=9']), 'mysqld');
  const server = new ServerProcess(isMariaDb ? 'mariadb' : 'mysql', { isUnprivileged: true });
  const port = await freePort();
  const session = async (): Promise<Session> => {
    const connection = await mysql.createConnection({
      host: '127.0.0.1',
      port,
      user: 'root',
      multipleStatements: true,
    });
    return {
      query: async <Row>(sql: string) => ((await connection.query(`USE test; ${sql}`))[0] as Row[][]).at(-1)!,
      [Symbol.asyncDispose]: () => connection.end(),
    };
  };
  const query = async <Row>(sql: string): Promise<Row[]> => {
    await using one = await session();
    return await one.query<Row>(`SET sql_mode = 'ANSI_QUOTES', time_zone = '+00:00'; ${sql}`);
  };
  try {
    const common = ['--no-defaults', `--datadir=${server.directory}/data`, `--tmpdir=${server.directory}`];
    const own = isMariaDb
      ? ['--innodb-log-file-size=16M']
      : [
          '--innodb-redo-log-capacity=32M',
          '--innodb-doublewrite=off',
          '--mysqlx=off',
          '--skip-log-bin',
          '--performance-schema=off',
        ];
    const storage = [...own, '--innodb-flush-log-at-trx-commit=2', '--innodb-file-per-table=off'];
    const install = isMariaDb ? join(dirname(program), '../bin/mariadb-install-db') : program;
    const root = isMariaDb ? '--auth-root-authentication-method=normal' : '--initialize-insecure';
    await server.run([install, ...common, ...storage, root]);
    writeFileSync(join(server.directory, 'init.sql'), 'CREATE DATABASE IF NOT EXISTS test;\n');
    common.push(`--init-file=${server.directory}/init.sql`);
    const network = [`--port=${port}`, '--bind-address=127.0.0.1', `--socket=${server.directory}/socket`];
    // The connectors must not depend on a strict mode or on the server's zone.
    const lax = ['--sql-mode=', '--default-time-zone=+09:00'];
    const isReady = async (): Promise<boolean> => (await query('SELECT 1')).length === 1;
    await server.start({ command: [program, ...common, ...storage, ...network, ...lax], isReady });
    await query("CREATE USER naru@localhost IDENTIFIED BY 'pass-of-naru'; GRANT ALL ON test.* TO naru@localhost");
    // Polling needs to see the open transactions.
    await query('GRANT PROCESS ON *.* TO naru@localhost');
  } catch (error) {
    await server[Symbol.asyncDispose]();
    throw error;
  }
  // Without TLS, MySQL's first login needs the public key of the server.
  const options = isMariaDb ? '' : '&useSSL=false&allowPublicKeyRetrieval=true';
  const url = `jdbc:mysql://127.0.0.1:${port}/test?user=naru&password=pass-of-naru${options}`;
  return Object.assign(server, { query, session, sqlSettings: { 'connection.url': url } });
}

async function startSqlite(): Promise<TestDatabase> {
  const directory = mkdtempSync(join(tmpdir(), 'naru-sqlite-'));
  const path = join(directory, 'test.db');
  const file = new DatabaseSync(path, { timeout: 30_000 });
  file.exec('PRAGMA journal_mode = WAL');
  return {
    sqlSettings: { 'connection.url': `jdbc:sqlite:${path}` },
    query: async <Row>(sql: string) => file.prepare(sql).all() as Row[],
    async [Symbol.asyncDispose]() {
      file.close();
      rmSync(directory, { recursive: true });
    },
  };
}

export interface Product {
  readonly product: string;
  readonly start: () => Promise<TestDatabase>;
  /** The product's names of these column types. `text` is a type for CAST. */
  readonly types: Readonly<Record<'serial' | 'timestamp' | 'bytes' | 'text', string>>;
}

export const products: readonly Product[] = [
  {
    product: 'PostgreSQL',
    start: PostgresServer.start,
    types: { serial: 'serial', timestamp: 'timestamptz', bytes: 'bytea', text: 'text' },
  },
  ...['MariaDB', 'MySQL'].map((product) => ({
    product,
    start: () => startMysql(product === 'MariaDB'),
    types: { serial: 'serial', timestamp: 'timestamp(6) NULL', bytes: 'blob', text: 'char' },
  })),
  {
    product: 'SQLite',
    start: startSqlite,
    types: { serial: 'integer', timestamp: 'timestamp', bytes: 'blob', text: 'text' },
  },
];

/** The part of a contract that names the server. SQLite has none. */
export const serverOf = (database: TestDatabase): { server?: ServerProcess } =>
  database instanceof ServerProcess ? { server: database } : {};
