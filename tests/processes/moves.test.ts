import { randomBytes } from 'node:crypto';
import { appendFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { nodesOf } from '@naru/cli';
import { expect, test, vi } from 'vitest';
import type { Finding } from '../../services/cli/src/doctor/finding.ts';
import { propertiesFile } from '../../services/cli/src/local-cluster/layout.ts';
import { launcher, run, runTool } from '../harness/processes.ts';
import { partitionsOf } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

vi.setConfig({ testTimeout: 300_000 });
const cluster = new TestCluster({ coordinators: 1, logDirs: 2 });
const patiently = { timeout: 120_000, interval: 2_000 };
const naru = (...argv: string[]) => runTool('naru', [...argv, '--bootstrap-server', cluster.bootstrapServers]);
const directory = (name: string): string => join(cluster.local.dataDirectory, 'broker-1', name);
const logsIn = (name: string): string[] => readdirSync(directory(name)).filter((each) => each.startsWith('disks-'));

function finding(pattern: RegExp): Promise<Finding> {
  return vi.waitFor(async () => {
    const { stdout } = await runTool('naru', ['doctor', '--json', '--data-dir', cluster.local.dataDirectory]);
    return JSON.parse(stdout).findings.find(({ what }: Finding) => pattern.test(what)) ?? expect.fail(stdout);
  }, patiently);
}

async function follow({ command = 'false' }: Finding): Promise<void> {
  const env = { PATH: `${launcher('')}:${process.env.PATH}` };
  expect(await run('sh', ['-c', command], { env })).toMatchObject({ status: 0 });
}

async function create(topic: string, assignments: number[][], records: number): Promise<void> {
  await cluster.client
    .admin()
    .createTopics([{ name: topic, assignments }])
    .orThrow();
  await using producer = cluster.client.producer();
  for (const partition of assignments.keys()) {
    await Promise.all(
      Array.from({ length: records }, () => producer.send({ topic, partition, value: randomBytes(100_000) })),
    );
  }
}

function reassign(partitions: readonly object[], ...flags: string[]) {
  const file = cluster.file('move.json', JSON.stringify({ version: 1, partitions }));
  return naru('reassign-partitions', '--execute', '--reassignment-json-file', file, ...flags);
}

test('a rebalance empties a cordoned directory and fills an empty one', async () => {
  const admin = cluster.client.admin();
  const resource = { type: 'broker', name: '1' } as const;
  const rate = 'replica.alter.log.dirs.io.max.bytes.per.second';
  await create('disks', Array(4).fill([1, 2, 3]), 3);
  await admin.incrementalAlterConfigs([{ resource, set: { 'cordoned.log.dirs': directory('data-2') } }]).orThrow();
  expect(await naru('rebalance')).toMatchObject({
    status: 0,
    stdout: expect.stringMatching(/data-2 \(cordoned\) .* -> 0 B/),
  });
  await expect.poll(() => logsIn('data-2'), patiently).toEqual([]);

  await admin.incrementalAlterConfigs([{ resource, set: { [rate]: 100 }, remove: ['cordoned.log.dirs'] }]).orThrow();
  const { partitions } = JSON.parse((await naru('rebalance', '--dry-run', '--json')).stdout);
  expect(partitions).toMatchObject(Array(2).fill({ log_dirs: expect.arrayContaining([directory('data-2')]) }));
  const rollback = JSON.parse(/^\{.*/m.exec((await reassign(partitions)).stdout)?.[0] ?? '');
  expect(rollback.partitions).toMatchObject(Array(2).fill({ log_dirs: expect.arrayContaining([directory('data')]) }));
  expect((await naru('rebalance', '--status')).stdout).toContain(`broker 1, ${directory('data-2')}`);
  await naru('rebalance', '--cancel');
  await expect.poll(() => logsIn('data-2'), patiently).toEqual([]);

  await admin.incrementalAlterConfigs([{ resource, remove: [rate] }]).orThrow();
  expect((await naru('rebalance')).stdout).toContain('The moves between directories are complete');
  expect(logsIn('data-2')).toHaveLength(2);
  expect((await naru('rebalance')).stdout).toContain('Nothing needs to move');
});

test('a move that falls behind says so, and the advice of the doctor completes it', async () => {
  await create('busy', [[1, 2]], 50);
  await using producer = cluster.client.producer();
  // At most 120 MB.
  let left = 400;
  using _ = setInterval(() => left-- > 0 && producer.send({ topic: 'busy', value: randomBytes(300_000) }), 500);
  const altering = naru('topics', '--alter', '--topic', 'busy', '--replication-factor', '3', '--throttle', '200K');
  const found = await finding(/the copy of busy-0 to broker 3 is slower than the producers/);
  const { stdout, stderr } = await naru('rebalance', '--status');
  expect(Number(/(\d+)% .*delayed/.exec(stdout)?.[1])).toBeLessThan(50);
  expect(stderr).toContain('the throttle is below the write rate');
  await follow(found);
  expect(await altering).toMatchObject({ status: 0, stderr: expect.stringContaining('slower than the producers') });
});

test('the loss of a broker hides neither a reassignment nor the offsets of other partitions', async () => {
  await create('single', [[1], [2], [3], [1]], 30);
  await reassign([{ topic: 'single', partition: 0, replicas: [3] }], '--throttle', '1000');
  process.kill(cluster.local.supervisor.statuses.find(({ name }) => name === 'broker-3')?.pid as number, 'SIGKILL');
  const blocked = await finding(/the reassignment of single-0 \(Broker 3 is offline/);
  expect(await naru('rebalance', '--status')).toMatchObject({
    stdout: expect.stringMatching(/A reassignment is in progress.*single-0 +1 -> 3/s),
    stderr: expect.stringContaining('Broker 3 is offline'),
  });
  expect(await naru('get-offsets', '--topic', 'single')).toMatchObject({
    status: 1,
    stdout: 'single:0:30\nsingle:1:30\nsingle:3:30\n',
    stderr: expect.stringContaining('single-2 due to error: the partition has no leader'),
  });
  await follow(blocked);
  expect(await cluster.client.admin().listPartitionReassignments()).toEqual([]);
  await follow(await finding(/broker 3 is not running/));
});

test('the doctor finds partitions in one rack, and its command spreads them', async () => {
  const { dataDirectory, layout, supervisor } = cluster.local;
  await create('racks', [[1, 2]], 1);
  for (const node of nodesOf(layout).filter(({ kind }) => kind === 'broker')) {
    appendFileSync(propertiesFile(dataDirectory, node), `broker.rack=${node.name === 'broker-3' ? 'west' : 'east'}\n`);
    await supervisor.restart(node.name);
  }
  await follow(await finding(/replicas of racks-0 share a rack/));
  expect((await partitionsOf(cluster.client, 'racks'))[0]?.replicas).toContain(3);
  expect((await naru('doctor')).stdout).not.toContain('share a rack');
});
