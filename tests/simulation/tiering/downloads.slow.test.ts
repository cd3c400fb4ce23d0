import type { Runtime } from '@naru/runtime';
import { expect, test } from 'vitest';
import { withWatchedStore } from '../backup/watched-store.ts';
import { range } from '../backup-rounds/backup-world.ts';
import { place, tieredWorld } from './tiered-world.ts';

const topic = 'wide';
const partitions = range(0, 100);

test.each([16_000, 700_000])(
  '100 readers of batches of %i bytes download little more than they read',
  { timeout: 300_000 },
  async (size) => {
    let downloaded = 0;
    const onRange = (bytes: number): void => {
      downloaded += bytes;
    };
    const wrap = (runtime: Runtime): Runtime => ({ ...withWatchedStore(runtime, { onRange }), hasTinyLimits: false });
    const { cluster, sim, run, client, bucket, enable, offload, stage } = await tieredWorld({}, { brokers: 1, wrap });
    const [value, count] = [Buffer.alloc(size), Math.floor(2_100_000 / size)];
    await enable({ objectBytes: 8_000_000 });
    await cluster.createTopic(topic, partitions.length, 1, {
      'remote.storage.enable': 'true',
      'local.retention.ms': '0',
    });
    const producer = client.producer({ 'batch.size': 16_384 });
    for (const partition of partitions)
      await run(producer.sendMany(range(0, count).map(() => ({ topic, partition, value }))));
    await offload();
    await sim.runFor(5_000);
    for (const [protocol, latencyMs, fetchBytes, readers] of [
      ['naru', 50, 1_048_576, [partitions]],
      ['kafka', 50, 262_144, [partitions]],
      ['kafka', 1_000, 1_048_576, [partitions]],
      ['kafka', 50, 65_536, partitions.map((each) => [each])],
      ['naru', 1_000, 1_048_576, partitions.map((each) => [each])],
    ] as const) {
      const read = async (assigned: readonly number[]): Promise<void> => {
        const { client, pause } = stage(protocol);
        const consumer = client.consumer({ autoOffsetReset: 'earliest', 'max.partition.fetch.bytes': fetchBytes });
        consumer.assign(assigned.map((partition) => ({ topic, partition })));
        for (let left = assigned.length * count; left > 0; await pause(20)) left -= (await consumer.poll(1_000)).length;
        await client.close();
      };
      bucket.faults = { latencyMs };
      downloaded = 0;
      await run(Promise.all(readers.map(read)));
      const ratio = downloaded / (partitions.length * count * size);
      expect(ratio).toBeGreaterThan(0.8);
      expect(ratio).toBeLessThan(1.25);
    }
  },
);

test('consumers and the checks of the backup share one limit on downloads', async () => {
  let downloaded = 0;
  const onRange = (bytes: number): void => {
    downloaded += bytes;
  };
  const brokerConfig = { 'remote.log.manager.fetch.max.bytes.per.second': 500 };
  const wrap = (runtime: Runtime): Runtime => withWatchedStore(runtime, { onRange });
  const { sim, send, offload, call, stage } = await tieredWorld({}, { brokers: 1, brokerConfig, wrap });
  await send(200);
  await offload();
  await send(800);
  const consumer = stage().client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([place]);
  await call('requestBackupPoint');
  downloaded = 0;
  for (const endMs = sim.nowMs + 80_000; sim.nowMs < endMs; ) await sim.complete(consumer.poll(100));
  // The tiny pages that the checks read also take from the limit, but are not counted here.
  expect(downloaded / 80).toBeGreaterThan(250);
  expect(downloaded / 80).toBeLessThan(600);
});
