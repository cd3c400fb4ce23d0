import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { electionStage, topic } from './election-stage.ts';

/** Sends a burst that fills a hundred segments, and returns the stages at which broker 1 was reported as slow. */
async function reportsDuringBurst(syncMs: number[]) {
  // The followers sync after each batch, as they do after each MiB of a larger burst.
  const brokerConfig = { 'replica.fetch.max.bytes': 1 };
  const { cluster, sim, write } = await electionStage({ 'segment.ms': '1' }, { brokerConfig });
  for (const [index, ms] of syncMs.entries()) {
    const { disk } = cluster.node(`b${index + 1}`);
    disk.times = { ...disk.times, sync: { minMs: ms, meanMs: 1.2 * ms } };
  }
  const client = new Client({ bootstrapServers: 'b2:9092', runtime: cluster.client.runtime, logger: false });
  const producer = client.producer({
    'enable.idempotence': false,
    'linger.ms': 0,
    'max.in.flight.requests.per.connection': 100,
  });
  const stages = new Set<string>();
  cluster.broker(2).publisher.subscribe(({ brokers }) => {
    for (const { stage } of brokers.get(1)?.slowReports ?? []) stages.add(stage);
  });
  await write(1);
  for (let i = 0; i < 100; i++) {
    producer.send({ topic, value: 'x' }).catch(() => {});
    await sim.runFor(2);
  }
  await sim.runFor(3_000);
  return [...stages];
}

test.each([20, 60])('a burst sets nobody aside if all syncs take %i ms (row 111)', async (ms) => {
  expect(await reportsDuringBurst([ms, ms, ms])).toEqual([]);
});

test('a burst does not hide a slow disk', async () => {
  expect(await reportsDuringBurst([200, 2, 2])).not.toEqual([]);
});
