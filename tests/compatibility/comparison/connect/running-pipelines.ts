import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Consumer, ConsumerRecord } from '@naru/client';
import type pg from 'pg';
import type { PostgresServer } from '../../../connect/database/postgres-server.ts';
import { ConnectCluster, type Settings, type WorkerProcess } from '../../../connect/harness/worker-process.ts';
import { startRegistry } from '../../../schema-registry/harness.ts';
import type { Observations } from '../compare.ts';
import type { Code } from '../probe.ts';
import type { Pipeline, Table } from './pipeline-cases.ts';

const rowCount = 4;
const partitions = [0, 1, 2];
const topicOf = (pipeline: number, { name }: Table): string => `my-shop${pipeline}.public.${name}`;

function sourceSql({ name, type, key, initial }: Table): string {
  return `CREATE TABLE ${name} (round int, at timestamptz, never timestamptz);
    ALTER TABLE ${name} ADD "key-1" ${type} PRIMARY KEY ${initial ? `DEFAULT ${initial}` : ''};
    INSERT INTO ${name} SELECT 0, '2024-05-06 07:00:00.123456Z', NULL, (${key})::${type}
      FROM generate_series(1, ${rowCount}) n;`;
}

function targetSql({ tables, copy }: Pipeline, i: number): string {
  const create = ({ name, type }: Table): string =>
    `CREATE TABLE copy${i}.${name} (round int, at ${copy}, "key-1" ${type} PRIMARY KEY);
    CREATE VIEW copy${i}.${name}_view AS TABLE copy${i}.${name};`;
  return `DROP SCHEMA IF EXISTS copy${i} CASCADE; CREATE SCHEMA copy${i}; ${copy ? tables.map(create).join('') : ''}`;
}

function connectorsOf(pipeline: Pipeline, i: number, postgres: PostgresServer, registry: string): Settings[] {
  const { converter, tables, capture, keyMode } = pipeline;
  const common: Record<string, string> = { 'errors.restart.max': '0' };
  for (const part of ['key.converter', 'value.converter']) {
    common[part] = converter;
    if (converter !== 'JsonConverter') common[`${part}.schema.registry.url`] = registry;
    if (!converter.startsWith('Json')) common[`${part}.scrub.invalid.names`] = 'true';
  }
  const source = {
    name: `capture${i}`,
    'connector.class': 'PostgresSource',
    'topic.prefix': `my-shop${i}`,
    'slot.name': `slot${i}`,
    'table.include.list': tables.map(({ name }) => `public.${name}`).join(),
  };
  const sink = {
    name: `sink${i}`,
    'connector.class': 'SqlSink',
    topics: tables.map((table) => topicOf(i, table)).join(),
    'table.name.format': `copy${i}.\${source.table}`,
    'insert.mode': 'upsert',
    'pk.mode': keyMode,
    'pk.fields': keyMode === 'record_key' ? '' : converter.startsWith('Json') ? 'key-1' : 'key_1',
    'auto.create': 'true',
    'auto.evolve': 'true',
  };
  return [
    { ...common, ...postgres.captureSettings, ...source, ...capture },
    { ...common, ...postgres.sqlSettings, ...sink },
  ];
}

/** Waits until a round of updates has reached the copies or a task has failed, and observes the copies. */
async function observeCopies(
  worker: WorkerProcess,
  session: pg.Client,
  pipeline: Pipeline,
  i: number,
  round: number,
): Promise<Observations> {
  const failed = async (): Promise<string> => {
    const statuses = await Promise.all([worker.status(`capture${i}`), worker.status(`sink${i}`)]);
    return ['capture', 'sink'].filter((_, at) => statuses[at]?.tasks[0]?.state === 'FAILED').join();
  };
  const observed: Record<string, string> = {};
  for (const { name, type } of pipeline.tables) {
    const copy = `copy${i}.${name}`;
    const select = async (sql: string): Promise<string[]> => {
      const exists = (await session.query('SELECT to_regclass($1) AS id', [copy])).rows[0].id !== null;
      return exists ? (await session.query({ text: sql, rowMode: 'array' })).rows.map(String) : [];
    };
    await worker.until(
      `${copy} has round ${round}`,
      async () =>
        (await select(`SELECT 1 FROM ${copy} WHERE round = ${round}`)).length >= rowCount || (await failed()) !== '',
    );
    const rows = await select(`SELECT (to_jsonb(t) - 'round')::text FROM ${copy} t ORDER BY 1`);
    const columns = await select(`SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
      WHERE attrelid = '${copy}'::regclass AND attnum > 0 ORDER BY attnum`);
    observed[`rows for ${type} keys of ${pipeline.name}`] = rows.join(' ');
    observed[`columns for ${type} keys of ${pipeline.name}`] = columns.join(' ');
  }
  return { ...observed, [`failed tasks of ${pipeline.name}`]: await failed() };
}

