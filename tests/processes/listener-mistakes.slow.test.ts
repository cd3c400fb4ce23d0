// Three brokers replicate through the listener IN, and have a second listener for clients.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NodeProcess, type Settings } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 120_000 });
const patiently = { timeout: 60_000, interval: 1_000 };
const folder = mkdtempSync(join(tmpdir(), 'naru-listeners-'));
const offset = await freePortOffset(3, 1);
const nodes = new Map<string, NodeProcess>();
const outside = (id: number): string => `127.0.0.1:${9082 + offset + 10 * id}`;
const inside = (id: number): string => `127.0.0.1:${9083 + offset + 10 * id}`;

async function restart(kind: string, id: number, settings: Settings): Promise<void> {
  const name = `${kind}-${id}`;
  await nodes.get(name)?.stop();
  const node = new NodeProcess(folder, name, { command: [launcher('naru'), kind], settings });
  nodes.set(name, node);
  await node.start();
}

function restartBroker(id: number, listener = 'OUT', advertised = outside(id)): Promise<void> {
  return restart('broker', id, {
    'broker.id': id,
    listeners: `IN://${inside(id)},${listener}://${outside(id)}`,
    'advertised.listeners': `IN://${inside(id)},${listener}://${advertised}`,
    'listener.security.protocol.map': `IN:PLAINTEXT,${listener}:PLAINTEXT`,
    'inter.broker.listener.name': 'IN',
    'coordinator.connect': `127.0.0.1:${2181 + offset}`,
    'log.dirs': 'data',
  });
}

async function doctor(server: string): Promise<string> {
  return (await runTool('naru', ['doctor', '--bootstrap-server', server])).stdout;
}

beforeAll(async () => {
  const [client, peer] = [2181 + offset, 2888 + offset];
  const members = `1@127.0.0.1:${peer}:${client}`;
  await restart('coordinator', 1, { 'node.id': 1, 'client.port': client, 'peer.port': peer, members });
  // The first broker becomes the controller, which clients of OUT then cannot reach either.
  await restartBroker(3, 'EXT');
  await Promise.all([restartBroker(1), restartBroker(2)]);
  const topic = ['--create', '--topic', 't', '--replica-assignment', '1:2:3,2:3:1,3:1:2'];
  expect(await runTool('kafka-topics.sh', ['--bootstrap-server', inside(1), ...topic])).toMatchObject({ status: 0 });
});

afterAll(async () => {
  await Promise.all([...nodes.values()].map((node) => node.kill()));
  rmSync(folder, { recursive: true });
});

test('the doctor names a missing listener through every listener', async () => {
  expect(await doctor(inside(1))).toContain('broker 3 has no listener OUT');
  const output = await doctor(outside(1));
  expect(output).toContain('broker 3 has no listener OUT');
  expect(output).toContain('1 partition has a leader that lacks the listener of the bootstrap servers: t-2');
  expect(output).not.toMatch(/no leader|no controller/);
});

test('brokers report a shared address until it is corrected, and the doctor says which broker answers', async () => {
  await restartBroker(3, 'OUT', outside(1));
  const shared = `brokers 1, 3 advertise the same address, ${outside(1)}`;
  await expect.poll(() => doctor(inside(1)), patiently).toContain(`error: broker 1, broker 3 report: ${shared}`);
  expect(await doctor(outside(1))).toContain(`error: broker 1 answers at ${outside(1)}, which broker 3 advertises`);
  await restartBroker(3);
  const output = await doctor(outside(1));
  expect(output).toContain('brokers 1, 2, 3');
  expect(output).not.toMatch(/advertise|listener/);
});
