// Follows the advice of the doctor and of the drain for brokers that will not return.
import { RebalanceRefusedError } from '@naru/client';
import { expect, test, vi } from 'vitest';
import { launcher, type Output, run, runTool } from '../harness/processes.ts';
import { createTopic, partitionsOf } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

vi.setConfig({ testTimeout: 180_000 });
const cluster = new TestCluster({ coordinators: 1, brokers: 4 });
const patiently = { timeout: 60_000, interval: 200 };
const naru = (line: string): Promise<Output> =>
  runTool('naru', [...line.split(' '), '--bootstrap-server', cluster.bootstrapServers]);
const assignments = { copied: [[3, 1]], single: [[1], [3], [3], [3]], pair: [[3, 4]] };

async function control(action: string, broker: number): Promise<void> {
  const argv = ['cluster', action, `broker-${broker}`, '--data-dir', cluster.local.dataDirectory];
  expect(await runTool('naru', argv)).toMatchObject({ status: 0 });
}

const replicasOf = async (topic: string): Promise<number[][]> =>
  (await partitionsOf(cluster.client, topic)).map(({ replicas }) => replicas.toSorted());
const endsOf = async (topic: string): Promise<number[]> =>
  (await cluster.client.admin().fetchTopicOffsets(topic)).map(({ high }) => Number(high));

test('a drain saves what has a leader, and its command gives up only the lost partitions', async () => {
  const admin = cluster.client.admin();
  await using producer = cluster.client.producer();
  for (const [topic, own] of Object.entries(assignments)) {
    await createTopic(cluster.client, { name: topic, assignments: own });
    for (const partition of own.keys()) await producer.send({ topic, partition, value: 'kept' });
  }
  for (const broker of [3, 4]) await control('stop', broker);
  await expect.poll(async () => (await admin.describeCluster()).brokers, patiently).toHaveLength(2);
  expect((await naru('doctor')).stdout).toContain("'naru drain 3 4' moves the other partitions");
  expect((await naru('leader-election --election-type unclean --topic single --partition 1')).stdout).toContain(
    "'naru drain 3'",
  );
  await expect(admin.rebalancer.plan({ kind: 'drain', brokers: [3] })).rejects.toThrow(RebalanceRefusedError);

  const { status, stdout, stderr } = await naru('drain 3');
  expect({ status, stdout }).toMatchObject({ status: 1, stdout: expect.stringContaining('partial drain') });
  expect(await replicasOf('copied')).toEqual([[1, 2]]);
  expect(stderr).toContain('single-1, single-2, single-3: no replica is running');
  expect(stderr).toContain('pair-0: the replica on broker 4 is offline too');

  for (const names of ['single-1,pair-0', 'single-1,single-9']) {
    const refusal = { status: 1, stderr: expect.stringContaining('Nothing was changed') };
    expect(await naru(`drain 3 --give-up ${names}`)).toMatchObject(refusal);
  }
  expect((await naru('drain 3 --give-up single-1 --dry-run')).stdout).toContain('To be given up');
  expect(await replicasOf('single')).toEqual(assignments.single);

  // An interrupted command has reassigned one partition, and the second fault has ended.
  await admin.alterPartitionReassignments([{ topic: 'single', partition: 2, replicas: [2] }]).orThrow();
  await control('restart', 4);
  await expect.poll(async () => (await partitionsOf(cluster.client, 'pair'))[0]?.leader, patiently).toBe(4);
  const command = stderr.trimEnd().split('\n').at(-1) as string;
  expect(command).toContain(`${launcher('naru')} drain 3 `);
  for (const _ of ['first', 'repeated']) expect(await run('sh', ['-c', command])).toMatchObject({ status: 0 });
  expect((await Promise.all(Object.keys(assignments).map(replicasOf))).flat(2)).not.toContain(3);
  expect(await Promise.all(Object.keys(assignments).map(endsOf))).toEqual([[1], [1, 0, 0, 0], [1]]);
  expect(await producer.send({ topic: 'single', partition: 3, value: 'new' })).toMatchObject({ partition: 3 });
});

test('a broker that returns before its partitions are given up keeps their records', async () => {
  await createTopic(cluster.client, { name: 'late', assignments: [[4]] });
  await using producer = cluster.client.producer();
  await producer.send({ topic: 'late', value: 'kept' });
  await control('stop', 4);
  await expect.poll(async () => (await partitionsOf(cluster.client, 'late'))[0]?.leader, patiently).toBeUndefined();
  const command = (await naru('drain 4')).stderr.trimEnd().split('\n').at(-1) as string;
  await control('restart', 4);
  await expect.poll(async () => (await partitionsOf(cluster.client, 'late'))[0]?.leader, patiently).toBe(4);
  const kept = { status: 0, stderr: expect.stringContaining('late-0 has a leader, and is not given up') };
  expect(await run('sh', ['-c', command])).toMatchObject(kept);
  expect(await replicasOf('late')).not.toEqual([[4]]);
  expect(await endsOf('late')).toEqual([1]);
});
