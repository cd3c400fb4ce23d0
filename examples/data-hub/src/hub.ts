/**
 * Rows of PostgreSQL are written to the log once. From there they reach a search index and a bulk store, each at its
 * own pace. See docs/connect/data-hub.md.
 */
import { deepStrictEqual } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { PostgresServer } from '../../../tests/connect/database/postgres-server.ts';
import { ConnectCluster, type WorkerProcess } from '../../../tests/connect/harness/worker-process.ts';
import { type FileServer, HdfsServer, S3Server, SearchServer } from '../../../tests/connect/stores/servers.ts';
import { ifAvailable, Unavailable } from '../../../tests/harness/installed.ts';

interface Hub {
  readonly database: PostgresServer;
  readonly search: SearchServer;
  readonly bulk: FileServer;
  readonly worker: WorkerProcess;
}

interface Measurement {
  readonly id: number;
}

const topic = 'hub.public.measurements';
const interruption = new AbortController();
const { signal } = interruption;

async function startBulkStore(prefersHdfs: boolean): Promise<FileServer> {
  if (prefersHdfs) return HdfsServer.start();
  const server = await ifAvailable(() => S3Server.start());
  if (!(server instanceof Unavailable)) return server;
  signal.throwIfAborted();
  console.log(`  using HDFS instead of S3, because ${server.message}`);
  return HdfsServer.start();
}

async function startHub(resources: AsyncDisposableStack, prefersHdfs: boolean): Promise<Hub> {
  const start = async <Server extends AsyncDisposable>(
    name: string,
    launch: () => Promise<Server>,
  ): Promise<Server> => {
    signal.throwIfAborted();
    console.log(`  ${name}`);
    return resources.use(await launch());
  };
  console.log('Starting the servers on 127.0.0.1. The first run downloads those that are missing.');
  const database = await start('PostgreSQL', () => PostgresServer.start());
  const search = await start('the search index', () => SearchServer.start());
  const bulk = await start('the bulk store', () => startBulkStore(prefersHdfs));
  const cluster = await start('Naru', () => ConnectCluster.start());
  const settings = { 'key.converter': 'JsonConverter', 'value.converter.schemas.enable': 'true' };
  return { database, search, bulk, worker: await start('Connect', () => cluster.startWorker({ settings })) };
}

async function createConnectors({ database, search, bulk, worker }: Hub): Promise<void> {
  await database.query('CREATE TABLE measurements (id serial PRIMARY KEY, host text, cpu float8, memory_mb integer)');
  await worker.putConnector('database', {
    'connector.class': 'PostgresSource',
    ...database.captureSettings,
    'topic.prefix': 'hub',
    'table.include.list': 'public.measurements',
    format: 'row',
  });
  const sink = { topics: topic, 'errors.retry.delay.max.ms': 1_000 };
  await worker.putConnector('search', { ...search.settings, ...sink });
  await worker.putConnector('bulk', {
    ...bulk.settings,
    ...sink,
    'format.class': 'JsonFormat',
    'rotate.schedule.interval.ms': 1_000,
  });
  console.log(`\nThe connectors are at ${worker.url}/connectors?expand=status`);
}

async function rowsOf(bulk: FileServer): Promise<Measurement[]> {
  const files = await Array.fromAsync(await bulk.paths(`topics/${topic}`), (path) => bulk.read(path));
  const lines = files.join('').split('\n').filter(Boolean);
  return lines.map((line) => JSON.parse(line));
}

/** Waits until the servers that run have all rows, and prints their counts. */
async function showCounts({ database, search, bulk, worker }: Hub): Promise<void> {
  const { length: rows } = await database.query('SELECT id FROM measurements');
  await worker.until(`the sinks have ${rows} rows`, async () => {
    await sleep(200, undefined, { signal });
    const indexed = search.isRunning ? await search.count(topic).catch(() => 0) : undefined;
    const { length: stored } = await rowsOf(bulk);
    if (stored < rows || (indexed ?? rows) < rows) return false;
    console.log(`  PostgreSQL ${rows}   search index ${indexed ?? 'down'}   bulk store ${stored}`);
    return true;
  });
}

async function insertRows(hub: Hub, rounds: number): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await hub.database.query(`INSERT INTO measurements (host, cpu, memory_mb)
      SELECT 'server-' || n % 20, random(), 16000 * random() FROM generate_series(1, 1000) n`);
    await showCounts(hub);
  }
}

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { hdfs: { type: 'boolean', default: false } } });
  await using resources = new AsyncDisposableStack();
  const hub = await startHub(resources, values.hdfs);
  const { database, search, bulk } = hub;
  await createConnectors(hub);

  console.log('\n1. Rows flow through the log to both sinks.');
  await insertRows(hub, 2);

  console.log('\n2. The search index is killed. The bulk store continues.');
  await search.kill();
  await insertRows(hub, 3);

  console.log('\n3. The search index starts again and catches up.');
  await search.start();
  await showCounts(hub);

  const rows = await database.query('SELECT * FROM measurements ORDER BY id');
  for (const copy of [Object.values(await search.documents<Measurement>(topic)), await rowsOf(bulk)]) {
    copy.sort((a, b) => a.id - b.id);
    deepStrictEqual(copy, rows);
  }
  console.log(`\nBoth sinks have each of the ${rows.length} rows once, with the values of the database.`);
}

for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interruption.abort());
signal.addEventListener('abort', () => console.log('\nStopping the servers.'));
try {
  await main();
} catch (error) {
  // Ctrl-C also reaches the servers, so any step can fail after it.
  if (!signal.aborted) console.error(`data-hub: ${(error as Error).message}`);
  if (!signal.aborted && error instanceof Unavailable)
    console.error('docs/connect/data-hub.md lists the requirements.');
  process.exitCode = signal.aborted ? 130 : 1;
}
