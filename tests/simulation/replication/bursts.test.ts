import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { electionStage, topic } from './election-stage.ts';

/** Sends a burst that fills a hundred segments, and returns the stages at which broker 1 was reported as slow. */
async function reportsDuringBurst(syncMs: number[]) {
  // With small fetches on delayed links, the followers sync in short steps, as they do in a larger burst.
  const brokerConfig = { 'replica.fetch.max.bytes': 1 };
  const { cluster, sim, write } = await electionStage({ 'segment.ms': '1' }, { brokerConfig });
  for (const [index, ms] of syncMs.entries()) {
    const { disk } = cluster.node(`b${index + 1}`);
    disk.times = { ...disk.times, sync: { minMs: ms, meanMs: 1.2 * ms } };
    sim.network.setDelay(`b${index + 1}`, `b${((index + 1) % 3) + 1}`, { minMs: 60, meanMs: 60 });
  }
  const client = new Client({ bootstrapServers: 'b2:9092', runtime: cluster.client.runtime, logger: false });
  const stages = new Set<string>();
  cluster.broker(2).publisher.subscribe(({ brokers }) => {
    for (const { stage } of brokers.get(1)?.slowReports ?? []) stages.add(stage);
  });
  await write(1);
  for (let i = 0; i < 100; i++) {
    // One producer would gather the records into a few batches.
    void client.producer({ 'enable.idempotence': false }).send({ topic, value: 'x' });
    await sim.runFor(3);
  }
  expect(cluster.logOf(1, topic)?.segmentsCount).toBeGreaterThan(50);
  await sim.runFor(3_000);
  return [...stages];
}

test.each([4, 6])('a burst sets nobody aside if all syncs take %i ms (row 111)', async (ms) => {
  expect(await reportsDuringBurst([ms, ms, ms])).toEqual([]);
});

test('a burst does not hide a slow disk', async () => {
  expect(await reportsDuringBurst([200, 2, 2])).not.toEqual([]);
});

/** Writes a burst that one commit covers, while the syncs of one broker take the times of `slowMs` in turn. */
async function bulkLoad(megabytes: number, segmentBytes: number, id: number, slowMs: number[], usualMs = 2) {
  const { cluster, sim } = await electionStage({ 'segment.bytes': `${segmentBytes}` });
  const setSyncs = (broker: number, ms: number): void => {
    const { disk } = cluster.node(`b${broker}`);
    disk.times = { ...disk.times, sync: { minMs: ms, meanMs: ms + 1 } };
  };
  const { runtime } = cluster.client;
  const client = new Client({ bootstrapServers: 'b3:9092', runtime, logger: false });
  const producers = Array.from({ length: megabytes }, () => client.producer());
  const write = (size: number) => Promise.all(producers.map((one) => one.send({ topic, value: Buffer.alloc(size) })));
  for (const broker of cluster.brokerIds) setSyncs(broker, usualMs);
  await sim.complete(write(1));
  await sim.runFor(1_000);
  // The burst arrives during this sync.
  setSyncs(id, 100);
  void write(1);
  await sim.runFor(20);
  for (const [index, ms] of slowMs.entries()) runtime.timers.after(500 * index, () => setSyncs(id, ms));
  const startMs = runtime.clock.monotonicMs();
  await sim.complete(write(1_000_000));
  return { longestMs: runtime.clock.monotonicMs() - startMs, isr: cluster.isrOf(topic, 0) };
}

test.each([
  ['hangs in a large sync', 40, 2 ** 30, 1, [1e6]],
  ['of the leader is slow', 16, 2 ** 20, 1, [30]],
  ['of a follower is slow', 16, 2 ** 20, 2, [300]],
])('a bulk load waits at most three seconds if a disk %s', async (_, ...load) => {
  expect((await bulkLoad(...load)).longestMs).toBeLessThan(3_000);
});

test.each([
  ['a large sync of over a second', 16, 2 ** 30, 1, [1_500, 2], 2],
  ['syncs that take twice as long as elsewhere', 16, 2 ** 20, 1, [30], 15],
])('a bulk load with %s sets nobody aside', async (_, ...load) => {
  expect((await bulkLoad(...load)).isr).toHaveLength(3);
});
