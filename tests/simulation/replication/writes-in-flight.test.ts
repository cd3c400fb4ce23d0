import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { electionStage, topic } from './election-stage.ts';

async function start(isIdempotent = false) {
  const stage = await electionStage({ 'min.insync.replicas': '2' });
  const client = new Client({ bootstrapServers: 'b2:9092', runtime: stage.cluster.client.runtime, logger: false });
  const producer = client.producer({
    'enable.idempotence': isIdempotent,
    'linger.ms': 0,
    retries: Number(isIdempotent),
  });
  /** Resolves with the acknowledged offset, or -1. */
  const send = (value: string) =>
    producer.send({ topic, value }).then(
      ({ offset }) => Number(offset),
      () => -1,
    );
  await stage.sim.complete(send('first'));
  await stage.sim.runFor(1_000);
  const moveLeader = async () => {
    await client
      .admin()
      .alterPartitionReassignments([{ topic, partition: 0, replicas: [2, 3, 1] }])
      .orThrow();
    await client
      .admin()
      .electLeaders('preferred', [{ topic, partition: 0 }])
      .orThrow();
  };
  return { ...stage, send, moveLeader };
}

test.each([300, 1_000])(
  'a leader whose syncs take %i ms fails no write that its successor has (row 111)',
  async (ms) => {
    const { cluster, sim, send, read } = await start();
    const { disk } = cluster.node('b1');
    disk.times = { ...disk.times, sync: { minMs: ms, meanMs: ms } };
    const sent = [];
    for (let i = 0; i < 60; i++) {
      sent.push(send(`${i}`));
      await sim.runFor(70);
    }
    const offsets = await sim.complete(Promise.all(sent));
    expect(cluster.leaderOf(topic, 0)).toBe(2);
    const stored = await read();
    expect(offsets).toEqual(offsets.map((_, i) => stored.indexOf(`${i}`)));
  },
);

test('a replaced leader fails a write whose offset its successor has given to another record', async () => {
  const { cluster, sim, send, write, read, moveLeader } = await start();
  // Broker 1 receives the write before it learns of its successor.
  sim.network.setDelay('c1', 'b1', { minMs: 150, meanMs: 150 }, { oneWay: true });
  void moveLeader();
  await sim.runUntil(() => cluster.leaderOf(topic, 0) === 2);
  await sim.runFor(20);
  const sent = send('only on broker 1');
  await sim.runUntil(() => cluster.logOf(1, topic)?.logEndOffset === 2, 100);
  await write(2);
  expect(await sim.complete(sent)).toBe(-1);
  expect(await read()).toEqual(['first', '0', '1']);
});

test('a replaced leader responds within a second if its successor commits nothing', async () => {
  const { cluster, sim, send, moveLeader } = await start();
  for (const id of cluster.brokerIds) cluster.node(`b${id}`).disk.volume('/data').hang();
  const sent = send('stuck');
  await sim.complete(moveLeader());
  expect(await sim.complete(sent, 1_000)).toBe(-1);
});

test('a replaced leader lets an idempotent producer retry at once (row 50)', async () => {
  const { cluster, sim, send, moveLeader } = await start(true);
  cluster.node('b3').disk.volume('/data').hang();
  void send('stuck');
  await sim.runFor(10);
  await sim.complete(moveLeader());
  await sim.runFor(50);
  const found = cluster.broker(1).replicas.find(topic, '', 0);
  expect(found.kind === 'partition' && [found.partition.state.role, found.partition.replica.awaitsSuccessor]).toEqual([
    'follower',
    false,
  ]);
});
