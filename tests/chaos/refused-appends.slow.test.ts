import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { NodeProcess } from '../harness/node-process.ts';
import { freePort } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';
import {
  type Hosts,
  type Operation,
  type OperationName,
  type OutputName,
  operations,
  promisedOperations,
  Workload,
} from '../simulation/space/full-disk-operations.ts';
import { DiskImage, type FileSystem, fileSystems } from './cluster/disk-image.ts';

/** One broker and its coordinator on one disk. */
async function startHost(stack: AsyncDisposableStack, disk: DiskImage) {
  const { path } = stack.use(mkdtempDisposableSync(join(tmpdir(), 'naru-refused-')));
  const [clientPort, peerPort, servers] = [await freePort(), await freePort(), `127.0.0.1:${await freePort()}`];
  const coordinator = new NodeProcess(path, 'coordinator', {
    command: [launcher('naru'), 'coordinator', '--supervised'],
    settings: {
      'node.id': 1,
      'data.dir': join(disk.path, 'coordinator'),
      'listen.host': '127.0.0.1',
      'client.port': clientPort,
      'peer.port': peerPort,
      members: `1@127.0.0.1:${peerPort}:${clientPort}`,
    },
  });
  const broker = new NodeProcess(path, 'broker', {
    // A file on the disk could have room for the notices in its last block.
    command: ['sh', '-c', 'exec "$@" 2>/dev/full', 'sh', launcher('naru'), 'broker', '--supervised'],
    settings: {
      'broker.id': 1,
      'log.dirs': join(disk.path, 'broker'),
      listeners: `PLAINTEXT://${servers}`,
      'coordinator.connect': `127.0.0.1:${clientPort}`,
      'log.cleaner.backoff.ms': 500,
      'audit.log.file': join(disk.path, 'audit.log'),
    },
  });
  for (const node of [coordinator, broker]) stack.defer(() => node.kill());
  await Promise.all([coordinator.start(), broker.start()]);
  const hosts: Hosts = {
    client: stack.use(new Client({ 'bootstrap.servers': servers })),
    replicas: [1],
    run: (work) => work,
    sleep: delay,
    freeBytes: () => disk.freeBytes,
    conditions: async () => (await runTool('naru', ['doctor', '--json', '--bootstrap-server', servers])).stdout,
    restart: (end) => broker[end]().then(() => broker.start()),
  };
  return { hosts, broker };
}

/** Writes 40 records per second until another program has taken the disk, and then stops the producer. */
async function fillUnderLoad(workload: Workload, disk: DiskImage, broker: NodeProcess): Promise<void> {
  const leaderEpoch = async (): Promise<number | undefined> => {
    const [topic] = await workload.admin.describeTopics(['large']).settled();
    return topic && 'partitions' in topic ? topic.partitions[0]?.leaderEpoch : undefined;
  };
  const epochBefore = await leaderEpoch();
  // The broker may measure the free space before it reads the request, and then defers no append.
  for (let attempt = 0; (await leaderEpoch()) === epochBefore; attempt++) {
    expect(attempt, 'attempts to make the broker discard an append').toBeLessThan(20);
    disk.free();
    await workload.send();
    await Promise.all(
      Array.from({ length: attempt === 0 ? 370 : 20 }, (_, i) => delay(25 * i).then(() => workload.send())),
    );
    broker.signal('SIGSTOP');
    workload.send().catch(() => {});
    await delay(25);
    execFileSync('fallocate', ['-l', String(disk.freeBytes - 1_048_576), join(disk.path, 'filler')]);
    disk.fill();
    broker.signal('SIGCONT');
    await delay(1_500);
  }
  await workload.stopProducer();
}

async function play(fileSystem: FileSystem, names: readonly OperationName[]): Promise<void> {
  await using stack = new AsyncDisposableStack();
  // The blocks that ext4 keeps for root would hide the space of the deleted records.
  const disk = stack.use(new DiskImage(600_000_000, fileSystem, fileSystem === 'ext4' ? ['-m', '0'] : []));
  const { hosts, broker } = await startHost(stack, disk);
  const workload = new Workload(hosts, 1);
  const textOf = (file: string): string => readFileSync(join(disk.path, file), 'utf8');
  const outputs: Record<OutputName, Operation> = {
    async logs() {
      await workload.create('audited');
      disk.free();
      await workload.until(
        'the lines are written',
        () => textOf('audit.log').includes('audited') && textOf('broker/node.log').includes('discarded records'),
      );
    },
    async notices() {
      const output = join(broker.directory, 'output.txt');
      await workload.until('a notice was due', () => readFileSync(output, 'utf8').includes('the disk is full'));
      await operations.read(workload);
    },
  };
  await workload.prepare();
  await fillUnderLoad(workload, disk, broker);
  for (const name of names) await { ...operations, ...outputs }[name](workload);
  disk.free();
  await workload.transactional.close({ timeoutMs: 1_000 });
  expect(broker.isUp).toBe(true);
  expect(await broker.stop()).toBe(true);
  expect(textOf('broker/node.log')).not.toMatch(/is damaged|log failed/);
}

/** Each run has its own host, and ends with an operation that frees the disk. */
const runs: readonly (readonly OperationName[])[] = [
  ['commit', 'read', 'produce', 'deleteRecords'],
  ['abort', 'commitOffset', 'createTopic', 'compact', 'expireByTime'],
  ['stop', 'replicate', 'expireBySize'],
  ['kill', 'reassign', 'deleteTopic'],
  ['notices', 'logs'],
];

test('the runs cover the table of the manual', () => {
  expect(runs.flat().sort()).toEqual(promisedOperations().sort());
});

describe.each(fileSystems)('%s fills between an append and its sync', { timeout: 200_000 }, (fileSystem) => {
  const withImage = test.skipIf(!DiskImage.isAvailable(fileSystem));
  for (const names of runs) withImage(names.join(', '), () => play(fileSystem, names));
});
