// A worker of the base release stores connectors and their positions, and today's worker continues them.
import { appendFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { copySettings } from '../connect/database/copy-settings.ts';
import { PostgresServer } from '../connect/database/postgres-server.ts';
import { installTimeoutMs } from '../connect/harness/programs.ts';
import { ConnectCluster, type Settings, type WorkerProcess } from '../connect/harness/worker-process.ts';
import { readValues } from '../connect/read-topic.ts';
import { ifAvailable, Unavailable } from '../harness/installed.ts';
import { temporaryDirectory } from './archives.ts';
import { checkOutRelease, isInHistory } from './release-code.ts';
import { base } from './releases.ts';

function connectorsOf(server: PostgresServer, file: string): Record<string, Settings> {
  const warning = { 'lossy.conversions': 'warn' };
  const polling = {
    ...server.sqlSettings,
    'connector.class': 'SqlSource',
    'table.whitelist': 'orders',
    'incrementing.column.name': 'id',
    'poll.interval.ms': 200,
  };
  const capture = {
    ...server.captureSettings,
    'connector.class': 'PostgresSource',
    'table.include.list': 'public.orders',
  };
  const sink = { ...server.sqlSettings, 'connector.class': 'SqlSink', 'auto.create': 'true' };
  return {
    capture: { ...capture, 'topic.prefix': 'shop' },
    repairing: {
      ...{ ...capture, ...warning, 'topic.prefix': 'own', 'slot.name': 'own', 'publication.name': 'own' },
      ...{ 'auto.repair': 'true', 'snapshot.on.schema.change': 'true' },
    },
    'by-id': { ...polling, 'topic.prefix': 'id-', mode: 'incrementing' },
    'by-time': {
      ...{ ...polling, ...warning, 'topic.prefix': 'time-' },
      ...{ mode: 'timestamp+incrementing', 'timestamp.column.name': 'changed' },
    },
    lines: { 'connector.class': 'FileStreamSource', file, topic: 'lines' },
    upserted: { ...sink, ...copySettings, topics: 'shop.public.orders', 'table.name.format': 'upserted' },
    inserted: {
      ...sink,
      ...warning,
      topics: 'id-orders',
      'table.name.format': 'inserted',
      'flush.keeps.records': 'true',
    },
  };
}

test.skipIf(!isInHistory(base))(
  `connectors of ${base.version} continue without a gap or a repetition, also if they have deleted settings`,
  { timeout: installTimeoutMs },
  async ({ skip }) => {
    const started = await ifAvailable(() => PostgresServer.start());
    if (started instanceof Unavailable) return skip(started.message);
    await using server = started;
    await using directory = await temporaryDirectory();
    await using cluster = await ConnectCluster.start();
    const file = join(directory.path, 'app.log');
    const connectors = connectorsOf(server, file);
    const ids: number[] = [];
    /** All rows have times within one millisecond, and the rows on both sides of the upgrade have the same. */
    const write = async (): Promise<void> => {
      const added = [1, 2, 3].map((n) => ids.length + n);
      ids.push(...added);
      appendFileSync(file, `${added.join('\n')}\n`);
      await server.query(`INSERT INTO orders SELECT n, n + 0.25, timestamptz '2020-01-02Z' + n / 2 * interval '7 us'
        FROM unnest(ARRAY[${added}]) n`);
    };
    const expectAll = async (worker: WorkerProcess): Promise<void> => {
      const idsOf = async (topic: string): Promise<number[]> =>
        (await readValues(cluster.client, topic)).map((text) => {
          const { payload } = JSON.parse(text);
          return Number(payload.after?.id ?? payload.id ?? payload);
        });
      const copied = async (table: string): Promise<unknown[]> =>
        (await server.query(`SELECT id FROM ${table} WHERE amount = id + 0.25 ORDER BY id`)).map(({ id }) => id);
      const states = () =>
        Array.fromAsync(Object.keys(connectors), async (name) => {
          const [task] = (await worker.status(name))?.tasks ?? [];
          return task?.trace ?? task?.state;
        });
      const poll = { timeout: 120_000, interval: 500 };
      await expect.poll(states, poll).toEqual(Object.keys(connectors).map(() => 'RUNNING'));
      for (const topic of ['shop.public.orders', 'own.public.orders', 'id-orders', 'time-orders', 'lines'])
        await expect.poll(() => idsOf(topic), { ...poll, message: topic }).toEqual(ids);
      for (const table of ['upserted', 'inserted'])
        await expect.poll(() => copied(table), { ...poll, message: table }).toEqual(ids);
    };
    const settings = { 'key.converter': 'JsonConverter', 'value.converter.schemas.enable': 'true' };

    await server.query('CREATE TABLE orders (id int PRIMARY KEY, amount numeric(10,2), changed timestamptz NOT NULL)');
    await write();
    const command = [join(checkOutRelease(base), 'bin/naru'), 'connect'];
    const earlier = await cluster.startWorker({ mode: 'distributed', settings, command });
    for (const [name, config] of Object.entries(connectors)) await earlier.putConnector(name, config);
    await expectAll(earlier);
    await write();
    await expectAll(earlier);
    await earlier.stop();

    await write();
    renameSync(file, `${file}.1`);
    await write();
    const current = await cluster.startWorker({ mode: 'distributed', settings });
    await expectAll(current);
    await write();
    await expectAll(current);
    const slots = await server.query('SELECT slot_name FROM pg_replication_slots WHERE NOT temporary ORDER BY 1');
    expect(slots).toEqual([{ slot_name: 'debezium' }, { slot_name: 'own' }]);
  },
);
