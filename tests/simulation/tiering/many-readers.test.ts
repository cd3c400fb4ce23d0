import { expect, test } from 'vitest';
import { cachedBytesMax } from '../../../services/broker/src/replication/tiering/remote-reader.ts';
import { range } from '../backup-rounds/backup-world.ts';
import { tieredWorld } from './tiered-world.ts';

const topic = 'wide';
/** One record fills a chunk, so the current chunks of all partitions do not fit into the cache together. */
const value = Buffer.alloc(900_000);
const partitions = range(0, Math.ceil((1.25 * cachedBytesMax) / value.length));
const offsets = range(0, 3);

test('every reader finishes, although there are more read positions than cached chunks', async () => {
  const { cluster, sim, run, client, bucket, enable, offload, stage } = await tieredWorld(
    {},
    { brokers: 1, wrap: (runtime) => runtime },
  );
  await enable({ objectBytes: 16_000_000 });
  await cluster.createTopic(topic, partitions.length, 1, {
    'remote.storage.enable': 'true',
    'local.retention.ms': '0',
  });
  const producer = client.producer();
  for (const partition of partitions) await run(producer.sendMany(offsets.map(() => ({ topic, partition, value }))));
  await offload();
  await sim.runFor(5_000);
  const localStarts = partitions.map((partition) => ({ topic, partition, spec: 'earliest-local' as const }));
  expect(await run(client.admin().listOffsets(localStarts))).toMatchObject(partitions.map(() => ({ offset: 3n })));

  const read = async (assigned: number[], reader: number): Promise<void> => {
    const { client } = stage(reader % 2 === 0 ? 'kafka' : 'naru');
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign(assigned.map((partition) => ({ topic, partition })));
    const seen = assigned.map((): number[] => []);
    for (const endMs = sim.nowMs + 300_000; seen.flat().length < assigned.length * 3 && sim.nowMs < endMs; )
      for (const { partition, offset } of await consumer.poll(1_000))
        seen[assigned.indexOf(partition)]?.push(Number(offset));
    expect(seen).toEqual(assigned.map(() => offsets));
    await client.close();
  };
  // The second latency is longer than a fetch waits for the store.
  for (const latencyMs of [4, 1_000]) {
    bucket.faults = { latencyMs };
    for (const readers of [[partitions.slice(0, 22)], [partitions, partitions], partitions.map((each) => [each])])
      await run(Promise.all(readers.map(read)));
  }
});
