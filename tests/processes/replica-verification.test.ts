import { closeSync, existsSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { batchesOf, batchLayout, computeBatchCrc, writeInt32 } from '@naru/record';
import { beforeAll, expect, test } from 'vitest';
import { launcher, Program } from '../harness/processes.ts';
import { TestCluster } from './test-cluster.ts';

const brokerSettings = { 'log.scrub.enable': 'false', 'log.scrub.interval.ms': '1', 'log.cleaner.backoff.ms': '100' };
const cluster = new TestCluster({ brokers: 3, coordinators: 1, brokerSettings });
const patience = { timeout: 60_000, interval: 100 };

const verify = (topics: string, ...argv: string[]) =>
  cluster.run('kafka-replica-verification.sh', ['--topics-include', topics, '--once', '--max-wait-ms', '50', ...argv]);
const directoryOf = (brokerId: number, topic: string): string =>
  join(cluster.local.dataDirectory, `broker-${brokerId}`, 'data', `${topic}-0`);
const segmentOf = (brokerId: number, topic: string): string =>
  join(directoryOf(brokerId, topic), '00000000000000000000.log');

async function write(topic: string, count: number): Promise<void> {
  await using producer = cluster.client.producer({ lingerMs: 0 });
  for (let i = 0; i < count; i++) {
    const keys = ['often', `once-${i}`];
    await Promise.all(keys.map((key) => producer.send({ topic, key, value: `value-${i}` })));
  }
}

async function leaderOf(topic: string): Promise<number> {
  const [described] = await cluster.client.admin().describeTopics([topic]);
  return (described as { partitions: readonly { leader: number }[] }).partitions[0]?.leader as number;
}

/** Changes the third batch of a segment in place, under the running broker. Returns its offset. */
function changeBatch(path: string, change: (batch: Uint8Array) => void): number {
  const { bytes, position, header } = [...batchesOf(readFileSync(path))][2] ?? expect.unreachable();
  change(bytes);
  const file = openSync(path, 'r+');
  writeSync(file, bytes, 0, bytes.length, position);
  closeSync(file);
  return header.baseOffset;
}

function flipBit(batch: Uint8Array): void {
  batch[batch.length - 2] = (batch.at(-2) as number) ^ 1;
}

beforeAll(async () => {
  const topics = ['intact', 'flipped', 'deleted', 'different'].map((name) => ({ name, configs: {} }));
  const configs = { 'cleanup.policy': 'compact', 'segment.ms': '100', 'min.cleanable.dirty.ratio': '0' };
  const all = [...topics, { name: 'table', configs }].map((each) => ({ ...each, partitions: 1, replicationFactor: 3 }));
  await cluster.client.admin().createTopics(all).orThrow();
  await Promise.all(all.map(({ name }) => write(name, 10)));
}, 90_000);

test('intact replicas match, also when only one of them is compacted and after records were deleted', async () => {
  const admin = cluster.client.admin();
  await expect
    .poll(() => readFileSync(join(directoryOf(1, 'table'), 'log-state'), 'utf8'), patience)
    .toContain('removedBelow');
  const resting = ['2', '3'].map((name) => ({
    resource: { type: 'broker', name } as const,
    set: { 'log.cleaner.backoff.ms': 3_600_000 },
  }));
  await admin.incrementalAlterConfigs(resting).orThrow();
  await admin.deleteRecords([{ topic: 'intact', partition: 0, beforeOffset: 3 }]).orThrow();
  const sizeOn = async (id: number): Promise<number | undefined> =>
    (await admin.describeLogDirs([id])).get(id)?.[0]?.replicas.find(({ topic }) => topic === 'table')?.sizeBytes;
  const isUneven = async (): Promise<boolean> => {
    await write('table', 5);
    return Number(await sizeOn(1)) + 200 < Number(await sizeOn(2));
  };
  await expect.poll(isUneven, patience).toBe(true);
  const { status, stdout } = await verify('intact,table', '--fetch-size', '300');
  expect(stdout.split('\n').map((line) => line.replace(/^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}: /, ''))).toEqual([
    'verification process is started.',
    expect.stringMatching(/^max lag is \d+ for partition \w+-0 at offset \d+ among 2 partitions$/),
    'verified 2 partitions: all replicas match',
    '',
  ]);
  expect(status).toBe(0);
}, 180_000);

test('a replica with other records and a valid checksum is found, and the tool runs until it is interrupted', async () => {
  const offset = changeBatch(segmentOf(2, 'different'), (batch) => {
    flipBit(batch);
    writeInt32(batch, batchLayout.crc, computeBatchCrc(batch, 0, batch.length));
  });
  const argv = ['--broker-list', cluster.bootstrapServers, '--topic-white-list', 'diff.*', '--time', '-2'];
  await using tool = new Program(launcher('kafka-replica-verification.sh'), [...argv, '--report-interval-ms', '0']);
  await expect
    .poll(() => tool.stdout, patience)
    .toContain('max lag is 0 for partition different-0 at offset 20 among 1');
  expect(tool.stdout).toContain(`partition different-0 has unmatched checksum at offset ${offset}; replica`);
  expect(await tool.stop('SIGINT')).toBe(1);
}, 90_000);

test('a flipped bit on a follower and a deleted file on a leader are reported, and the scrubber repairs both', async () => {
  const follower = ((await leaderOf('flipped')) % 3) + 1;
  const leader = await leaderOf('deleted');
  const files = [segmentOf(follower, 'flipped'), segmentOf(leader, 'deleted')] as const;
  const contents = () => files.map((file) => (existsSync(file) ? readFileSync(file, 'hex') : ''));
  const intact = contents();
  const offset = changeBatch(files[0], flipBit);
  rmSync(files[1]);
  const found = await verify('flipped|deleted');
  expect(found.stdout).toContain(`flipped-0: replica ${follower} is corrupt at offset ${offset}: ${files[0]}`);
  expect(found.stdout).toContain(
    `deleted-0: replica ${leader} is corrupt at offset 0: ${files[1]}: the file is missing`,
  );
  expect(found.stdout).toContain('verified 2 partitions: 2 problems');
  expect(found.status).toBe(1);

  const scrubbing = { resource: { type: 'broker', name: '' }, set: { 'log.scrub.enable': true } } as const;
  await cluster.client.admin().incrementalAlterConfigs([scrubbing]).orThrow();
  await expect.poll(contents, patience).toEqual(intact);
  expect(await verify('flipped|deleted')).toMatchObject({ status: 0 });
}, 180_000);
