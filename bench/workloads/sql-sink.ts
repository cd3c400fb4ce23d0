import assert from 'node:assert';
import { resolve } from 'node:path';
import { Client } from '@naru/client';
import { copySettings } from '../../tests/connect/database/copy-settings.ts';
import { PostgresServer } from '../../tests/connect/database/postgres-server.ts';
import type { WorkerProcess } from '../../tests/connect/harness/worker-process.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { naruWorker, startStandalone } from '../connect-workers.ts';
import { atLeast, type Figure } from '../report.ts';
import { costOf } from '../usage.ts';
import type { LoadOptions } from './load.ts';

const topic = 'shop.public.orders';
const partitions = 3;

/** Copies the same change events to PostgreSQL with this checkout's worker and with the baseline's, in turns. */
export async function benchSqlSink({ scale, runs, baseline }: LoadOptions): Promise<Figure[]> {
  await using resources = new AsyncDisposableStack();
  const { bootstrapServers } = resources.use(await startLocalCluster({ brokers: 1, coordinators: 1 }));
  const client = resources.use(new Client({ bootstrapServers, logger: false }));
  const server = resources.use(await PostgresServer.start());
  const workers: WorkerProcess[] = [];
  for (const command of baseline ? [naruWorker, [resolve(baseline, 'bin/connect-standalone.sh')]] : [naruWorker])
    workers.push(
      resources.use(
        await startStandalone(command, { 'bootstrap.servers': bootstrapServers, 'offset.flush.interval.ms': 50 }),
      ),
    );
  const rows = Math.ceil(100_000 * scale);
  await capture(client, server, workers[0]!, rows);
  const results = workers.map((): { rate: number; cpu: number }[] => []);
  for (let run = 0; run <= runs; run++)
    for (const [i, worker] of workers.entries()) {
      const result = await copy(client, server, worker, `copy_${run}_${i}`, rows);
      // The first run warms up the compilers.
      if (run > 0) results[i]!.push(result);
    }
  const medians = (key: 'rate' | 'cpu'): Pick<Figure, 'value' | 'limit'> => {
    const [value, other] = results.map((all) => all.map((one) => one[key]).sort((a, b) => a - b)[all.length >> 1]!);
    return { value: value!, limit: other === undefined ? undefined : { name: 'baseline', value: other } };
  };
  return [
    { name: 'SQL sink: upserts of change events', ...medians('rate'), unit: 'records/s', aim: atLeast(0.9, 'limit') },
    { name: 'SQL sink: CPU of the worker', ...medians('cpu'), unit: 'µs/record' },
  ];
}

const sumOf = (list: readonly { offset?: bigint | undefined }[]): number =>
  list.reduce((sum, { offset }) => sum + Number(offset ?? 0), 0);

async function capture(client: Client, server: PostgresServer, worker: WorkerProcess, rows: number): Promise<void> {
  await createTopic(client, { name: topic, partitions });
  await server.query(`
    CREATE TABLE orders (id int PRIMARY KEY, customer uuid, total numeric(10,2), placed timestamptz, note text);
    INSERT INTO orders SELECT n, md5(n::text)::uuid, n / 100.0, now(), md5(n::text) FROM generate_series(1, ${rows}) n`);
  const settings = { 'connector.class': 'PostgresSource', 'topic.prefix': 'shop', 'snapshot.mode': 'initial_only' };
  await worker.putConnector('capture', { ...settings, ...server.captureSettings });
  await using admin = client.admin();
  const ends = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, spec: 'latest' as const }));
  await worker.until('all rows are captured', async () => sumOf(await admin.listOffsets(ends)) >= rows);
  await worker.request('DELETE', '/connectors/capture');
}

async function copy(client: Client, server: PostgresServer, worker: WorkerProcess, name: string, rows: number) {
  await using admin = client.admin();
  const written = async (): Promise<number> => sumOf(await admin.listGroupOffsets(`connect-${name}`));
  const settings = { 'connector.class': 'SqlSink', topics: topic, 'table.name.format': name };
  await worker.putConnector(name, { ...settings, ...copySettings, ...server.sqlSettings });
  await worker.until('the task has started', async () => (await written()) >= rows / 10);
  const left = rows - (await written());
  const { seconds, cpuSeconds } = await costOf([worker.pid as number], () =>
    worker.until('the copy is complete', async () => (await written()) >= rows),
  );
  await worker.request('DELETE', `/connectors/${name}`);
  assert.deepStrictEqual(await server.query(`TABLE orders EXCEPT TABLE ${name} LIMIT 1`), []);
  await server.query(`DROP TABLE ${name}`);
  return { rate: left / seconds, cpu: (cpuSeconds / left) * 1e6 };
}
