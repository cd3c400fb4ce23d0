import { join } from 'node:path';
import { describe, test } from 'vitest';
import { PostgresServer } from '../../../connect/database/postgres-server.ts';
import { ConnectCluster } from '../../../connect/harness/worker-process.ts';
import { serverFor } from '../../../connect/oracle/values-route.ts';
import { temporaryDirectory } from '../../archives.ts';
import type { Observations } from '../compare.ts';
import { type Code, compareReleases, comparisonTimeoutMs, hasOracles } from '../probe.ts';

/** Each sink writes to the schema with its name. A subscriber of `published` stops at a table that it lacks. */
const sinks = { managed: { 'auto.create': 'false' }, published: { 'auto.create': 'true' } };
const converters = { 'key.converter': 'JsonConverter', 'value.converter': 'JsonConverter' };

/** Captures an outbox that is created after its connector, and copies it into tables that exist. */
async function observe(postgres: PostgresServer, { root }: Code): Promise<Observations> {
  await using resources = new AsyncDisposableStack();
  const directory = resources.use(await temporaryDirectory());
  const session = resources.adopt(await postgres.connect(), (one) => one.end());
  const select = async (text: string): Promise<string[]> =>
    (await session.query({ text, rowMode: 'array' })).rows.flat();
  for (const name of await select('SELECT pubname FROM pg_publication'))
    await session.query(`DROP PUBLICATION ${name}`);
  for (const schema of ['public', ...Object.keys(sinks)])
    await session.query(`DROP SCHEMA IF EXISTS ${schema} CASCADE; CREATE SCHEMA ${schema};
      CREATE TABLE ${schema}.events (id int PRIMARY KEY)`);
  await session.query(`SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
    CREATE PUBLICATION standby FOR TABLES IN SCHEMA published; INSERT INTO events VALUES (0)`);

  const cluster = resources.use(await ConnectCluster.start());
  const topics = ['shop.public.events', 'shop.public.outbox'];
  await cluster.client
    .admin()
    .createTopics(topics.map((name) => ({ name, partitions: 1 })))
    .orThrow();
  const source = {
    name: 'capture',
    'connector.class': 'PostgresSource',
    'topic.prefix': 'shop',
    'table.include.list': 'public.events,public.outbox',
    'skipped.operations': 'd',
    'heartbeat.interval.ms': '500',
    ...postgres.captureSettings,
  };
  const copies = Object.entries(sinks).map(([name, settings]) => ({
    name,
    'connector.class': 'SqlSink',
    topics: topics.join(),
    'table.name.format': `${name}.events`,
    'insert.mode': 'upsert',
    'pk.mode': 'record_key',
    ...postgres.sqlSettings,
    ...settings,
  }));
  const worker = await cluster.startWorker({
    command: [join(root, 'bin/naru'), 'connect'],
    settings: { 'offset.storage.file.filename': join(directory.path, 'offsets') },
    connectors: [source, ...copies].map((settings) => ({ ...converters, ...settings })),
  });
  const untilCopied = (id: number): Promise<unknown> =>
    worker.until(`both copies have row ${id}`, async () => {
      return (
        (await select(`SELECT id FROM managed.events JOIN published.events USING (id) WHERE id = ${id}`)).length > 0
      );
    });
  await untilCopied(0);
  await session.query(`CREATE TABLE outbox (id int PRIMARY KEY);
    INSERT INTO outbox VALUES (1), (2), (3); DELETE FROM outbox WHERE id < 3`);
  await untilCopied(3);
  await worker.stop();

  const observed: Record<string, string> = {
    'inserts of a later table': `${await select('SELECT id FROM managed.events WHERE id > 0 ORDER BY 1')}`,
  };
  for (const name of Object.keys(sinks))
    observed[`tables in the ${name} schema`] =
      `${await select(`SELECT tablename FROM pg_tables WHERE schemaname = '${name}' ORDER BY 1`)}`;
  return observed;
}

describe.skipIf(!hasOracles)('publications', { timeout: comparisonTimeoutMs }, () => {
  const postgres = serverFor(() => PostgresServer.start(15));

  test('capture has the first inserts of a new table, and sinks add no table to a schema of others', () =>
    compareReleases('publications', (code) => observe(postgres(), code)));
});