/** Observes the bytes and the partitions of the keys since the last call. */
async function observeKeys(consumer: Consumer, pipelines: readonly Pipeline[]): Promise<Observations> {
  const records: ConsumerRecord[] = [];
  for (const end of await consumer.endOffsets(consumer.assignment()))
    while ((await consumer.position(end)) < end.offset) records.push(...(await consumer.poll(50)));
  const entries = pipelines.flatMap(({ name, tables }, i) =>
    tables.map((table) => {
      const keys = records
        .filter(({ topic }) => topic === topicOf(i, table))
        .map(({ key, partition }) => `${partition}:${JSON.stringify(key?.toString('latin1'))}`);
      return [`partitions and bytes of ${table.type} keys of ${name}`, [...new Set(keys)].sort().join(' ')];
    }),
  );
  return Object.fromEntries(entries);
}

/**
 * Runs the pipelines with a worker of each version in turn. Every row is updated while no worker runs, and again while
 * one does. An update changes only the column `round`, so each version should leave the same observations.
 */
export async function runPipelines(
  postgres: PostgresServer,
  pipelines: readonly Pipeline[],
  path: readonly Code[],
): Promise<Observations[]> {
  await using resources = new AsyncDisposableStack();
  const directory = resources.use(mkdtempDisposableSync(join(tmpdir(), 'naru-pipelines-')));
  const session = resources.adopt(await postgres.connect(), (one) => one.end());
  const cluster = resources.use(await ConnectCluster.start());
  const registry = resources.use(await startRegistry(cluster.brokers.bootstrapServers));
  const consumer = resources.use(cluster.client.consumer({ autoOffsetReset: 'earliest' }));
  const tables = [...new Set(pipelines.flatMap((one) => one.tables))];
  await session.query(`SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
    DROP SCHEMA public CASCADE; CREATE SCHEMA public; DROP PUBLICATION IF EXISTS dbz_publication;
    ${tables.map(sourceSql).join('')} ${pipelines.map(targetSql).join('')}
    CREATE PUBLICATION dbz_publication FOR TABLE ${tables.map(({ name }) => name)}`);
  const topics = pipelines.flatMap((one, i) => one.tables.map((table) => topicOf(i, table)));
  await cluster.client
    .admin()
    .createTopics(topics.map((name) => ({ name, partitions: partitions.length })))
    .orThrow();
  consumer.assign(topics.flatMap((topic) => partitions.map((partition) => ({ topic, partition }))));

  let round = 0;
  const update = (): Promise<unknown> => {
    round++;
    return session.query(tables.map(({ name }) => `UPDATE ${name} SET round = ${round}`).join(';'));
  };
  const results: Observations[] = [];
  for (const { root } of path) {
    await update();
    const worker = await cluster.startWorker({
      command: [join(root, 'bin/naru'), 'connect'],
      settings: { 'offset.storage.file.filename': join(directory.path, 'offsets') },
      connectors: pipelines.flatMap((one, i) => connectorsOf(one, i, postgres, registry.url)),
    });
    const copies = async (): Promise<Observations> => {
      const observed = {};
      for (const [i, one] of pipelines.entries())
        Object.assign(observed, await observeCopies(worker, session, one, i, round));
      return observed;
    };
    await copies();
    await update();
    const observed = await copies();
    await worker.stop();
    results.push({ ...observed, ...(await observeKeys(consumer, pipelines)) });
  }
  return results;
}
