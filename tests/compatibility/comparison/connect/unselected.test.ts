import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Consumer } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { PostgresServer } from '../../../connect/database/postgres-server.ts';
import { encodings, typeWithOutput, unprintableTables } from '../../../connect/database/unprintable.ts';
import { ConnectCluster, type WorkerProcess } from '../../../connect/harness/worker-process.ts';
import { serverFor } from '../../../connect/oracle/values-route.ts';
import { Dice } from '../../../schema-registry/oracle/dice.ts';
import { temporaryDirectory } from '../../archives.ts';
import { isBefore, type Observations } from '../compare.ts';
import {
  type Code,
  comparisonTimeoutMs,
  current,
  expectListed,
  hasOracles,
  releasedCode,
  seed,
  size,
} from '../probe.ts';

/** The transactions insert the orders from 1 to `orders`, between the rows of tables that are not selected. */
interface Workload {
  readonly name: string;
  readonly encoding: string;
  readonly transactions: readonly string[];
  readonly orders: number;
}

type Table = (name: string) => string;

const ordinaryTables: readonly Table[] = [
  (name) => `CREATE TABLE ${name} AS SELECT generate_series(1, 2000)`,
  (name) => `CREATE TABLE ${name} AS SELECT 'NaN'::numeric, '{{1},{2}}'::int[]; TRUNCATE ${name}`,
  (name) => `CREATE TABLE ${name} AS SELECT repeat('x', 300000); DROP TABLE ${name}`,
];
const bytes =
  (mib: number): Table =>
  (name) =>
    `CREATE TABLE ${name} (v bytea COMPRESSION lz4);
    INSERT INTO ${name} SELECT textsend(repeat(repeat('x', 1 << 20), ${mib}))`;

function workloads(dice: Dice): Workload[] {
  const workload = (name: string, encoding: string, tables: readonly Table[]): Workload => {
    let orders = 0;
    const order = (): string => `INSERT INTO orders VALUES (${++orders})`;
    const perhaps = (): string => (dice.chance(0.6) ? order() : '');
    const mixed = dice.shuffled([...tables, ...ordinaryTables]);
    const transactions = [...mixed.map((table, i) => [perhaps(), table(`t${i}`), perhaps()].join(';')), order()];
    return { name, encoding, transactions, orders };
  };
  // Release 0.5.0 also fails while the catalog has such a name, which would hide the other tables.
  const { 'table name': _, 'schema name': __, ...others } = unprintableTables;
  const unprintable = Array.from({ length: size }, () => Object.values(others)).flat();
  return [
    workload('ordinary rows', 'UTF8', []),
    ...encodings.map((encoding) => workload(`unprintable rows in ${encoding}`, encoding, unprintable)),
    // The text of the first is too long for V8, and that of the second for PostgreSQL.
    workload('large rows', 'UTF8', [bytes(257 + dice.nextInt(10)), bytes(513 + dice.nextInt(10))]),
  ];
}

function expectSmall({ pid }: WorkerProcess): void {
  if (!existsSync('/proc')) return;
  const peakKib = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
  expect(peakKib / 1_024, "the worker's peak memory in MiB").toBeLessThan(400);
}

async function pollOrders(consumer: Consumer): Promise<number[]> {
  return Array.from(await consumer.poll(50), ({ value }) => JSON.parse(String(value)).after.id);
}

/** Runs the workloads beside a worker of the first version, and observes the orders after each version in turn. */
async function observe(postgres: PostgresServer, all: readonly Workload[], path: Code[]): Promise<Observations[]> {
  await using resources = new AsyncDisposableStack();
  const directory = resources.use(await temporaryDirectory());
  const cluster = resources.use(await ConnectCluster.start());
  const runs = [];
  for (const [i, workload] of all.entries()) {
    const name = `shop${i}`;
    await postgres.query(`CREATE DATABASE ${name} ENCODING '${workload.encoding}' TEMPLATE template0`);
    resources.defer(async () => void (await postgres.query(`DROP DATABASE ${name}`)));
    const session = resources.adopt(await postgres.connect(name), (one) => one.end());
    await session.query(`CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (0)`);
    await session.query(typeWithOutput('mute'));
    const topic = `${name}.public.orders`;
    await cluster.client
      .admin()
      .createTopics([{ name: topic, partitions: 1 }])
      .orThrow();
    const consumer = resources.use(cluster.client.consumer({ autoOffsetReset: 'earliest' }));
    consumer.assign([{ topic, partition: 0 }]);
    runs.push({ name, workload, session, consumer, ids: [] as number[] });
  }
  const connectors = runs.map(({ name }) => ({
    ...postgres.captureSettings,
    ...{ name, 'database.dbname': name, 'topic.prefix': name, 'slot.name': name },
    ...{ 'connector.class': 'PostgresSource', 'table.include.list': 'public.orders', 'errors.restart.max': 0 },
  }));
  const results: Observations[] = [];
  for (const code of path) {
    await using worker = await cluster.startWorker({
      command: [join(code.root, 'bin/naru'), 'connect'],
      settings: { 'offset.storage.file.filename': join(directory.path, 'offsets') },
      connectors,
    });
    for (const { name, workload, session, consumer, ids } of runs) {
      const untilOrder = (id: number): Promise<void> =>
        worker.until(`${name} has order ${id} or has failed`, async () => {
          ids.push(...(await pollOrders(consumer)));
          return ids.includes(id) || (await worker.status(name))?.tasks[0]?.state === 'FAILED';
        });
      await untilOrder(0);
      if (code === path[0]) for (const sql of workload.transactions) await session.query(sql);
      await untilOrder(workload.orders);
    }
    if (code === current) expectSmall(worker);
    await worker.stop();
    const isIdle = async (): Promise<boolean> =>
      (await postgres.query('SELECT FROM pg_replication_slots WHERE active')).length === 0;
    await worker.until('the slots are idle', isIdle);
    const observed: Record<string, string> = {};
    for (const run of runs) {
      const { workload, consumer, ids } = run;
      for (const end of await consumer.endOffsets(consumer.assignment()))
        while ((await consumer.position(end)) < end.offset) ids.push(...(await pollOrders(consumer)));
      const outcome = ids.includes(workload.orders) ? 'each once' : 'the task fails';
      observed[`orders beside ${workload.name}`] = ids.every((id, i) => id === i) ? outcome : String(ids);
      // The next version does not answer for the orders that this one has repeated.
      run.ids = [...new Set(ids)];
    }
    results.push(observed);
  }
  return results;
}

describe.skipIf(!hasOracles)('unselected tables', { timeout: comparisonTimeoutMs }, () => {
  const postgres = serverFor(() => PostgresServer.start(15, { max_wal_senders: 20 }));

  test('their rows do not stop capture, and a connector that they have stopped continues after an upgrade', async () => {
    const all = workloads(new Dice(String(seed)));
    const [after] = await observe(postgres(), all, [current]);
    expect(Object.values(after!)).toEqual(all.map(() => 'each once'));
    const pairs = [];
    // Earlier releases published all tables by default.
    for (const code of releasedCode().filter(({ version }) => !isBefore(version, '0.5.0'))) {
      const [before, upgraded] = await observe(postgres(), all, [code, current]);
      expect(upgraded, `after an upgrade from ${code.version}`).toEqual(after);
      pairs.push({ version: code.version, before: before!, after: after! });
    }
    expectListed('unselected', pairs);
  });
});
