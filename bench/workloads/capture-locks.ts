import assert from 'node:assert';
import { setTimeout as delay } from 'node:timers/promises';
import { copySettings } from '../../tests/connect/database/copy-settings.ts';
import { PostgresServer } from '../../tests/connect/database/postgres-server.ts';
import { ConnectCluster } from '../../tests/connect/harness/worker-process.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { avroConverters, startRegistry } from '../connect-workers.ts';
import { atMost, type Figure } from '../report.ts';

const migrations = 5;
const timeoutMs = 600_000;
const lockSql = "SELECT FROM pg_locks WHERE relation = 'orders'::regclass AND mode = 'AccessShareLock'";
const differenceSql = `SELECT FROM orders a FULL JOIN copied b USING (id)
  WHERE to_jsonb(a) IS DISTINCT FROM to_jsonb(b) LIMIT 1`;

/** Each migration starts a repair, whose snapshot the next one meets. The copy must be equal in the end. */
export async function benchCaptureLocks(scale: number): Promise<Figure[]> {
  await using database = await PostgresServer.start();
  await using cluster = await ConnectCluster.start();
  await using registry = await startRegistry(cluster.brokers.bootstrapServers);
  await using worker = await cluster.startWorker({ settings: avroConverters(registry.url) });
  await database.query(`CREATE TABLE orders (id int PRIMARY KEY, v int);
    INSERT INTO orders SELECT i, 0 FROM generate_series(1, ${Math.ceil(500_000 * scale)}) i`);
  const source = { 'topic.prefix': 'db', 'table.include.list': 'public.orders' };
  await worker.putConnector('source', { 'connector.class': 'PostgresSource', ...database.captureSettings, ...source });
  const figures: Figure[] = [];
  let columns = 0;
  const addColumn = (): string => `ALTER TABLE orders ADD c${++columns} boolean DEFAULT false`;
  const untilLocked = () => worker.until('a snapshot runs', async () => (await database.query(lockSql)).length > 0);
  const measure = async (situation: string, count: number): Promise<void> => {
    const waits = await longestWaits(database, Array.from({ length: count }, addColumn));
    for (const [kind, value] of Object.entries(waits))
      figures.push({ name: `Longest ${kind} beside ${situation}`, value, unit: 'ms', aim: atMost(500) });
  };
  await untilLocked();
  await measure('the initial snapshot', 1);
  await worker.until('a repair runs', async () => JSON.stringify(await worker.status('source')).includes('repairing'));
  await untilLocked();
  await measure('a repair', migrations);
  await database.query(addColumn());
  await untilLocked();
  const [broker] = cluster.brokers.brokerIds as [number];
  await cluster.brokers.kill(broker);
  await measure('a repair without a broker', 2);
  await cluster.brokers.restart(broker);
  const sink = { ...copySettings, topics: 'db.public.orders', 'table.name.format': 'copied' };
  await worker.putConnector('sink', { 'connector.class': 'SqlSink', ...database.sqlSettings, ...sink });
  const isEqual = async (): Promise<boolean> => (await database.query(differenceSql).catch(() => [0])).length === 0;
  assert(await waitUntil(isEqual, timeoutMs, 5_000), worker.output);
  return figures;
}

/** Runs the statements two seconds apart, while an application updates one row. */
async function longestWaits(database: PostgresServer, statements: readonly string[]): Promise<Record<string, number>> {
  const sessions = { migration: await database.connect(), update: await database.connect() };
  const longest = { migration: 0, update: 0 };
  const run = async (kind: keyof typeof longest, sql: string, pauseMs: number): Promise<void> => {
    const startMs = performance.now();
    await sessions[kind].query(sql);
    longest[kind] = Math.max(longest[kind], performance.now() - startMs);
    await delay(pauseMs);
  };
  let isDone = false;
  const updating = (async () => {
    while (!isDone) await run('update', 'UPDATE orders SET v = v + 1 WHERE id = 1', 20);
  })();
  for (const sql of statements) await run('migration', sql, 2_000);
  isDone = true;
  await updating;
  await Promise.all(Object.values(sessions).map((session) => session.end()));
  return longest;
}
