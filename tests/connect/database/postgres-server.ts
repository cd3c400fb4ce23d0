import { realpathSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import pg from 'pg';
import { freePort } from '../../harness/ports.ts';
import { run } from '../../harness/processes.ts';
import { obtainProgram } from '../harness/programs.ts';
import { ServerProcess } from '../harness/server-process.ts';

type Settings = Readonly<Record<string, string | number>>;

const login = { host: '127.0.0.1', user: 'naru', password: 'pass-of-naru', database: 'postgres' };

/** The major versions that the oracles run on. `NARU_POSTGRES_VERSIONS` lists others. */
export const postgresVersions: readonly number[] = (process.env.NARU_POSTGRES_VERSIONS ?? '15,18')
  .split(',')
  .map(Number);

/** Returns the directory of the programs. A version other than the system's comes from conda-forge. */
async function programsOf(version: number | undefined): Promise<string> {
  const initdb = await obtainProgram('initdb', { debian: 'postgresql', conda: 'postgresql' });
  if (version === undefined || (await run(initdb, ['--version'])).stdout.includes(`) ${version}.`))
    return dirname(initdb);
  return dirname(await obtainProgram(`postgresql-${version}`, { conda: `postgresql=${version}` }));
}

/** A PostgreSQL server with logical decoding. It keeps its data after `kill`, because only its processes die. */
export class PostgresServer extends ServerProcess {
  readonly port: number;
  readonly #bin: string;
  readonly #settings: Settings;

  private constructor(port: number, bin: string, settings: Settings) {
    super('postgres', { isUnprivileged: true });
    this.port = port;
    this.#bin = bin;
    this.#settings = settings;
  }

  /** Starts a major version, by default the system's. Throws `Unavailable` if it cannot be installed. */
  static async start(version?: number, settings: Settings = {}): Promise<PostgresServer> {
    const bin = await programsOf(version);
    const server = new PostgresServer(await freePort(), bin, settings);
    writeFileSync(join(server.directory, 'password'), login.password);
    const authentication = ['-U', login.user, '--auth=scram-sha-256', '--pwfile=password'];
    return server.#create([join(bin, 'initdb'), 'data', ...authentication, '-E', 'UTF8', '--locale=C', '--no-sync']);
  }

  /** Starts a streaming standby on a port of its own. Its physical slot on this server has the name `standby`. */
  async startStandby(): Promise<PostgresServer> {
    const { user, password, host, database } = login;
    const primary = `--dbname=postgresql://${user}:${password}@${host}:${this.port}/${database}`;
    const options = ['--write-recovery-conf', '--create-slot', '--slot=standby', '--checkpoint=fast', '--no-sync'];
    const standby = new PostgresServer(await freePort(), this.#bin, this.#settings);
    return standby.#create([join(this.#bin, 'pg_basebackup'), '-D', 'data', primary, ...options]);
  }

  /** Tries to copy a failover slot to this standby, and returns whether it is usable. It needs version 17. */
  async synchronizeSlot(name: string): Promise<boolean> {
    const usable = `SELECT FROM pg_replication_slots WHERE slot_name = '${name}' AND synced AND NOT temporary`;
    // The server refuses while the standby is behind the slot.
    return (await this.query(`SELECT pg_sync_replication_slots(); ${usable}`).catch(() => [])).length > 0;
  }

  /** Returns the path of a client program of this version. */
  program(name: string): string {
    return join(dirname(realpathSync(join(this.#bin, 'initdb'))), name);
  }

  async promote(): Promise<void> {
    await this.query('SELECT pg_promote()');
  }

  /** Runs the command that makes the data directory, and starts the server. */
  async #create(command: readonly string[]): Promise<this> {
    try {
      await this.run(command);
      const network = [`--port=${this.port}`, `--listen_addresses=${login.host}`, '--unix_socket_directories='];
      // A killed server would leave its files in /dev/shm.
      const storage = [
        '--fsync=off',
        '--dynamic_shared_memory_type=mmap',
        '--max_replication_slots=50',
        '--hot_standby_feedback=on',
        '--timezone=UTC',
      ];
      const own = Object.entries(this.#settings).map(([key, value]) => `--${key}=${value}`);
      await this.start({
        command: [join(this.#bin, 'postgres'), '-D', 'data', '--wal_level=logical', ...network, ...storage, ...own],
        isReady: async () => (await this.query('SELECT 1')).length === 1,
      });
      return this;
    } catch (error) {
      await this[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** The settings of a capture connector for this server. */
  get captureSettings(): Record<string, string> {
    return {
      'database.hostname': login.host,
      'database.port': String(this.port),
      'database.user': login.user,
      'database.password': login.password,
      'database.dbname': login.database,
    };
  }

  /** The settings of an SQL connector for this server. */
  get sqlSettings(): Record<string, string> {
    return {
      'connection.url': `jdbc:postgresql://${login.host}:${this.port}/${login.database}`,
      'connection.user': login.user,
      'connection.password': login.password,
    };
  }

  /** Opens a session, which the caller must end. */
  async connect(database: string = login.database): Promise<pg.Client> {
    const client = new pg.Client({ ...login, database, port: this.port }).on('error', () => {});
    await client.connect();
    return client;
  }

  /** Runs statements in a new session, and returns the rows of the last one. */
  async query<Row = Record<string, unknown>>(sql: string, values?: unknown[]): Promise<Row[]> {
    const client = await this.connect();
    try {
      return [await client.query(sql, values)].flat().at(-1)?.rows ?? [];
    } finally {
      await client.end();
    }
  }
}
