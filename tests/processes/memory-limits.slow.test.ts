// Nodes with their default settings, under limits of memory that the kernel enforces.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { coordinatorStatus } from '@naru/coordinator-client';
import { createNodeRuntime } from '@naru/runtime/node';
import { beforeEach, expect, test } from 'vitest';
import { retry } from '../harness/aged/wire.ts';
import { LimitedCluster, type LimitedNode, naru } from '../harness/memory/limited-cluster.ts';
import { MemoryLoad } from '../harness/memory/load.ts';
import { MemoryGroup } from '../harness/memory/memory-group.ts';

const timeout = 900_000;
const patience = { timeout: 120_000, interval: 1_000 };

function output([command = '', ...argv]: readonly string[]): Promise<string> {
  return new Promise((resolve) => execFile(command, argv, (_, stdout) => resolve(stdout.replace(/\s+/g, ' '))));
}

/** Runs in the group of the broker, as it does after `kubectl exec`. */
function doctor({ broker, bootstrap }: LimitedCluster): Promise<string> {
  return output([...broker.group.command, naru, 'doctor', '--bootstrap-server', bootstrap]);
}

async function untilEqualTrees({ coordinatorAddresses }: LimitedCluster): Promise<void> {
  const sizes = () => coordinatorAddresses.map(async (at) => (await coordinatorStatus(createNodeRuntime(), at)).znodes);
  await expect.poll(async () => new Set(await Promise.all(sizes())).size, patience).toBe(1);
}

beforeEach(async ({ skip }) => {
  const obstacle = MemoryGroup.obstacle();
  skip(obstacle !== undefined, obstacle);
  // The first command builds the bundle, which needs more memory than a node.
  await output([naru, '--version']);
}, patience.timeout);

test.for([
  { name: 'a broker', brokerMiB: 2_048, coordinatorsMiB: [256], requestMiB: 90 },
  { name: 'a broker', brokerMiB: 1_024, coordinatorsMiB: [256], requestMiB: 90 },
  { name: 'a server', brokerMiB: 512, coordinatorsMiB: [], requestMiB: 16 },
])('$name in $brokerMiB MiB survives a full heap with full buffers', { timeout }, async (limits) => {
  await using cluster = await LimitedCluster.prepare(limits);
  await cluster.start();
  const load = await MemoryLoad.open(cluster.bootstrap);
  const groupsCount = await load.fillHeap();
  // The condition ends some time after the last refusal, so the client keeps asking.
  const diagnosis = () => Promise.all([doctor(cluster), load.addGroup().catch(() => {})]).then(([text]) => text);
  await expect.poll(diagnosis, patience).toMatch(/lack of memory.*groups and their offsets/);
  cluster.endStep(`${groupsCount} groups`);
  // Below 1 GiB, large requests leave no room for a tool in the same container.
  await Promise.all([load.fillBuffers(limits.requestMiB), limits.brokerMiB >= 1_024 && doctor(cluster)]);
  // The allocator may keep buffers of up to 32 MiB, which must not exclude later requests.
  for (let i = 0; i < 6; i++) await load.fillBuffers(16);
  await load.fillBuffers(limits.requestMiB);
  cluster.endStep('full buffers');
  await cluster.broker.kill();
  await cluster.start();
  await load.fillBuffers(limits.requestMiB);
  cluster.endStep('a restart under load');
  await load.deleteGroups();
  for (let i = 0; i < groupsCount / 4; i++) await retry(() => load.addGroup());
  await expect.poll(() => doctor(cluster), patience).not.toMatch(/lack of memory|memory is filling/);
});

test.for([256, 512])('coordinators in %i MiB refuse ACLs, and keep working', { timeout }, async (limitMiB) => {
  const coordinatorsMiB = [limitMiB, limitMiB, limitMiB];
  await using cluster = await LimitedCluster.prepare({ brokerMiB: 4_096, coordinatorsMiB });
  const follower = cluster.coordinators[2] as LimitedNode;
  await cluster.start();
  const load = await MemoryLoad.open(cluster.bootstrap);
  // The follower will replace a large tree with a larger one.
  for (let step = 0; step < limitMiB / 8; step++) await retry(() => load.addAcls(step));
  await follower.stop();
  const aclsCount = await load.fillAcls();
  expect(await doctor(cluster)).toMatch(new RegExp(`ACLs.* of the ${limitMiB} MiB of its container`));
  cluster.endStep(`${aclsCount} ACLs`);
  await cluster.start();
  await untilEqualTrees(cluster);
  const log = (): string => readFileSync(join(follower.directory, 'data/node.log'), 'utf8');
  await expect.poll(log).toContain('installed a snapshot');
  cluster.endStep('a snapshot for a follower');
  await cluster.broker.stop();
  await Promise.all(cluster.coordinators.map((node) => node.kill().then(() => node.start())));
  await untilEqualTrees(cluster);
  // The broker reads the whole tree.
  await cluster.start();
  cluster.endStep('a restart');
  await load.fillAcls(241);
  await load.deleteAcls();
  await expect.poll(() => doctor(cluster), patience).not.toMatch(/settings fills/);
  for (let step = 0; step < 20; step++) await retry(() => load.addAcls(step));
});

test('a broker and a coordinator follow limits that shrink and grow while they run', { timeout }, async () => {
  // From 2 GiB, a broker starts with a setting of the allocator that suits no small container, and cannot change it.
  await using cluster = await LimitedCluster.prepare({ brokerMiB: 2_000, coordinatorsMiB: [2_048] });
  const [broker, coordinator] = [cluster.broker, cluster.coordinators[0] as LimitedNode];
  const resize = async (node: LimitedNode, limitMiB: number): Promise<void> => {
    node.group.limit(limitMiB);
    const log = (): string => readFileSync(join(node.directory, 'data/node.log'), 'utf8');
    await expect.poll(log).toContain(`"limitBytes":${limitMiB * 1_048_576}`);
  };
  await cluster.start();
  const load = await MemoryLoad.open(cluster.bootstrap);
  await resize(broker, 640);
  const groupsCount = await load.fillHeap();
  const diagnosis = () => Promise.all([doctor(cluster), load.addGroup().catch(() => {})]).then(([text]) => text);
  await expect.poll(diagnosis, patience).toMatch(/lack of memory.* of the 640 MiB of its container/);
  await load.fillBuffers(16);
  cluster.endStep(`${groupsCount} groups and full buffers in 640 MiB`);
  await resize(broker, 2_048);
  for (let i = 0; i < groupsCount / 2; i++) await retry(() => load.addGroup());
  await load.fillBuffers(90);
  cluster.endStep('more groups and larger requests in 2,048 MiB');
  await resize(coordinator, 256);
  const aclsCount = await load.fillAcls();
  await expect.poll(() => doctor(cluster), patience).toMatch(/ACLs.* of the 256 MiB of its container/);
  cluster.endStep(`${aclsCount} ACLs in 256 MiB`);
  await resize(coordinator, 1_024);
  for (let step = 0; step < 20; step++) await retry(() => load.addAcls(step, 241));
});
