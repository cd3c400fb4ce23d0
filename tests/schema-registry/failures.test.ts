import { fileURLToPath } from 'node:url';
import { Client } from '@naru/client';
import { SchemaRegistryClient } from '@naru/schema-registry';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ServerProcess } from '../connect/harness/server-process.ts';
import { freePort } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';
import { call, record, startRegistry } from './harness.ts';

const patiently = { timeout: 120_000, interval: 20 };
let cluster: TestCluster;
let client: Client;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1, settings: { 'log.cleaner.backoff.ms': 100 } });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
});
afterAll(async () => {
  await client?.close();
  await cluster?.stop();
});

function persistentClient(url: string): SchemaRegistryClient {
  return new SchemaRegistryClient({ schemaRegistryUrl: url, maxRetries: 500, retriesMaxWaitMs: 200 });
}

async function startProcess(topic: string): Promise<ServerProcess & { url: string }> {
  const server = Object.assign(new ServerProcess('schema-registry'), { url: `http://127.0.0.1:${await freePort()}` });
  const file = fileURLToPath(new URL('../../config/schema-registry.properties', import.meta.url));
  const overrides = [
    `--listeners=${server.url}`,
    `--kafkastore.bootstrap.servers=${cluster.bootstrapServers}`,
    `--kafkastore.topic=${topic}`,
  ];
  await server.start({
    command: [launcher('naru'), 'schema-registry', file, ...overrides],
    isReady: async () => (await fetch(`${server.url}/readyz`)).ok,
  });
  return server;
}

test('no id or version is assigned twice while instances are paused and killed', { timeout: 300_000 }, async () => {
  await using first = await startProcess('contended');
  await using second = await startProcess('contended');
  await using observer = await startRegistry(cluster.bootstrapServers, { 'kafkastore.topic': 'contended' });
  await call(first.url, 'PUT /config', { compatibility: 'NONE' });
  const acknowledged: { schema: string; id: unknown; version: unknown }[] = [];
  const counts = new Map([
    [first, 0],
    [second, 0],
  ]);
  let next = 0;
  let isDone = false;
  const writers = [first, first, second, second].map(async (server) => {
    const registry = persistentClient(server.url);
    while (!isDone) {
      const schema = record(`R${next++}`);
      const id = await registry.register('shared', schema);
      const seen = await persistentClient(observer.url).lookup('shared', schema);
      acknowledged.push({ ...schema, id, version: seen.version });
      counts.set(server, counts.get(server)! + 1);
    }
  });
  const progressOf = (server: typeof first) =>
    expect.poll(() => counts.get(server), patiently).toBeGreaterThan(counts.get(server)! + 3);
  try {
    for (let round = 0; round < 6; round++) {
      const [victim, survivor] = round % 2 === 0 ? [first, second] : [second, first];
      await progressOf(victim);
      if (round < 4) victim.signal('SIGSTOP');
      else await victim.kill();
      await progressOf(survivor);
      if (round < 4) victim.signal('SIGCONT');
      else await victim.start();
    }
    await cluster.kill(1);
    await cluster.restart(1);
    await progressOf(first);
  } finally {
    isDone = true;
  }
  await Promise.all(writers);
  acknowledged.sort((a, b) => Number(a.id) - Number(b.id));
  expect(acknowledged.map(({ id }) => id)).toEqual(acknowledged.map((_, index) => index + 1));
  for (const { url } of [first, second])
    await expect.poll(() => call(url, 'GET /schemas'), patiently).toMatchObject(acknowledged);
  expect(await first.stop()).toBe(0);
});

async function keysOf(topic: string): Promise<string> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  const [end] = await consumer.endOffsets([{ topic, partition: 0 }]);
  consumer.assign([end!]);
  let keys = '';
  while ((await consumer.position(end!)) < end!.offset) keys += (await consumer.poll(20)).map(({ key }) => key);
  return keys;
}

