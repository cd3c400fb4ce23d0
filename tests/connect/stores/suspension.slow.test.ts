// A worker is suspended while a key counts upwards, and resumes after another worker has written the last value.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { createTopic } from '../../harness/topics.ts';
import { copySettings } from '../database/copy-settings.ts';
import { products } from '../database/databases.ts';
import { contractTimeoutMs } from '../harness/contract.ts';
import { ServerProcess } from '../harness/server-process.ts';
import { ConnectCluster, type Settings } from '../harness/worker-process.ts';
import { serverFor } from '../oracle/values-route.ts';
import { HdfsServer, RedisServer, S3Server, SearchServer } from './servers.ts';

const topic = 'counts';
const counts = Array.from({ length: 20 }, (_, n) => n);
type Count = { n: unknown };

interface Target {
  readonly config: Settings;
  readonly keeps: 'the last value' | 'each value once' | 'each value';
  read(): Promise<readonly Count[]>;
}

async function checkSuspension(...targets: readonly Target[]): Promise<void> {
  await using cluster = await ConnectCluster.start();
  await createTopic(cluster.client, { name: topic, partitions: 1 });
  await using producer = cluster.client.producer();
  await using admin = cluster.client.admin();
  const send = (n: number) => producer.send({ topic, key: 'a', value: JSON.stringify({ n }) });
  // A fetch is waiting when the worker is suspended, so it receives the next record.
  const common = {
    topics: topic,
    'consumer.override.fetch.max.wait.ms': 5_000,
    'consumer.override.heartbeat.interval.ms': 500,
  };
  const connectors = targets.map(({ config }, i) => ({ name: `sink${i}`, ...common, ...config }));
  const groups = connectors.map(({ name }) => `connect-${name}`);
  const haveCommitted = (offset: number) => async (): Promise<boolean> =>
    (await Array.fromAsync(groups, (group) => admin.listGroupOffsets(group))).every(
      ([one]) => one?.offset === BigInt(offset),
    );

  // Standalone workers do not know of each other, so nothing but the group and the target stops the first one.
  const first = await cluster.startWorker({ connectors });
  await send(0);
  await first.until('the first value is written', haveCommitted(1));
  process.kill(first.pid!, 'SIGSTOP');
  for (const n of counts.slice(1)) await send(n);
  // No session expires sooner.
  await delay(3_000);
  for (const group of groups) await cluster.expireMembers(group);
  const second = await cluster.startWorker({ connectors });
  await second.until('the last value is written', haveCommitted(counts.length));
  await second.stop();
  process.kill(first.pid!, 'SIGCONT');
  await first.until('the resumed tasks have joined again', async () =>
    (await admin.describeGroups(groups).orThrow()).every((group) => 'members' in group && group.members.length === 1),
  );
  await first.stop();

  for (const { keeps, read } of targets) {
    const found = (await read()).map(({ n }) => Number(n));
    expect(keeps === 'each value' ? [...new Set(found)] : found).toEqual(
      keeps === 'the last value' ? counts.slice(-1) : counts,
    );
  }
}

const linesOf = (text: string): Count[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));

describe('a resumed worker does no harm', { timeout: contractTimeoutMs }, () => {
  describe.for(products)('in $product', ({ start }) => {
    const server = serverFor(start);
    it('without tables of the sink', async () => {
      await server().query('CREATE TABLE given (id varchar(9) PRIMARY KEY, n int)');
      const settings = { ...copySettings, 'auto.create': 'false', 'pk.fields': 'id', 'table.name.format': 'given' };
      await checkSuspension({
        config: { 'connector.class': 'SqlSink', ...server().sqlSettings, ...settings },
        keeps: 'the last value',
        read: () => server().query<Count>('SELECT n FROM given'),
      });
    });

    it('with upserts and with inserts', () => {
      const target = (table: string, keeps: Target['keeps'], settings: Settings): Target => ({
        config: { 'connector.class': 'SqlSink', ...server().sqlSettings, 'table.name.format': table, ...settings },
        keeps,
        read: () => server().query<Count>(`SELECT n FROM ${table} ORDER BY n`),
      });
      return checkSuspension(
        target('latest', 'the last value', { ...copySettings, 'pk.fields': 'id' }),
        target('history', 'each value once', { 'auto.create': 'true' }),
      );
    });
  });

  describe('in Redis', () => {
    const server = serverFor(() => RedisServer.start());
    it('with hashes and with streams', () => {
      const { client, settings } = server();
      const config = { ...settings, 'connector.class': 'RedisSink' };
      return checkSuspension(
        {
          config: { ...config, 'redis.type': 'hash' },
          keeps: 'the last value',
          read: async () => [{ n: await client.hget(`${topic}:a`, 'n') }],
        },
        {
          config,
          keeps: 'each value once',
          read: async () => (await client.xrange(topic, '-', '+')).map(([, [, n]]) => ({ n })),
        },
      );
    });
  });

  describe('in OpenSearch', () => {
    const server = serverFor(() => SearchServer.start());
    it('with both methods', () =>
      checkSuspension(
        ...['insert', 'upsert'].map(
          (method): Target => ({
            config: { ...server().settings, 'write.method': method, 'topic.index.map': `${topic}:${method}` },
            keeps: 'the last value',
            read: async () => Object.values(await server().documents<Count>(method)),
          }),
        ),
      ));
  });

  describe.for([S3Server, HdfsServer].map((store) => ({ name: store.name, store })))('in $name', ({ store }) => {
    const server = serverFor<S3Server | HdfsServer>(() => store.start());
    it('with a file for each record', () =>
      checkSuspension({
        config: { ...server().settings, 'format.class': 'JsonFormat', 'flush.size': 1 },
        keeps: 'each value once',
        read: async () =>
          linesOf(
            (await Array.fromAsync(await server().paths(`topics/${topic}`), (path) => server().read(path))).join(''),
          ),
      }));
  });

  it('in a file and at a URL', async () => {
    await using files = new ServerProcess('files');
    const [file, posted] = [join(files.directory, 'counts.jsonl'), [] as Count[]];
    await using server = createServer(async (request, response) => {
      posted.push(...((await json(request)) as Count[]));
      response.end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const http = {
      'http.url': `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      'http.body.format': 'array',
    };
    await checkSuspension(
      { config: { 'connector.class': 'HttpSink', ...http }, keeps: 'each value once', read: async () => posted },
      {
        config: { 'connector.class': 'FileStreamSink', file, format: 'json' },
        keeps: 'each value',
        read: async () => linesOf(readFileSync(file, 'utf8')),
      },
    );
  });
});
