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
