import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { type Admin, Client } from '@naru/client';
import { expect, test, vi } from 'vitest';
import { SmallCluster } from '../../harness/aged/small-cluster.ts';
import { runTool } from '../../harness/processes.ts';

const current = { root: join(import.meta.dirname, '../../..'), heapMiB: 128 };
const names = 62_000;
const namesPerRequest = 1_000;

test('row 114: a broker with 128 MiB saves 124,000 ACLs, also after a crash, and restores them', async () => {
  await using cluster = await SmallCluster.prepare(current, [current]);
  const { coordinator, brokers } = cluster;
  const url = pathToFileURL(join(coordinator.directory, 'store')).href;
  await withAdmin(cluster, async (admin, client) => {
    await admin.createTopics([{ name: 'orders', partitions: 1, replicationFactor: brokers.length }]).orThrow();
    await client.producer().send({ topic: 'orders', value: 'saved' });
    for (let from = 0; from < names; from += namesPerRequest)
      await admin.createAcls(Array.from({ length: namesPerRequest }, (_, i) => aclsOf(from + i)).flat()).orThrow();
    await admin.enableBackup({ url, intervalMs: 10_000, retainedPoints: 2 });
    await passRounds(cluster, admin, 3);
  });
  await brokers[0]?.kill();
  await withAdmin(cluster, (admin) => passRounds(cluster, admin, 2));

  for (const node of [...brokers, coordinator]) {
    await node.kill();
    rmSync(join(node.directory, 'data'), { recursive: true });
  }
  const restore = ['backup', 'restore', url, '--config', `${coordinator.name}.properties`];
  expect(await runTool('naru', restore, { cwd: coordinator.directory, timeoutMs: 120_000 })).toMatchObject({
    status: 0,
  });
  await withAdmin(cluster, async (admin, client) => {
    expect(await admin.describeAcls({ entry: { principal: 'User:team-7' } })).toHaveLength((2 * names) / 100);
    expect(await client.producer().send({ topic: 'orders', value: 'new' })).toMatchObject({ offset: 1n });
  });
}, 900_000);

function aclsOf(index: number): Parameters<Admin['createAcls']>[0] {
  return (['read', 'write'] as const).map((operation) => ({
    pattern: { type: 'topic', name: `topic-${index}`, patternType: 'literal' },
    entry: { principal: `User:team-${index % 100}`, host: '*', operation, permissionType: 'allow' },
  }));
}

async function withAdmin(cluster: SmallCluster, work: (admin: Admin, client: Client) => Promise<void>): Promise<void> {
  await cluster.start();
  await using client = new Client({ bootstrapServers: `127.0.0.1:${cluster.ports[0]}`, logger: false });
  await work(client.admin(), client);
}

async function passRounds(cluster: SmallCluster, admin: Admin, count: number): Promise<void> {
  const nodes = [cluster.coordinator, ...cluster.brokers];
  const completed = async (): Promise<number> => (await admin.describeBackup())?.lastComplete?.round ?? 0;
  const last = (await completed()) + count;
  await vi.waitUntil(async () => nodes.some(({ isUp }) => !isUp) || (await completed()) >= last, {
    timeout: 300_000,
    interval: 1_000,
  });
  for (const { isUp, name, reason, directory } of nodes) {
    expect(isUp, `${name} ${reason}`).toBe(true);
    expect(readFileSync(join(directory, 'data/node.log'), 'utf8').match(/.*memory-full.*/)?.[0]).toBeUndefined();
  }
}
