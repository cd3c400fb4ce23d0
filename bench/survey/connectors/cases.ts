import { once } from 'node:events';
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { Client } from '@naru/client';
import { copySettings } from '../../../tests/connect/database/copy-settings.ts';
import { PostgresServer } from '../../../tests/connect/database/postgres-server.ts';
import { isListening } from '../../../tests/connect/harness/server-process.ts';
import type { Settings, WorkerProcess } from '../../../tests/connect/harness/worker-process.ts';
import {
  type FileServer,
  HdfsServer,
  RedisServer,
  S3Server,
  SearchServer,
} from '../../../tests/connect/stores/servers.ts';
import { freePort } from '../../../tests/harness/ports.ts';
import { waitUntil } from '../../../tests/harness/wait.ts';
import { commitGroups, drawnOrders, fillTopic, listOf } from '../drawn.ts';

export interface Stage {
  readonly size: number;
  /** Names the connector, and begins the names of its topics and tables. */
  readonly name: string;
  readonly random: () => number;
  readonly client: Client;
  readonly bootstrapServers: string;
  readonly worker: WorkerProcess;
  /** Disposed of after the connector has stopped. */
  readonly resources: AsyncDisposableStack;
  /** Starts a server, or returns the one of the previous transfer if it is of the same kind. */
  serverOf<Server extends AsyncDisposable>(kind: { start(): Promise<Server> }): Promise<Server>;
}

/** It is timed from the creation of the connector until the target has as many items as the input. */
export interface Transfer {
  readonly settings: Settings;
  count(): number | Promise<number>;
  /** Sends the input to a connector that does not fetch it. */
  readonly send?: () => Promise<unknown>;
}

export interface Case {
  readonly connector: string;
  /** Distinguishes the cases of one connector. */
  readonly variant?: string;
  readonly input?: string;
  readonly sizes: readonly number[];
  setUp(stage: Stage): Promise<Transfer>;
}

const records = { input: 'records', sizes: [10, 5_000, 50_000] };
const requests = { input: 'requests', sizes: [10, 200, 2_000] };
const senders = 10;
const recordsPerPage = 500;
const asText = { 'value.converter': 'StringConverter' };

async function recordsIn({ client }: Stage, topics: readonly string[], partitions = 1): Promise<number> {
  const ends = topics.flatMap((topic) =>
    listOf(partitions, (partition) => ({ topic, partition, spec: 'latest' as const })),
  );
  await using admin = client.admin();
  return (await admin.listOffsets(ends)).reduce((sum, { offset }) => sum + Number(offset), 0);
}

/** The topics exist before, so that their creation does not count. */
async function intoTopics(stage: Stage, topics: readonly string[], settings: Settings): Promise<Transfer> {
  await using admin = stage.client.admin();
  await admin.createTopics(topics.map((name) => ({ name, partitions: 1 }))).orThrow();
  return { settings, count: () => recordsIn(stage, topics) };
}

function intoTopic(stage: Stage, settings: Settings): Promise<Transfer> {
  return intoTopics(stage, [stage.name], { topic: stage.name, ...settings });
}

async function fromTopic(stage: Stage, settings: Settings, count: Transfer['count']): Promise<Transfer> {
  await fillTopic(stage.client, stage.name, drawnOrders(stage.size, stage.random));
  return { settings: { topics: stage.name, ...settings }, count };
}

function linesIn(bytes: Buffer | string): number {
  return bytes.toString().split('\n').length - 1;
}

const files: readonly Case[] = [
  {
    connector: 'FileStreamSource',
    ...records,
    setUp(stage) {
      const file = join(stage.worker.directory, stage.name);
      writeFileSync(file, `${drawnOrders(stage.size, stage.random).join('\n')}\n`);
      return intoTopic(stage, { file, ...asText });
    },
  },
  {
    connector: 'FileStreamSink',
    ...records,
    setUp(stage) {
      const file = join(stage.worker.directory, stage.name);
      const count = (): number => (statSync(file, { throwIfNoEntry: false }) ? linesIn(readFileSync(file)) : 0);
      return fromTopic(stage, { file, ...asText }, count);
    },
  },
  { connector: 'DirectorySource', ...records, setUp: (stage) => fromDirectory(stage, stage.size) },
  {
    connector: 'DirectorySource',
    variant: 'many files',
    input: 'files',
    sizes: [2, 100, 1_000],
    setUp: (stage) => fromDirectory(stage, 1),
  },
];

