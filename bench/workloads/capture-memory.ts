import assert from 'node:assert';
import { Client } from '@naru/client';
import { PostgresServer } from '../../tests/connect/database/postgres-server.ts';
import { ifAvailable, Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { avroConverters, naruWorker, startRegistry, startStandalone } from '../connect-workers.ts';
import { atMost, type Figure } from '../report.ts';
import { memoryTolerance, residentMebibytesOf } from '../usage.ts';

/** A new worker takes the snapshot of a table of two integers with Avro, and another one that of ten times the rows. */
export async function benchCaptureMemory(scale: number): Promise<Figure[]> {
  const started = await ifAvailable(PostgresServer.start);
  if (started instanceof Unavailable) {
    console.log(`capture-memory is skipped: ${started.message}`);
    return [];
  }
  await using database = started;
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using registry = await startRegistry(cluster.bootstrapServers);
  const figures: Figure[] = [];
  for (const rows of [1, 10].map((factor) => factor * Math.ceil(200_000 * scale))) {
    const { mebibytes, healthMs } = await measure(database, cluster.bootstrapServers, registry.url, rows);
    const name = `Snapshot of ${rows.toLocaleString('en')} rows`;
    const limit = figures[0] && { name: 'a tenth of the rows', value: figures[0].value };
    const aim = limit && atMost(memoryTolerance, 'limit');
    const note = `${healthMs.length} requests`;
    figures.push(
      { name: `${name}: peak memory`, value: mebibytes, unit: 'MiB', limit, aim },
      { name: `${name}: slowest /health`, value: Math.max(...healthMs), unit: 'ms', aim: atMost(200), note },
    );
  }
  return figures;
}

async function measure(
  database: PostgresServer,
  bootstrapServers: string,
  registryUrl: string,
  rows: number,
): Promise<{ mebibytes: number; healthMs: number[] }> {
  const name = `rows_${rows}`;
  const topic = `db.public.${name}`;
  await database.query(`CREATE TABLE ${name} AS SELECT i AS id, i AS v FROM generate_series(1, ${rows}) i;
    ALTER TABLE ${name} ADD PRIMARY KEY (id)`);
  await using client = new Client({ bootstrapServers, logger: false });
  await using admin = client.admin();
  await createTopic(client, { name: topic, partitions: 1 });
  await using worker = await startStandalone(naruWorker, {
    'bootstrap.servers': bootstrapServers,
    ...avroConverters(registryUrl),
  });
  await worker.putConnector(name, {
    ...database.captureSettings,
    'connector.class': 'PostgresSource',
    'topic.prefix': 'db',
    'slot.name': name,
    'table.include.list': `public.${name}`,
  });
  const healthMs: number[] = [];
  let [mebibytes, written] = [0, 0];
  const isComplete = async (): Promise<boolean> => {
    const startMs = performance.now();
    assert.strictEqual((await worker.request('GET', '/health')).status, 200);
    healthMs.push(performance.now() - startMs);
    mebibytes = Math.max(mebibytes, residentMebibytesOf(worker.pid as number));
    written = Number((await admin.listOffsets([{ topic, partition: 0, spec: 'latest' }]))[0]?.offset);
    return written >= rows;
  };
  await worker.until('all rows are captured', isComplete, 1_800_000);
  assert.strictEqual(written, rows, `${topic} has more records than the table has rows`);
  return { mebibytes, healthMs };
}
