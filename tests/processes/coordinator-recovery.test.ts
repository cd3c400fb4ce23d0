import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { runTool } from '../harness/processes.ts';

test('a cluster recovers from a lost majority and from a snapshot, and keeps its newer topics', {
  timeout: 240_000,
}, async () => {
  await using cluster = await startLocalCluster({ brokers: 2 });
  const { dataDirectory, bootstrapServers, supervisor } = cluster;
  await using client = new Client({ bootstrapServers, logger: false });
  const directory = (id: number): string => join(dataDirectory, `coordinator-${id}`);
  const coordinator = (...argv: string[]) =>
    runTool('naru', ['coordinator', ...argv, '--config', join(directory(1), 'coordinator.properties')]);
  const stopAll = () =>
    Promise.all(
      [1, 2, 3].map((id) => runTool('naru', ['cluster', 'stop', `coordinator-${id}`, '--data-dir', dataDirectory])),
    );
  const startAll = async (): Promise<void> => {
    for (const id of [1, 2, 3]) await supervisor.restart(`coordinator-${id}`);
    const voters = async () => (await coordinator('status')).stdout.match(/ voter +(leader|follower)/g)?.length;
    await expect.poll(voters, { timeout: 60_000, interval: 500 }).toBe(3);
  };
  const producer = client.producer();
  const send = async (): Promise<number> => Number((await producer.send({ topic: 'newer', value: 'v' })).offset);

  const snapshot = join(dataDirectory, 'metadata.snapshot');
  expect(await coordinator('snapshot', 'save', snapshot)).toMatchObject({ status: 0, stderr: '' });
  expect(statSync(snapshot).mode & 0o077).toBe(0);
  await client
    .admin()
    .createTopics([{ name: 'newer', partitions: 1 }])
    .orThrow();
  expect(await send()).toBe(0);

  await stopAll();
  for (const id of [2, 3]) rmSync(directory(id), { recursive: true });
  expect(await coordinator('recover')).toMatchObject({ status: 0, stderr: '' });
  await startAll();
  expect(await send()).toBe(1);

  await stopAll();
  const files = () => readdirSync(directory(1), { recursive: true }).filter((name) => !`${name}`.startsWith('.lock'));
  const before = files();
  writeFileSync(`${snapshot}.cut`, readFileSync(snapshot).subarray(0, -1));
  expect((await coordinator('snapshot', 'restore', `${snapshot}.cut`)).stderr).toContain('is damaged');
  expect((await coordinator('recover', '--cluster-id', 'other')).stderr).toContain('belongs to another cluster');
  expect(files()).toEqual(before);
  expect(await coordinator('snapshot', 'restore', snapshot)).toMatchObject({ status: 0, stderr: '' });
  await startAll();
  expect(await send()).toBe(2);
  expect(supervisor.statuses.filter(({ state }) => state !== 'running')).toEqual([]);
});
