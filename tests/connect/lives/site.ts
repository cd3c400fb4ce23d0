// The servers that many copies share, and their faults.
import assert from 'node:assert';
import { existsSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { removeWithRun } from '../../harness/guardian/run.ts';
import { waitUntil } from '../../harness/wait.ts';
import { startRegistry } from '../../schema-registry/harness.ts';
import { products, type TestDatabase } from '../database/databases.ts';
import { PgBouncer } from '../database/pgbouncer.ts';
import { PostgresServer } from '../database/postgres-server.ts';
import { ConnectCluster, type WorkerProcess } from '../harness/worker-process.ts';
import { type Hosting, keySettings, mysqlTarget, postgresTarget, type Target, type TargetProduct } from './targets.ts';

export const checkout: string = join(import.meta.dirname, '../../..');

/** Since version 17, a standby can keep the slots of its primary. */
const postgresVersion = 18;
const sessionMs = 6_000;
const serverSettings = {
  max_connections: 600,
  max_wal_senders: 200,
  max_replication_slots: 200,
  max_slot_wal_keep_size: '20GB',
  wal_sender_timeout: '20s',
  // These only save time.
  autovacuum: 'off',
  jit: 'off',
  scram_iterations: 1,
  full_page_writes: 'off',
};

/** Only timeouts and intervals differ from the defaults. */
const workerSettings = {
  'session.timeout.ms': sessionMs,
  'heartbeat.interval.ms': 1_000,
  'consumer.session.timeout.ms': sessionMs,
  'consumer.heartbeat.interval.ms': 2_000,
  'consumer.metadata.max.age.ms': 3_000,
  'scheduled.rebalance.max.delay.ms': 0,
  'offset.flush.interval.ms': 5_000,
};

export class Site implements AsyncDisposable {
  source!: PostgresServer;
  target!: PostgresServer;
  cluster!: ConnectCluster;
  registryUrl = '';
  workers: WorkerProcess[] = [];
  /** The root of the code that the workers run. */
  code: string = checkout;
  readonly #resources = new AsyncDisposableStack();
  readonly #mysql = new Map<Hosting | undefined, Promise<TestDatabase>>();
  #pooler: Promise<PgBouncer> | undefined;
  #leftovers: Promise<string[]> | undefined;

  async start(): Promise<void> {
    this.source = await this.#startPostgres();
    this.target = await this.#startPostgres();
    // The broker does not crash here, and its syncs would slow the creation of hundreds of topics.
    const parent = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
    const dataDirectory = this.#resources.use(mkdtempDisposableSync(join(parent, 'naru-lives-'))).path;
    removeWithRun(dataDirectory);
    this.cluster = this.#resources.use(await ConnectCluster.start({ dataDirectory }));
    this.registryUrl = this.#resources.use(await startRegistry(this.cluster.brokers.bootstrapServers)).url;
  }

  get worker(): WorkerProcess {
    return this.workers[0] as WorkerProcess;
  }

  async startWorkers(code: string, count: number): Promise<void> {
    const options = {
      mode: 'distributed',
      command: [join(code, 'bin/naru'), 'connect'],
      settings: workerSettings,
    } as const;
    this.code = code;
    this.workers = await Array.fromAsync({ length: count }, () => this.cluster.startWorker(options));
  }

  async createTarget(product: TargetProduct, name: string, hosting?: Hosting): Promise<Target> {
    if (hosting === 'pooler') {
      this.#pooler ??= PgBouncer.start(this.target).then((pooler) => this.#resources.use(pooler));
      return postgresTarget(this.target, name, await this.#pooler);
    }
    if (product === 'PostgreSQL') return postgresTarget(this.target, name);
    if (!this.#mysql.has(hosting)) this.#mysql.set(hosting, this.#startMysql(hosting && keySettings[hosting]));
    return mysqlTarget(await this.#mysql.get(hosting)!, name);
  }

  /** Fails if another application finds anything that the sinks have left in the connections of their pooler. */
  async checkPool(): Promise<void> {
    this.#leftovers ??= this.#pooler!.then((pooler) => pooler.leftovers()).finally(() => {
      this.#leftovers = undefined;
    });
    assert.deepStrictEqual(await this.#leftovers, []);
  }

  /** Suspends a worker until the other one has taken over its tasks, and has had time to write. */
  async suspend(index: number, meanwhile: () => Promise<unknown>): Promise<void> {
    const [worker, other] = [this.workers[index], this.workers[1 - index]] as [WorkerProcess, WorkerProcess];
    worker.signal('SIGSTOP');
    await meanwhile();
    const hasTakenOver = async (): Promise<boolean> => {
      const { body } = await other.request('GET', '/connectors?expand=status');
      return !JSON.stringify(body).includes(`"worker_id":"${new URL(worker.url).host}"`);
    };
    assert(await waitUntil(hasTakenOver, 120_000, 1_000), 'the tasks of the suspended worker have not moved');
    await delay(3_000);
    worker.signal('SIGCONT');
  }

  /** Replaces the source with a standby, which misses what `lost` commits. */
  async failOver(replicated: () => Promise<unknown>, lost?: () => Promise<unknown>): Promise<void> {
    const primary = this.source;
    const standby = this.#resources.use(await primary.startStandby());
    const slots = 'SELECT FROM pg_replication_slots WHERE failover AND NOT temporary';
    const hasSlots = async (): Promise<boolean> => {
      const wanted = await primary.query(`SELECT pg_log_standby_snapshot(); ${slots}`);
      return (
        (await standby.query(`SELECT pg_sync_replication_slots(); ${slots}`).catch(() => [])).length === wanted.length
      );
    };
    // The slot of a failed connector does not advance, so the standby never receives it.
    await waitUntil(hasSlots, 15_000, 1_000);
    await replicated();
    const [end] = await primary.query('SELECT pg_current_wal_flush_lsn() AS lsn');
    const hasReplayed = async (): Promise<boolean> =>
      (await standby.query('SELECT WHERE pg_last_wal_replay_lsn() >= $1', [end?.lsn])).length > 0;
    assert(await waitUntil(hasReplayed, 120_000, 200), 'the standby has not caught up');
    if (lost !== undefined) await standby.stop().then(lost);
    await primary.kill();
    if (!standby.isRunning) await standby.start();
    await standby.promote();
    this.source = standby;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.workers.map((worker) => worker.kill()));
    await this.#resources.disposeAsync();
  }

  async #startPostgres(): Promise<PostgresServer> {
    const server = this.#resources.use(await PostgresServer.start(postgresVersion, serverSettings));
    // This applies `scram_iterations`.
    await server.query(`ALTER ROLE CURRENT_USER PASSWORD '${server.sqlSettings['connection.password']}'`);
    return server;
  }

  async #startMysql(keySetting: string | undefined): Promise<TestDatabase> {
    const server = this.#resources.use(await products.find(({ product }) => product === 'MySQL')!.start());
    await server.query('SET GLOBAL max_connections = 600');
    if (keySetting) await server.query(`SET GLOBAL ${keySetting} = ON`);
    return server;
  }
}