function fromDirectory(stage: Stage, rowsPerFile: number): Promise<Transfer> {
  const directory = join(stage.worker.directory, stage.name);
  mkdirSync(directory);
  const rows = drawnOrders(stage.size, stage.random).map((order) => `${Object.values(JSON.parse(order))}\n`);
  for (let first = 0; first < rows.length; first += rowsPerFile)
    writeFileSync(
      join(directory, `${first}.csv`),
      `id,customer,paid,note\n${rows.slice(first, first + rowsPerFile).join('')}`,
    );
  return intoTopic(stage, { 'input.path': directory });
}

async function listen({ resources }: Stage, listener: RequestListener): Promise<string> {
  const server = resources.use(createServer(listener));
  resources.defer(() => server.closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function toHttp(stage: Stage, format: string): Promise<Transfer> {
  let count = 0;
  const url = await listen(stage, async (request, response) => {
    const body = await text(request);
    count += [JSON.parse(body)].flat().length;
    response.end();
  });
  return fromTopic(stage, { 'http.url': url, 'http.body.format': format }, () => count);
}

const http: readonly Case[] = [
  { connector: 'HttpSink', ...requests, setUp: (stage) => toHttp(stage, 'single') },
  { connector: 'HttpSink', variant: 'arrays', ...records, setUp: (stage) => toHttp(stage, 'array') },
  {
    connector: 'HttpSource',
    ...records,
    async setUp(stage) {
      const orders = drawnOrders(stage.size, stage.random);
      const url = await listen(stage, (request, response) => {
        const first = Number(request.url?.split('=')[1]) + 1;
        response.end(`[${orders.slice(first, first + recordsPerPage)}]`);
      });
      const pages = { 'http.url': `${url}/?after=\${offset}`, 'http.initial.offset': -1, 'http.offset.pointer': '/id' };
      return intoTopic(stage, pages);
    },
  },
  {
    connector: 'WebhookSource',
    ...requests,
    async setUp(stage) {
      const [url, orders] = [`http://127.0.0.1:${await freePort()}`, drawnOrders(stage.size, stage.random)];
      const headers = { 'content-type': 'application/json' };
      const post = async (): Promise<void> => {
        for (let body = orders.pop(); body !== undefined; body = orders.pop())
          await (await fetch(url, { method: 'POST', headers, body })).arrayBuffer();
      };
      const send = async (): Promise<void> => {
        await waitUntil(() => isListening(Number(new URL(url).port)), 60_000, 5);
        await Promise.all(listOf(senders, post));
      };
      return { ...(await intoTopic(stage, { listeners: url })), send };
    },
  },
];

/** Creates a schema with the stage's name, and divides the rows among its tables. */
async function createTables(stage: Stage, count: number, isEmpty = false): Promise<string[]> {
  const { name, size, random } = stage;
  const tables = listOf(count, (i) => `${name}.${name}_${i}`);
  const columns = '(id int PRIMARY KEY, customer uuid, total numeric(10,2), placed timestamptz, note text)';
  const rows = `SELECT n, md5(random()::text)::uuid, 1000 * random(), now(), md5(random()::text)
    FROM generate_series(1, ${isEmpty ? 0 : size / count}) n`;
  const server = await stage.serverOf(PostgresServer);
  const statements = tables.map((table) => `CREATE TABLE ${table} ${columns}; INSERT INTO ${table} ${rows};`);
  await server.query(`SELECT setseed(${random()}); CREATE SCHEMA ${name}; ${statements.join('')}`);
  stage.resources.defer(async () => void (await server.query(`DROP SCHEMA ${name} CASCADE`)));
  return tables;
}

async function capture(stage: Stage, tables: readonly string[], mode: string): Promise<Transfer> {
  const { name } = stage;
  const server = await stage.serverOf(PostgresServer);
  return intoTopics(
    stage,
    tables.map((table) => `${name}.${table}`),
    {
      ...server.captureSettings,
      ...Object.fromEntries(
        ['topic.prefix', 'slot.name', 'publication.name', 'schema.include.list'].map((key) => [key, name]),
      ),
      'snapshot.mode': mode,
    },
  );
}

async function poll(stage: Stage, tablesCount: number): Promise<Transfer> {
  const topics = (await createTables(stage, tablesCount)).map((table) => table.split('.')[1] as string);
  const { sqlSettings } = await stage.serverOf(PostgresServer);
  const order = { mode: 'incrementing', 'incrementing.column.name': 'id' };
  return intoTopics(stage, topics, { ...sqlSettings, ...order, 'schema.pattern': stage.name });
}

/** The sink's input are the change events that a capture has written before. */
async function copy(stage: Stage, tablesCount: number): Promise<Transfer> {
  const { name, worker, size } = stage;
  const tables = await createTables(stage, tablesCount);
  const withSchemas = {
    'key.converter': 'JsonConverter',
    'value.converter.schemas.enable': 'true',
    'value.converter': 'JsonConverter',
  };
  const source = await capture(stage, tables, 'initial_only');
  await worker.putConnector(`${name}-source`, {
    'connector.class': 'PostgresSource',
    ...source.settings,
    ...withSchemas,
  });
  await worker.until('all rows are captured', async () => (await source.count()) >= size);
  await worker.request('DELETE', `/connectors/${name}-source`);
  const server = await stage.serverOf(PostgresServer);
  const session = await server.connect();
  stage.resources.defer(() => session.end());
  const copies = tables.map((table) => `SELECT FROM ${name}.copy_${name}_${table.replace('.', '_')}`);
  const count = (): Promise<number> =>
    session.query(`SELECT count(*) FROM (${copies.join(' UNION ALL ')}) copies`).then(
      ({ rows }) => Number(rows[0].count),
      () => 0,
    );
  const target = { 'topics.regex': `${name}\\..*`, 'table.name.format': `${name}.copy_\${topic}` };
  return { settings: { ...server.sqlSettings, ...copySettings, ...withSchemas, ...target }, count };
}

const rows = { input: 'rows', sizes: [100, 3_000, 30_000] };
const tables = { variant: 'many tables', input: 'tables', sizes: [1, 10, 100] };
const rowsPerTransaction = 10;

const databases: readonly Case[] = [
  {
    connector: 'PostgresSource',
    ...rows,
    setUp: async (stage) => capture(stage, await createTables(stage, 1), 'initial'),
  },
  {
    connector: 'PostgresSource',
    ...tables,
    setUp: async (stage) => capture(stage, await createTables(stage, stage.size), 'initial'),
  },
  {
    connector: 'PostgresSource',
    variant: 'changes',
    ...rows,
    async setUp(stage) {
      const { name, size } = stage;
      const [created, server] = [await createTables(stage, 1, true), await stage.serverOf(PostgresServer)];
      await server.query(`CREATE PUBLICATION ${name} FOR ALL TABLES`);
      await server.query("SELECT pg_create_logical_replication_slot($1, 'pgoutput')", [name]);
      await server.query(`DO $$ BEGIN PERFORM setseed(${stage.random()});
        FOR low IN 1..${size} BY ${rowsPerTransaction} LOOP
          INSERT INTO ${created[0]} SELECT n, NULL, 1000 * random(), now(), md5(random()::text)
            FROM generate_series(low, low + ${rowsPerTransaction - 1}) n;
          COMMIT;
        END LOOP; END $$`);
      return capture(stage, created, 'no_data');
    },
  },
  { connector: 'SqlSource', ...rows, setUp: (stage) => poll(stage, 1) },
  { connector: 'SqlSource', ...tables, setUp: (stage) => poll(stage, stage.size) },
  { connector: 'SqlSink', ...rows, setUp: (stage) => copy(stage, 1) },
  { connector: 'SqlSink', ...tables, setUp: (stage) => copy(stage, stage.size) },
];

function toFiles(stage: Stage, server: FileServer): Promise<Transfer> {
  const settings = { ...server.settings, 'format.class': 'JsonFormat', 'flush.size': stage.size / 5 };
  const lines = new Map<string, number>();
  return fromTopic(stage, settings, async () => {
    for (const path of await server.paths(`topics/${stage.name}`))
      if (!lines.has(path)) lines.set(path, linesIn(await server.read(path)));
    return [...lines.values()].reduce((sum, count) => sum + count, 0);
  });
}

const stores: readonly Case[] = [
  {
    connector: 'RedisSink',
    ...records,
    async setUp(stage) {
      const { settings, client } = await stage.serverOf(RedisServer);
      await client.flushall();
      const count = async (): Promise<number> =>
        Number(await client.eval("return #redis.call('keys', ARGV[1])", 0, `${stage.name}:*`));
      return fromTopic(stage, { ...settings, 'redis.type': 'hash' }, count);
    },
  },
  {
    connector: 'RedisStreamSource',
    ...records,
    async setUp(stage) {
      const { settings, client } = await stage.serverOf(RedisServer);
      const entries = drawnOrders(stage.size, stage.random).map((order) => ['xadd', stage.name, '*', 'order', order]);
      await client.pipeline(entries).exec();
      return intoTopic(stage, { ...settings, 'redis.stream.name': stage.name });
    },
  },
  {
    connector: 'SearchSink',
    input: 'records',
    sizes: [10, 2_000, 20_000],
    async setUp(stage) {
      const server = await stage.serverOf(SearchServer);
      // A count of the documents would refresh the index, which slows the server down.
      type Statistics = { _all: { primaries: { indexing?: { index_total: number } } } };
      const count = async (): Promise<number> =>
        (await server.request<Statistics>('GET', `/${stage.name}*/_stats/indexing`))._all.primaries.indexing
          ?.index_total ?? 0;
      return fromTopic(stage, server.settings, count);
    },
  },
  { connector: 'S3Sink', ...records, setUp: async (stage) => toFiles(stage, await stage.serverOf(S3Server)) },
  { connector: 'HdfsSink', ...records, setUp: async (stage) => toFiles(stage, await stage.serverOf(HdfsServer)) },
];

/** The cluster is its own source. */
function flowOf({ name, bootstrapServers }: Stage): Settings {
  return {
    'source.cluster.bootstrap.servers': bootstrapServers,
    'source.cluster.alias': `${name}-source`,
    topics: `${name}-\\d+`,
  };
}

/** The connector creates the copies, so they can be counted only when they exist. */
async function mirror(stage: Stage, topicsCount: number, recordsCount: number, partitions = 1): Promise<Transfer> {
  const { client, name, random } = stage;
  const topics = listOf(topicsCount, (i) => `${name}-${i}`);
  await Promise.all(topics.map((topic) => fillTopic(client, topic, drawnOrders(recordsCount, random), partitions)));
  const copies = topics.map((topic) => `${name}-source.${topic}`);
  const count = async (): Promise<number> => {
    await using admin = client.admin();
    const existing = new Set((await admin.listTopics()).map((topic) => topic.name));
    return copies.every((topic) => existing.has(topic)) ? recordsIn(stage, copies, partitions) : 0;
  };
  return { settings: flowOf(stage), count };
}

const partitionsPerGroup = 6;

const mirrors: readonly Case[] = [
  { connector: 'MirrorSource', ...records, setUp: (stage) => mirror(stage, 1, stage.size) },
  {
    connector: 'MirrorSource',
    variant: 'many topics',
    input: 'topics',
    sizes: [1, 10, 100],
    setUp: (stage) => mirror(stage, stage.size, 1),
  },
  {
    connector: 'MirrorCheckpoint',
    input: 'groups',
    sizes: [2, 30, 300],
    async setUp(stage) {
      const { client, name, size, worker } = stage;
      const source = await mirror(stage, 1, 2 * partitionsPerGroup, partitionsPerGroup);
      await worker.putConnector(`${name}-source`, { 'connector.class': 'MirrorSource', ...source.settings });
      await worker.until('the topic is copied', async () => (await source.count()) >= 2 * partitionsPerGroup);
      await worker.request('DELETE', `/connectors/${name}-source`);
      await commitGroups(
        client,
        listOf(size, (i) => `${name}-${i}`),
        `${name}-0`,
        partitionsPerGroup,
      );
      const topic = `${name}-source.checkpoints.internal`;
      await using admin = client.admin();
      await admin.createTopics([{ name: topic, partitions: 1, configs: { 'cleanup.policy': 'compact' } }]).orThrow();
      const count = async (): Promise<number> => (await recordsIn(stage, [topic])) / partitionsPerGroup;
      return { settings: { ...source.settings, groups: `${name}-\\d+` }, count };
    },
  },
  {
    connector: 'MirrorHeartbeat',
    sizes: [1],
    async setUp(stage) {
      const { settings, count } = await intoTopics(stage, ['heartbeats'], { 'source.cluster.alias': stage.name });
      // Only the first heartbeat counts.
      return { settings, count: async () => Math.min(1, await count()) };
    },
  },
];

export const cases: readonly Case[] = [...files, ...http, ...mirrors, ...databases, ...stores];
