import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { expect, onTestFinished, test, vi } from 'vitest';
import { checkOutRelease, isInHistory } from '../../compatibility/release-code.ts';
import { base } from '../../compatibility/releases.ts';
import { S3Server } from '../../connect/stores/servers.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { KafkaRelease } from '../../harness/kafka-release.ts';
import { freePortOffset } from '../../harness/ports.ts';
import { isInstalled, run, runTool } from '../../harness/processes.ts';
import { createTopic } from '../../harness/topics.ts';
import { RollingNodes } from '../rolling-nodes.ts';

const topic = 'events';
const brokerIds = [1, 2];
const patience = { timeout: 120_000, interval: 1_000 };
const limit = { timeoutMs: 240_000 };
const offset = await freePortOffset(3, 1);
const port = (base: number, id = 1): number => base + 10 * (id - 1) + offset;
const servers = brokerIds.map((id) => `localhost:${port(9092, id)}`).join();
const cluster = ['--bootstrap-server', servers];

async function backup(...argv: string[]): Promise<string> {
  const { status, stdout, stderr } = await runTool('naru', ['backup', ...argv], limit);
  expect(status, stderr).toBe(0);
  return stdout + stderr;
}

function prepareNodes() {
  const nodes = new RollingNodes();
  onTestFinished(() => nodes.close());
  const disks = join(nodes.folder, 'disks');
  const coordinator = {
    'node.id': 1,
    'data.dir': `${disks}/coordinator`,
    'client.port': port(2181),
    'peer.port': port(2888),
    'metrics.port': port(9434),
    members: `1@localhost:${port(2888)}:${port(2181)}`,
  };
  const broker = (id: number) => ({
    'broker.id': id,
    'log.dirs': `${disks}/broker-${id}`,
    listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
    'coordinator.connect': `localhost:${port(2181)}`,
    'metrics.port': port(9404, id),
    'min.insync.replicas': 1,
  });
  return {
    config: nodes.file('restored', coordinator),
    start: async (command?: string): Promise<void> => {
      await nodes.restart('coordinator', 1, coordinator, 'SIGTERM', command);
      await Promise.all(brokerIds.map((id) => nodes.restart('broker', id, broker(id), 'SIGTERM', command)));
    },
    upgrade: async (): Promise<void> => {
      await nodes.stop('coordinator', 1);
      await nodes.restart('coordinator', 1, coordinator);
      for (const id of brokerIds) await nodes.restart('broker', id, broker(id));
    },
    destroy: async (): Promise<void> => {
      await Promise.all([nodes.kill('coordinator', 1), ...brokerIds.map((id) => nodes.kill('broker', id))]);
      rmSync(disks, { recursive: true });
    },
  };
}

async function localStartOf(client: Client): Promise<number> {
  return Number((await client.admin().listOffsets([{ topic, partition: 0, spec: 'earliest-local' }]))[0]?.offset);
}

/** Writes numbered records during `work`, and returns their count. */
async function underLoad(client: Client, work: () => Promise<void>): Promise<number> {
  const producer = client.producer();
  let [count, isWorking] = [0, true];
  const write = async (): Promise<void> => {
    for (; isWorking; await delay(200)) {
      const values = Array.from({ length: 10 }, () => count++);
      await producer.sendMany(values.map((value) => ({ topic, partition: value % 2, value: `${value}` })));
    }
  };
  await Promise.all([write(), work().finally(() => (isWorking = false))]);
  return count;
}

test('a tiered cluster of the base release is upgraded, moves to another bucket, loses all disks and is restored', {
  timeout: 900_000,
}, async ({ skip }) => {
  const kafka = new KafkaRelease('4.4.0');
  skip(!isInHistory(base) || !(await isInstalled('kcat')), 'needs kcat and the history of the repository');
  const started = await ifAvailable(() => kafka.classPath().then(() => S3Server.start()));
  if (started instanceof Unavailable) return skip(started.message);
  await using s3 = started;
  for (const [name, value] of Object.entries(s3.environment())) vi.stubEnv(name, value);
  onTestFinished(() => void vi.unstubAllEnvs());
  const [oldUrl, url] = [await s3.createBucket('old-bucket'), s3.storeUrl('production')];
  const { config, start, upgrade, destroy } = prepareNodes();
  await start(join(checkOutRelease(base), 'bin/naru'));
  await using client = new Client({ bootstrapServers: servers, logger: false });
  await client.admin().enableBackup({ url: oldUrl, intervalMs: 3_000, retainedPoints: 3, objectBytes: 256 });
  const configs = { 'remote.storage.enable': 'true', 'local.retention.ms': '0' };
  await createTopic(client, { name: topic, partitions: 2, replicationFactor: 2, configs });

  const count = await underLoad(client, async () => {
    await expect.poll(() => localStartOf(client), patience).toBeGreaterThan(200);
    await upgrade();
    await backup('move', url, ...cluster);
    await backup('now', ...cluster);
  });
  await backup('enable', '--interval', '5m', ...cluster);
  await backup('now', ...cluster);
  await backup('verify', url);
  await s3.deleteBucket('old-bucket');
  await client.close();
  await destroy();

  await backup('list', url);
  expect(await backup('restore', url, '--config', config)).toContain('naru backup move');
  await start();
  await backup('progress', '--wait', '--config', config);
  await using restored = new Client({ bootstrapServers: servers, logger: false });
  expect(await localStartOf(restored)).toBeGreaterThan(200);
  const java = `--bootstrap-server ${servers} --topic ${topic} --from-beginning --max-messages ${count}`;
  for (const { status, stdout, stderr } of await Promise.all([
    run('kcat', `-C -b ${servers} -t ${topic} -e -q -X check.crcs=true`.split(' '), limit),
    kafka.java('org.apache.kafka.tools.consumer.ConsoleConsumer', java.split(' '), limit),
  ])) {
    expect(status, stderr).toBe(0);
    const values = stdout.match(/^\d+$/gm)?.map(Number);
    expect(values?.sort((a, b) => a - b)).toEqual(Array.from({ length: count }, (_, value) => value));
  }

  const held = /Held: +point (\d+)/.exec(await backup('resume', '--force', ...cluster))?.[1];
  expect(await backup('give-up', '--point', `${held}`, ...cluster)).not.toContain(`Held:`);
  await backup('move', `${config}.store`, ...cluster);
  await backup('verify', `${config}.store`);
});
