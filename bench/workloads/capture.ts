import assert from 'node:assert';
import { Client } from '@naru/client';
import { debezium } from '../../tests/connect/database/debezium-scenario.ts';
import { PostgresServer } from '../../tests/connect/database/postgres-server.ts';
import { ifAvailable, Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { javaWorker, naruWorker, startStandalone } from '../connect-workers.ts';
import { atLeast, type Figure } from '../report.ts';
import { ifKafkaIsAvailable } from '../systems.ts';
import { costOf } from '../usage.ts';

const rowsPerTransaction = 100;
/** The share of each phase that is not measured, because it includes the start of the task. */
const warmUpShare = 1 / 3;
const phases = ['snapshot', 'changes'] as const;

type Measured = Record<(typeof phases)[number], { readonly rate: number; readonly cpu: number }>;

/**
 * Naru's connector and then Debezium read the same rows, once as a snapshot and once as a backlog of inserts in a slot.
 * Both have their default settings, and write JSON without schemas to one broker of Naru.
 */
export async function benchCapture(scale: number): Promise<Figure[]> {
  const started = await ifAvailable(PostgresServer.start);
  if (started instanceof Unavailable) {
    console.log(`capture is skipped: ${started.message}`);
    return [];
  }
  await using database = started;
  const transactions = Math.ceil(2_000 * scale);
  await database.query(`CREATE PUBLICATION dbz_publication FOR ALL TABLES; CREATE TABLE orders (
    id bigserial PRIMARY KEY, customer int NOT NULL, total numeric(10,2), paid boolean, placed timestamptz, note text)`);
  for (const slot of ['naru_changes', 'java_changes', 'naru_warm_changes', 'java_warm_changes'])
    await database.query("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", [slot]);
  await database.query(`DO $$ BEGIN FOR t IN 1..${transactions} LOOP
    INSERT INTO orders (customer, total, paid, placed, note)
      SELECT t, i * 1.25, i % 2 = 0, clock_timestamp(), md5((t * i)::text) FROM generate_series(1, ${rowsPerTransaction}) i;
    COMMIT; END LOOP; END $$`);
  await database.query('VACUUM orders');
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  const run = (name: string, command: readonly string[]): Promise<Measured> =>
    measure(name, command, database, cluster.bootstrapServers, transactions * rowsPerTransaction);
  const naru = await run('naru', naruWorker);
  const java = await ifKafkaIsAvailable('Debezium', async () =>
    run('java', await javaWorker(debezium.name, [debezium.artifact])),
  );
  return phases.flatMap((phase): Figure[] => {
    const name = `PostgreSQL capture: ${phase}`;
    const pair = (figure: 'rate' | 'cpu') => ({
      value: naru[phase][figure],
      limit: java && { name: 'Debezium', value: java[phase][figure] },
    });
    return [
      { name, ...pair('rate'), unit: 'records/s', aim: atLeast(1, 'limit') },
      { name: `${name}, CPU`, ...pair('cpu'), unit: 'µs/record' },
    ];
  });
}

async function measure(
  system: string,
  command: readonly string[],
  database: PostgresServer,
  bootstrapServers: string,
  rows: number,
): Promise<Measured> {
  await using client = new Client({ bootstrapServers, logger: false });
  await using admin = client.admin();
  const converters = ['key', 'value'].flatMap((part) => [
    [`${part}.converter`, 'org.apache.kafka.connect.json.JsonConverter'],
    [`${part}.converter.schemas.enable`, 'false'],
  ]);
  await using worker = await startStandalone(command, {
    'bootstrap.servers': bootstrapServers,
    ...Object.fromEntries(converters),
  });
  const capture = async (name: string, mode: string): Promise<Measured['changes']> => {
    const topic = `${name}.public.orders`;
    await createTopic(client, { name: topic, partitions: 1 });
    await worker.putConnector(name, {
      ...database.captureSettings,
      'connector.class': 'io.debezium.connector.postgresql.PostgresConnector',
      'plugin.name': 'pgoutput',
      'topic.prefix': name,
      'slot.name': name,
      'snapshot.mode': mode,
    });
    const count = async (): Promise<number> =>
      Number((await admin.listOffsets([{ topic, partition: 0, spec: 'latest' }]))[0]?.offset);
    await worker.until('the capture has warmed up', async () => (await count()) >= rows * warmUpShare);
    const left = rows - (await count());
    const { seconds, cpuSeconds } = await costOf([worker.pid as number], () =>
      worker.until('all rows are captured', async () => (await count()) >= rows),
    );
    await worker.request('DELETE', `/connectors/${name}`);
    assert.strictEqual(await count(), rows, `${topic} has more records than the table has rows`);
    return { rate: left / seconds, cpu: (cpuSeconds / left) * 1e6 };
  };
  // The compilers of the worker warm up on the same work.
  await capture(`${system}_warm_snapshot`, 'initial');
  await capture(`${system}_warm_changes`, 'no_data');
  return {
    snapshot: await capture(`${system}_snapshot`, 'initial'),
    changes: await capture(`${system}_changes`, 'no_data'),
  };
}
