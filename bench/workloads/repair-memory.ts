import assert from 'node:assert';
import { Client } from '@naru/client';
import { PostgresServer } from '../../tests/connect/database/postgres-server.ts';
import { ifAvailable, Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { launcher, Program, runTool } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { avroConverters, naruWorker, startRegistry, startStandalone } from '../connect-workers.ts';
import { atMost, type Figure } from '../report.ts';
import { memoryTolerance, peakMebibytesOf } from '../usage.ts';

const timeoutMs = 1_800_000;

/** A new worker repairs a copy in which every row is wrong or stale, and `naru verify` then compares it. */
export async function benchRepairMemory(scale: number): Promise<Figure[]> {
  const started = await ifAvailable(PostgresServer.start);
  if (started instanceof Unavailable) {
    console.log(`repair-memory is skipped: ${started.message}`);
    return [];
  }
  await using database = started;
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using registry = await startRegistry(cluster.bootstrapServers);
  const figures: Figure[] = [];
  for (const rows of [1, 10].map((factor) => factor * Math.ceil(100_000 * scale))) {
    const table = `rows_${rows}`;
    await database.query(`CREATE TABLE ${table} AS SELECT i AS id, i AS v FROM generate_series(1, ${rows}) i;
      CREATE TABLE ${table}_copy AS SELECT id - ${rows} / 2 AS id, 0 AS v FROM ${table};
      ALTER TABLE ${table} ADD PRIMARY KEY (id); ALTER TABLE ${table}_copy ADD PRIMARY KEY (id)`);
    const peaks = {
      Repair: await repair(database, cluster.bootstrapServers, registry.url, table),
      Comparison: await compare(database, table),
    };
    for (const [work, value] of Object.entries(peaks)) {
      const smaller = figures.find(({ name }) => name.startsWith(work));
      const limit = smaller && { name: 'a tenth of the rows', value: smaller.value };
      const name = `${work} of ${rows.toLocaleString('en')} rows: peak memory`;
      figures.push({ name, value, unit: 'MiB', limit, aim: limit && atMost(memoryTolerance, 'limit') });
    }
  }
  return figures;
}

/** Returns the peak memory of the worker, which runs both connectors. */
async function repair(
  database: PostgresServer,
  bootstrapServers: string,
  registryUrl: string,
  table: string,
): Promise<number> {
  const topic = `db.public.${table}`;
  await using client = new Client({ bootstrapServers, logger: false });
  await createTopic(client, { name: topic, partitions: 1 });
  await using worker = await startStandalone(naruWorker, {
    'bootstrap.servers': bootstrapServers,
    ...avroConverters(registryUrl),
  });
  await worker.putConnector(table, {
    ...database.captureSettings,
    'connector.class': 'PostgresSource',
    'topic.prefix': 'db',
    'slot.name': table,
    'publication.name': table,
    'table.include.list': `public.${table}`,
    'snapshot.mode': 'no_data',
  });
  await worker.putConnector(`${table}_copy`, {
    ...database.sqlSettings,
    'connector.class': 'SqlSink',
    topics: topic,
    'table.name.format': `${table}_copy`,
    'insert.mode': 'upsert',
    'pk.mode': 'record_key',
    'delete.enabled': 'true',
  });
  const offsets = async (): Promise<unknown> => (await worker.request('GET', `/connectors/${table}/offsets`)).body;
  await worker.until('the source knows its table', async () => JSON.stringify(await offsets()).includes(table));
  const { status, stderr } = await runTool('naru', ['repair', table, `public.${table}`, '--url', worker.url]);
  assert.strictEqual(status, 0, stderr);
  const sameRange = `SELECT min(id), max(id) FROM ${table} INTERSECT SELECT min(id), max(id) FROM ${table}_copy`;
  assert(await waitUntil(async () => (await database.query(sameRange)).length > 0, timeoutMs, 1_000), worker.output);
  return peakMebibytesOf(worker.pid as number);
}

async function compare({ sqlSettings }: PostgresServer, table: string): Promise<number> {
  const url = `${sqlSettings['connection.url']}?user=${sqlSettings['connection.user']}&password=${sqlSettings['connection.password']}`;
  const flags = ['--source', url, '--target', url, '--table', table, '--target-table', `${table}_copy`];
  await using verify = new Program(launcher('naru'), ['verify', ...flags]);
  let peak = Number.NaN;
  await waitUntil(() => {
    peak = peakMebibytesOf(verify.child.pid as number) || peak;
    return !verify.isRunning;
  }, timeoutMs);
  assert.strictEqual(await verify.exited, 0, verify.output);
  return peak;
}
