import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { freePort } from '../../harness/ports.ts';
import { obtainProgram } from '../harness/programs.ts';
import { isListening, ServerProcess } from '../harness/server-process.ts';
import type { PostgresServer } from './postgres-server.ts';

/** Everything that a client can leave in a session. The pooler itself sets the name of the application. */
const leftoversSql = `
  SELECT name || '=' || setting AS text FROM pg_settings WHERE setting <> reset_val AND source = 'session'
    AND name <> 'application_name'
  UNION ALL SELECT 'advisory lock' FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
  UNION ALL SELECT 'temporary ' || relname FROM pg_class WHERE relnamespace = pg_my_temp_schema()
  UNION ALL SELECT 'prepared ' || statement FROM pg_prepared_statements
  UNION ALL SELECT 'cursor ' || name FROM pg_cursors
  UNION ALL SELECT 'channel ' || pg_listening_channels()`;

/** A pooler in transaction mode that uses its connections in turn, so a client rarely gets the same one twice. */
export class PgBouncer extends ServerProcess {
  readonly server: PostgresServer;
  readonly #port: number;
  readonly #size: number;

  private constructor(server: PostgresServer, port: number, size: number) {
    super('pgbouncer', { isUnprivileged: true });
    this.server = server;
    this.#port = port;
    this.#size = size;
  }

  /** Throws `Unavailable` if the program cannot be installed. */
  static async start(server: PostgresServer, size = 4): Promise<PgBouncer> {
    const program = await obtainProgram('pgbouncer', { debian: 'pgbouncer', conda: 'pgbouncer' });
    const pooler = new PgBouncer(server, await freePort(), size);
    const { 'connection.user': user, 'connection.password': password } = server.sqlSettings;
    const lines = [
      ...['[databases]', `* = host=127.0.0.1 port=${server.port}`, '[pgbouncer]'],
      ...['listen_addr = 127.0.0.1', `listen_port = ${pooler.#port}`, 'unix_socket_dir =', 'max_client_conn = 500'],
      ...['auth_type = md5', 'auth_file = users', 'server_login_retry = 1'],
      ...['pool_mode = transaction', `default_pool_size = ${size}`, 'server_round_robin = 1'],
    ];
    writeFileSync(join(pooler.directory, 'users'), `"${user}" "${password}"\n`);
    writeFileSync(join(pooler.directory, 'pgbouncer.ini'), `${lines.join('\n')}\n`);
    await pooler.start({ command: [program, 'pgbouncer.ini'], isReady: () => isListening(pooler.#port) });
    return pooler;
  }

  get sqlSettings(): Record<string, string> {
    return { ...this.server.sqlSettings, 'connection.url': `jdbc:postgresql://127.0.0.1:${this.#port}/postgres` };
  }

  /** Runs a statement as another application, on every connection of the pool. Two calls must not overlap. */
  async onEachConnection(sql: string): Promise<PromiseSettledResult<pg.QueryResult>[]> {
    const { 'connection.user': user, 'connection.password': password } = this.sqlSettings;
    const login = { host: '127.0.0.1', port: this.#port, user, password, database: 'postgres' };
    const clients = Array.from({ length: this.#size }, () => new pg.Client(login).on('error', () => {}));
    try {
      for (const client of clients) await client.connect().then(() => client.query('BEGIN'));
      const results = await Promise.allSettled(clients.map((client) => client.query(sql)));
      for (const client of clients) await client.query('ROLLBACK');
      return results;
    } finally {
      await Promise.all(clients.map((client) => client.end()));
    }
  }

  /** Returns what another application finds in the sessions of the pool. */
  async leftovers(): Promise<string[]> {
    return (await this.onEachConnection(leftoversSql)).flatMap((result) =>
      result.status === 'fulfilled' ? result.value.rows.map(({ text }) => text) : String(result.reason),
    );
  }
}
