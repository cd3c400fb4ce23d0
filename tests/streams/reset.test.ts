import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { Streams, StreamsBuilder, type StreamsOptions, serdes } from '@naru/streams';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runTool } from '../harness/processes.ts';

const text = { key: serdes.string(), value: serdes.string() };
const folder = mkdtempSync(join(tmpdir(), 'naru-reset-'));
const patience = { timeout: 45_000, interval: 20 };
let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
});
afterAll(async () => {
  await client.close();
  await cluster.stop();
  rmSync(folder, { recursive: true });
});

const reset = (id: string, ...argv: readonly string[]) =>
  runTool('naru', [
    'streams-application-reset',
    '--bootstrap-server',
    cluster.bootstrapServers,
    '--application-id',
    id,
    ...argv,
  ]);

async function fill(topic: string): Promise<void> {
  await client
    .admin()
    .createTopics([{ name: topic, partitions: 1 }])
    .orThrow();
  await client.producer().sendMany(['a', 'b', 'c'].map((value) => ({ topic, key: 'k', value })));
}

/** Counts the topic with the name of the application, in a store without and a store with a changelog. */
function application(applicationId: string, options: Partial<StreamsOptions> = {}, store = 'logged'): Streams {
  const builder = new StreamsBuilder();
  const stream = builder.stream(applicationId, text);
  stream.groupByKey().count({ store: 'local', logging: false });
  stream.groupBy(() => 'k', text).count({ store });
  const stateDir = join(folder, applicationId);
  return new Streams(builder.build(), {
    applicationId,
    bootstrapServers: cluster.bootstrapServers,
    stateDir,
    logger: false,
    ...options,
  });
}

async function runUntilCounted(app: Streams, count: bigint): Promise<void> {
  await app.start();
  await expect.poll(() => app.store('logged').get('k'), patience).toBe(count);
  expect(await app.store('local').get('k')).toBe(count);
}

async function topicsOf(id: string): Promise<string[]> {
  return (await client.admin().listTopics())
    .map(({ name }) => name)
    .filter((name) => name.startsWith(`${id}-`))
    .sort();
}

test('after a reset, the state is rebuilt from the input, and no local state returns', {
  timeout: 120_000,
}, async () => {
  await fill('shop');
  const neighbour = 'shop-v2-logged-changelog';
  await fill(neighbour);
  await client
    .admin()
    .alterGroupOffsets('shop-v2', [{ topic: 'shop', partition: 0, offset: 0n }])
    .orThrow();
  const first = application('shop', { instanceId: 'stays-a-member' });
  await runUntilCounted(first, 3n);
  expect(() => first.cleanUp()).toThrow('before start() or after close()');
  await first.close();

  const [active, missing, dry] = await Promise.all([
    reset('shop', '--input-topics', 'shop'),
    reset('shop', '--input-topics', 'shop,shoq', '--force'),
    reset('shop', '--input-topics', 'shop', '--force', '--dry-run'),
  ]);
  expect([active.status, missing.status, dry.status]).toEqual([1, 1, 0]);
  expect(active.stderr).toContain('is still active');
  expect(missing.stderr).toContain('do not exist: shoq');
  expect(dry.stdout).toContain('[shop-logged-changelog, shop-logged-repartition]');
  expect(await topicsOf('shop')).toHaveLength(3);

  expect(await reset('shop', '--input-topics', 'shop', '--to-offset', '1', '--force')).toMatchObject({
    status: 0,
    stderr: expect.not.stringMatching(/Warning|Could not/),
  });
  expect(await topicsOf('shop')).toEqual([neighbour]);
  await using second = application('shop');
  await runUntilCounted(second, 2n);
});

test('cleanUp deletes the local state, and a renamed store starts only after a reset', {
  timeout: 120_000,
}, async () => {
  await fill('till');
  const first = application('till');
  await runUntilCounted(first, 3n);
  await first.close();
  await using second = application('till', {}, 'renamed');
  second.cleanUp();
  expect(readdirSync(join(folder, 'till')).filter((name) => !name.startsWith('instance'))).toEqual([]);
  await expect(second.start()).rejects.toThrow('no store uses till-logged-changelog');
  expect(await reset('till', '--input-topics', 'till')).toMatchObject({ status: 0 });
  await using third = application('till', {}, 'renamed');
  await third.start();
  await expect.poll(() => third.store('renamed').get('k'), patience).toBe(3n);
});
