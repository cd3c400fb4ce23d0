// Regression from a chaos run: two processes had the same group.instance.id, and each fenced the other.
import { Client, FencedInstanceIdError } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'work';

/** Polls until it fails. Its heartbeats are rare, so another request is the first to learn of a successor. */
function startMember({ client: { runtime } }: SimulatedCluster) {
  const consumer = new Client({ bootstrapServers: 'b1:9092', runtime, logger: false }).consumer({
    groupId: 'workers',
    groupInstanceId: 'worker',
    enableAutoCommit: false,
    sessionTimeoutMs: 30_000,
    heartbeatIntervalMs: 10_000,
  });
  consumer.subscribe([topic]);
  const member = { consumer, error: undefined as unknown };
  const poll = async (): Promise<void> => {
    for (;;) await consumer.poll(500);
  };
  poll().catch((error: unknown) => {
    member.error = error;
  });
  return member;
}

test('a replaced member that fetches offsets does not take the instance id back', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
  const { sim } = cluster;
  await cluster.createTopic(topic, 1, 1);
  const old = startMember(cluster);
  await sim.runUntil(() => old.consumer.assignment().length > 0);
  await sim.runFor(6_000);
  const successor = startMember(cluster);
  await sim.runUntil(() => successor.consumer.assignment().length > 0);
  await sim.runFor(500);
  expect(old.error, 'no heartbeat has told it yet').toBeUndefined();
  await sim.complete(old.consumer.committed([{ topic, partition: 0 }]).catch(() => undefined));
  await sim.runFor(15_000);
  expect(successor.error).toBeUndefined();
  expect(old.error).toBeInstanceOf(FencedInstanceIdError);
});
