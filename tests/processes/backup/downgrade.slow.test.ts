import { globSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkOutRelease, isInHistory } from '../../compatibility/release-code.ts';
import { releases } from '../../compatibility/releases.ts';
import { freePortOffset } from '../../harness/ports.ts';
import { runTool } from '../../harness/processes.ts';
import { RollingNodes } from '../rolling-nodes.ts';
import { readCommitted } from './read-committed.ts';

const patience = { timeout: 60_000, interval: 500 };
const release = releases['0.4.0'];

async function startNodes() {
  const nodes = new RollingNodes();
  onTestFinished(() => nodes.close());
  const offset = await freePortOffset(6, 3);
  const port = (base: number, id = 1): number => base + 10 * (id - 1) + offset;
  const earlier = join(checkOutRelease(release), 'bin/naru');
  await nodes.restart('coordinator', 1, {
    'node.id': 1,
    'data.dir': `${nodes.folder}/coordinator`,
    'client.port': port(2181),
    'peer.port': port(2888),
    'metrics.port': port(9434),
    members: `1@localhost:${port(2888)}:${port(2181)}`,
  });
  const run = async (id: number, code: 'earlier' | 'current'): Promise<void> => {
    const settings = {
      'broker.id': id,
      'log.dirs': `${nodes.folder}/broker-${id}`,
      listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
      'coordinator.connect': `localhost:${port(2181)}`,
      'metrics.port': port(9404, id),
      'min.insync.replicas': 1,
    };
    await nodes.stop('broker', id);
    await nodes.restart('broker', id, settings, 'SIGTERM', code === 'earlier' ? earlier : undefined);
  };
  await Promise.all([1, 2].map((id) => run(id, 'current')));
  const bootstrapServers = `localhost:${port(9092)}`;
  const client = new Client({ bootstrapServers, logger: false });
  onTestFinished(() => client.close());
  const backup = async (...argv: string[]): Promise<string> => {
    const command = ['backup', ...argv, '--bootstrap-server', bootstrapServers];
    const { status, stdout, stderr } = await runTool('naru', command, { cwd: nodes.folder });
    expect(status, stderr).toBe(0);
    return stdout;
  };
  return { client, run, backup, folder: nodes.folder };
}

test.skipIf(!isInHistory(release))(
  'release 0.4.0 runs beside a backup, and cannot start while a topic is tiered',
  { timeout: 600_000 },
  async () => {
    const { client, run, backup, folder } = await startNodes();
    const admin = client.admin();
    const sent: string[] = [];
    const send = async (value: string): Promise<void> => {
      await client.producer().send({ topic: 'orders', value });
      sent.push(value);
    };
    const read = async (topic: string): Promise<string[]> =>
      (await readCommitted(client, topic)).map(({ value }) => `${value}`);
    const configure = (set: Record<string, string>): Promise<unknown> =>
      admin.incrementalAlterConfigs([{ resource: { type: 'topic', name: 'orders' }, set }]).orThrow();
    await admin.createTopics([{ name: 'orders', assignments: [[2, 1]] }]).orThrow();
    await send('saved');
    await backup('enable', '--interval', '2s');

    await run(2, 'earlier');
    await send('mixed');
    expect(JSON.parse(await backup('status', '--json'))).toMatchObject({ state: 'paused' });
    await expect(configure({ 'remote.storage.enable': 'true' })).rejects.toThrow();
    await run(1, 'earlier');
    await send('downgraded');
    expect(await read('orders')).toEqual(sent);

    for (const id of [1, 2]) await run(id, 'current');
    await vi.waitFor(() => backup('now'), patience);
    await backup('extract', '--topic', 'orders', '--to', 'extracted');
    expect(await read('extracted')).toEqual(sent);

    await configure({ 'remote.storage.enable': 'true', 'local.retention.ms': '1000' });
    await expect.poll(() => globSync(`${folder}/broker-*/orders-0/${'0'.repeat(20)}.log`), patience).toEqual([]);
    await expect(run(2, 'earlier')).rejects.toThrow(/did not start.*\/cluster\/id/s);
    expect(await read('orders')).toEqual(sent);

    await configure({ 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' });
    await send('local');
    await vi.waitFor(() => run(2, 'earlier'), patience);
    await run(1, 'earlier');
    expect(await read('orders')).toEqual(['local']);
  },
);
