import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { httpAddress, nodesOf } from '@naru/cli';
import { beforeAll, expect, test } from 'vitest';
import { runTool } from '../harness/processes.ts';
import { createTopic, partitionsOf } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({ brokers: 3, coordinators: 3 });
const topic = 'orders';
const partitions = 6;
const patience = { timeout: 30_000, interval: 100 };

beforeAll(async () => {
  const configs = { 'min.insync.replicas': '2' };
  await createTopic(cluster.client, { name: topic, partitions, replicationFactor: 3, configs });
});

interface Answer {
  readonly status: number;
  readonly text: string;
}

async function ask(node: string, path: string, method = 'GET', body?: unknown): Promise<Answer> {
  const layout = cluster.local.layout;
  const found = nodesOf(layout).find(({ name }) => name === node);
  if (found === undefined) throw new Error(`no node ${node}`);
  const json =
    body === undefined ? {} : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
  const response = await fetch(`http://${httpAddress(found, layout)}${path}`, { method, ...json });
  return { status: response.status, text: await response.text() };
}

function kill(node: string): void {
  const pid = cluster.local.supervisor.statuses.find(({ name }) => name === node)?.pid;
  if (pid === undefined) throw new Error(`${node} does not run`);
  process.kill(pid, 'SIGKILL');
}

async function leaders(): Promise<readonly (number | undefined)[]> {
  return (await partitionsOf(cluster.client, topic)).map(({ leader }) => leader);
}

test.each([
  ['broker', 'broker 3 to'],
  ['coordinator', 'coordinator 3 at'],
])('a %s may restart, not while another one is missing, and again when that is back', async (kind, reason) => {
  const mayRestart = () => ask(`${kind}-1`, '/v1/can-restart');
  await expect.poll(mayRestart, patience).toMatchObject({ status: 200 });
  kill(`${kind}-3`);
  // The result changes immediately, although the session of the killed broker has not expired yet.
  await expect
    .poll(mayRestart, patience)
    .toEqual({ status: 503, text: expect.stringContaining(`waiting for ${reason}`) });
  await cluster.local.supervisor.restart(`${kind}-3`);
  await expect.poll(mayRestart, patience).toMatchObject({ status: 200 });
});

test('maintenance mode under load: the broker leads nothing, no write fails, and its partitions return', async () => {
  const own = (await partitionsOf(cluster.client, topic)).filter(({ replicas }) => replicas[0] === 2);
  await expect.poll(leaders, patience).toContain(2);
  const producer = cluster.client.producer({ acks: 'all' });
  const failures: Error[] = [];
  let sent = 0;
  let isOver = false;
  const load = (async () => {
    for (; !isOver; sent++) {
      producer.send({ topic, value: `record ${sent}` }, (error) => {
        if (error !== null) failures.push(error);
      });
      if (sent % 100 === 0) await new Promise((resolve) => setTimeout(resolve, 5));
    }
  })();
  expect(await ask('broker-2', '/v1/maintenance', 'PUT')).toMatchObject({ status: 200 });
  expect(await leaders()).not.toContain(2);
  await expect
    .poll(() => ask('broker-2', '/readyz'), patience)
    .toEqual({
      status: 200,
      text: expect.stringContaining('warning maintenance'),
    });
  expect(await ask('broker-2', '/v1/maintenance', 'DELETE')).toMatchObject({ status: 200 });
  expect((await leaders()).filter((leader) => leader === 2)).toHaveLength(own.length);
  isOver = true;
  await load;
  await producer.close();
  expect(failures).toEqual([]);
  const ends = Array.from({ length: partitions }, (_, partition) => ({ topic, partition, spec: 'latest' as const }));
  const stored = (await cluster.client.admin().listOffsets(ends)).reduce((sum, { offset }) => sum + Number(offset), 0);
  expect(stored, 'each record once').toBe(sent);
});

test('the log level changes immediately', async () => {
  const logFile = join(cluster.local.dataDirectory, 'broker-1', 'node.log');
  const setLevel = (level: string) => ask('broker-1', '/v1/log-level', 'PUT', { level });
  const before = (await readFile(logFile, 'utf8')).length;
  expect(await setLevel('silent')).toMatchObject({ status: 200 });
  // The broker logs both changes before it responds.
  await ask('broker-1', '/v1/maintenance', 'PUT');
  await setLevel('info');
  await ask('broker-1', '/v1/maintenance', 'DELETE');
  const logged = (await readFile(logFile, 'utf8')).slice(before);
  expect(logged).toContain('leaving maintenance mode');
  expect(logged).not.toContain('entering maintenance mode');
});

test('naru doctor is calm about a healthy cluster and names a broker that was killed', async () => {
  const doctor = () => runTool('naru', ['doctor', '--bootstrap-server', cluster.bootstrapServers, '--json']);
  const examined = async () => {
    const { status, stdout } = await doctor();
    return { status, ...JSON.parse(stdout) };
  };
  // All nodes run on one host.
  const findings = [expect.objectContaining({ severity: 'note' })];
  await expect.poll(examined, { timeout: 60_000 }).toMatchObject({ status: 0, findings, notChecked: [] });
  kill('broker-3');
  await expect.poll(async () => (await doctor()).stdout, { timeout: 60_000 }).toContain('start broker 3');
  await cluster.local.supervisor.restart('broker-3');
});
