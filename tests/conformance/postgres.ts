import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Unavailable } from '../harness/installed.ts';
import { freePort } from '../harness/ports.ts';
import { lastLine, type Output, Program, run } from '../harness/processes.ts';

const host = '127.0.0.1';
const user = 'naru';

/** A PostgreSQL server from the system's packages, for suites that need a database with a change stream. */
export class Postgres implements AsyncDisposable {
  readonly port: number;
  readonly #bin: string;
  readonly #stop: () => Promise<void>;

  private constructor(bin: string, port: number, stop: () => Promise<void>) {
    this.#bin = bin;
    this.port = port;
    this.#stop = stop;
  }

  /** Throws `Unavailable` if it is not installed. */
  static async start(): Promise<Postgres> {
    const found = await run('sh', ['-c', 'ls -d /usr/lib/postgresql/*/bin 2>/dev/null | sort -V | tail -n 1']);
    const bin = found.stdout.trim() || (await run('pg_config', ['--bindir'])).stdout.trim();
    if (bin === '') throw new Unavailable('PostgreSQL is not installed');
    const directory = await mkdtemp(join(tmpdir(), 'naru-postgres-'));
    // PostgreSQL refuses to run as root.
    const isRoot = process.getuid?.() === 0;
    const as = isRoot ? ['setpriv', '--reuid=postgres', '--regid=postgres', '--clear-groups'] : ['env'];
    if (isRoot) await run('chown', ['postgres:postgres', directory]);
    const [first = '', ...rest] = as;
    const argv = [join(bin, 'initdb'), '-D', join(directory, 'data'), '-U', user, '--auth=trust', '-E', 'UTF8'];
    const made = await run(first, [...rest, ...argv, '--locale=C', '--no-sync'], { cwd: directory });
    if (made.status !== 0) throw new Unavailable(`PostgreSQL cannot create a database: ${lastLine(made.stderr)}`);
    const port = await freePort();
    const settings = [`port=${port}`, `listen_addresses=${host}`, 'wal_level=logical', 'fsync=off'];
    const flags = [...settings, 'unix_socket_directories='].flatMap((setting) => ['-c', setting]);
    const command = [...rest, join(bin, 'postgres'), '-D', join(directory, 'data'), ...flags];
    const server = new Program(first, command, { cwd: directory });
    const postgres = new Postgres(bin, port, async () => {
      // After SIGINT, the server does not wait for connected clients.
      await server.stop('SIGINT');
      await rm(directory, { recursive: true, force: true });
    });
    const isReady = async (): Promise<boolean> => (await postgres.#psql('SELECT 1')).status === 0;
    await server.waitUntilReady('PostgreSQL', isReady).catch(async (error: Error) => {
      await postgres.#stop();
      throw new Unavailable(error.message);
    });
    return postgres;
  }

  async execute(sql: string): Promise<void> {
    const { status, stderr } = await this.#psql(sql);
    if (status !== 0) throw new Error(`PostgreSQL rejected ${sql}: ${stderr}`);
  }

  /** Debezium's settings for this server. */
  get connection(): Readonly<Record<string, string>> {
    return {
      'database.hostname': host,
      'database.port': String(this.port),
      'database.user': user,
      'database.password': 'none',
      'database.dbname': 'postgres',
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stop();
  }

  #psql(sql: string): Promise<Output> {
    const target = ['-h', host, '-p', String(this.port), '-U', user, '-d', 'postgres'];
    return run(join(this.#bin, 'psql'), [...target, '-q', '-v', 'ON_ERROR_STOP=1', '-c', sql]);
  }
}