test('compaction neither frees a deleted id nor hides a deletion from a paused instance', {
  timeout: 300_000,
}, async () => {
  const topic = 'compacted';
  const configs = {
    'cleanup.policy': 'compact',
    'segment.ms': '50',
    'delete.retention.ms': '3000',
    'min.cleanable.dirty.ratio': '0',
  };
  await client
    .admin()
    .createTopics([{ name: topic, partitions: 1, configs }])
    .orThrow();
  await using paused = await startProcess(topic);
  await using active = await startRegistry(cluster.bootstrapServers, { 'kafkastore.topic': topic });
  await call(paused.url, 'POST /subjects/kept/versions', record('Kept'));
  expect(await call(paused.url, 'POST /subjects/doomed/versions', record('Doomed'))).toMatchObject({ id: 2 });
  paused.signal('SIGSTOP');
  await call(active.url, 'DELETE /subjects/doomed');
  await call(active.url, 'DELETE /subjects/doomed?permanent=true');
  const rollAndRead = () => call(active.url, 'PUT /config', { compatibility: 'FULL' }).then(() => keysOf(topic));
  await expect.poll(rollAndRead, { ...patiently, interval: 300 }).not.toContain('doomed');
  await using fresh = await startRegistry(cluster.bootstrapServers, { 'kafkastore.topic': topic });
  expect(await call(fresh.url, 'POST /subjects/later/versions', record('Later'))).toMatchObject({ id: 3 });
  paused.signal('SIGCONT');
  await expect.poll(() => call(paused.url, 'GET /subjects?deleted=true'), patiently).toEqual(['kept', 'later']);
});

test('a policy that deletes schemas is reported, and their ids are not used again', { timeout: 300_000 }, async () => {
  const topic = 'expiring';
  const setPolicy = (policy: string) =>
    runTool('kafka-configs.sh', [
      ...['--bootstrap-server', cluster.bootstrapServers, '--alter', '--topic', topic],
      ...['--add-config', `cleanup.policy=${policy}`],
    ]);
  {
    await using registry = await startRegistry(cluster.bootstrapServers, { 'kafkastore.topic': topic });
    expect(await call(registry.url, 'POST /subjects/a/versions', record('A'))).toMatchObject({ id: 1 });
    expect((await setPolicy('delete')).stderr).toMatch('that state will be lost');
    const readiness = async () => (await fetch(`${registry.url}/readyz`)).text();
    await expect.poll(readiness, { ...patiently, interval: 300 }).toMatch('store-expires');
    expect(await (await fetch(`${registry.url}/metrics`)).text()).toMatch(
      'naru_condition{condition="store-expires"} 1',
    );
  }
  await client
    .admin()
    .deleteRecords([{ topic, partition: 0, beforeOffset: -1 }])
    .orThrow();
  expect((await setPolicy('compact')).stderr).toBe('');
  await using registry = await startRegistry(cluster.bootstrapServers, { 'kafkastore.topic': topic });
  expect((await call(registry.url, 'POST /subjects/b/versions', record('B'))).id).toBeGreaterThan(1);
});

test('without its topic, an instance serves what it knows and claims nothing else', { timeout: 300_000 }, async () => {
  const settings = { 'kafkastore.topic': 'outage', 'kafkastore.timeout.ms': 2_000 };
  await using registry = await startRegistry(cluster.bootstrapServers, settings);
  const add = (name: string) => call(registry.url, `POST /subjects/${name}/versions`, record(name));
  await expect.poll(() => add('A'), patiently).toMatchObject({ id: 1 });
  await cluster.kill(1);
  expect(await call(registry.url, 'GET /schemas/ids/1')).toMatchObject(record('A'));
  expect(await add('A')).toMatchObject({ id: 1 });
  expect(await call(registry.url, 'GET /schemas/ids/2')).toMatchObject({ error_code: 50001 });
  expect(await add('B')).toMatchObject({ error_code: 50001 });
  expect(await (await fetch(`${registry.url}/readyz`)).text()).toMatch(/^ready\nwarning store-unavailable/);
  await cluster.restart(1);
  await expect.poll(() => add('B'), patiently).toMatchObject({ id: 2 });
  await client.admin().deleteTopics(['outage']).orThrow();
  await client
    .admin()
    .createTopics([{ name: 'outage', partitions: 1 }])
    .orThrow();
  await client
    .producer()
    .sendMany(Array.from({ length: 50 }, () => ({ topic: 'outage', key: '{"keytype":"NOOP"}', value: null })));
  expect(await add('C')).toMatchObject({ error_code: 50001 });
  expect(await call(registry.url, 'GET /subjects')).toEqual(['A', 'B']);
});
