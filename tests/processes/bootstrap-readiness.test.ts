import { afterAll, expect, test } from 'vitest';
import { NodeProcess } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';
import { RollingNodes } from './rolling-nodes.ts';

const nodes = new RollingNodes();
const offset = await freePortOffset(3, 3);
const port = (base: number, id: number): number => base + 10 * (id - 1) + offset;
const broker = (id: number) => ({
  'broker.id': id,
  'log.dirs': `${nodes.folder}/broker-${id}/data`,
  listeners: `PLAINTEXT://127.0.0.1:${port(9092, id)}`,
  'metrics.port': port(9404, id),
  'coordinator.connect': `127.0.0.1:${port(2181, 1)}`,
});
const full = new NodeProcess(nodes.folder, 'broker-2', {
  command: [launcher('naru'), 'broker'],
  settings: { ...broker(2), 'log.dir.min.free.bytes': 2 ** 50 },
});
afterAll(() => full.kill().then(() => nodes.close()));

/** Waits for the statuses of `/readyz` and of `/readyz?scope=bootstrap`. */
async function expectStatuses(id: number, statuses: number[]): Promise<void> {
  const ask = async (query: string) => (await fetch(`http://127.0.0.1:${port(9404, id)}/readyz${query}`)).status;
  await expect
    .poll(() => Promise.all(['', '?scope=bootstrap'].map(ask)), { timeout: 30_000, interval: 200 })
    .toEqual(statuses);
}

test('row 113: a started broker leaves the bootstrap address only while another broker is ready', async () => {
  const starting = full.start();
  await expectStatuses(2, [503, 503]);
  await nodes.restart('coordinator', 1, {
    'node.id': 1,
    'data.dir': `${nodes.folder}/coordinator-1/data`,
    'client.port': port(2181, 1),
    'peer.port': port(2888, 1),
    'metrics.port': port(9404, 3),
  });
  await starting;
  await expectStatuses(2, [503, 200]);
  await nodes.restart('broker', 1, broker(1));
  await expectStatuses(2, [503, 503]);
  await expectStatuses(1, [200, 200]);
  await nodes.kill('coordinator', 1);
  for (const id of [1, 2]) await expectStatuses(id, [503, 200]);
  const listing = await runTool('kafka-topics.sh', ['--bootstrap-server', `127.0.0.1:${port(9092, 2)}`, '--list']);
  expect(listing.status).toBe(0);
  await nodes.kill('broker', 1);
  await expectStatuses(2, [503, 200]);
}, 180_000);
