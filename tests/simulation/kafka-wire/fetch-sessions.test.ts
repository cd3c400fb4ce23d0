import { apis, type ResponseOf } from '@naru/kafka-protocol';
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test, vi } from 'vitest';
import { batch, call, cluster, connect, idOf, peer, start } from './wire-world.ts';

const topic = 'wide';
const all = [0, 1, 2, 3, 4, 5, 6, 7];

type Positions = Map<number, number>;

async function started(): Promise<void> {
  await start();
  await cluster.createTopic(topic, all.length, 1);
  for (const partition of all) await cluster.untilLed(topic, partition);
}

function fetch(version: number, positions: Positions, fields: object = {}, at = peer) {
  const partitions = [...positions].map(([partition, fetchOffset]) => {
    return { partition, fetchOffset, partitionMaxBytes: 100_000 };
  });
  const topics = [{ topic, topicId: idOf(topic), partitions }];
  return call(apis.fetch, version, { maxWaitMs: 0, minBytes: 1, topics, ...fields }, at);
}

function produce(index: number) {
  const topics = [{ name: topic, partitions: [{ index, records: batch(1) }] }];
  return call(apis.produce, 8, { acks: -1, timeoutMs: 1_000, topics });
}

function resultsOf({ topics }: ResponseOf<typeof apis.fetch>) {
  return (topics[0]?.partitions ?? []).map(({ partition, errorCode, highWatermark, records }) => {
    return [partition, { errorCode, highWatermark, bytes: records?.length ?? 0 }] as const;
  });
}

test.each([11, 13])('KIP-227: a client of version %i learns the same with and without a session', async (version) => {
  await started();
  const random = new SeededRandom(`sessions ${version}`);
  const other = await connect(1);
  const positions: Positions = new Map(all.map((partition) => [partition, 0]));
  const first = await fetch(version, positions, { sessionEpoch: 0 });
  const known = new Map(resultsOf(first));
  for (let sessionEpoch = 1; sessionEpoch < 150; sessionEpoch++) {
    if (random.chance(0.6)) await produce(random.nextInt(all.length));
    if (random.chance(0.03)) await cluster.sim.runFor(1_100);
    const changed: Positions = new Map();
    for (const [partition, { bytes, highWatermark }] of known) {
      if (bytes > 0 && random.chance(0.7)) changed.set(partition, highWatermark);
      known.set(partition, { errorCode: 0, highWatermark, bytes: 0 });
    }
    // Some of these positions are out of range, and some add a forgotten partition again.
    if (random.chance(0.4)) changed.set(random.nextInt(all.length), random.nextInt(6));
    for (const [partition, offset] of changed) positions.set(partition, offset);
    const partitions = all.filter(() => random.chance(0.02));
    for (const partition of partitions) for (const map of [positions, known]) map.delete(partition);
    const forgottenTopics = [{ topic, topicId: idOf(topic), partitions }];
    const fields = { sessionId: first.sessionId, sessionEpoch, forgottenTopics };
    const response = await fetch(version, changed, fields, random.chance(0.05) ? other : peer);
    for (const [partition, result] of resultsOf(response)) known.set(partition, result);
    expect(known, `epoch ${sessionEpoch}`).toEqual(new Map(resultsOf(await fetch(version, positions))));
  }
});

test('an incremental fetch skips unchanged partitions only for the same client, and its watchers expire', async () => {
  await started();
  const { replicas } = cluster.brokers[0] ?? expect.unreachable();
  const watchersCount = (): number =>
    replicas.hosted.reduce((sum, { partition }) => sum + (partition?.highWatermarkWatchers.size ?? 0), 0);
  const before = watchersCount();
  const { sessionId } = await fetch(13, new Map(all.map((partition) => [partition, 0])), { sessionEpoch: 0 });
  const find = vi.spyOn(replicas, 'find');
  await fetch(13, new Map([[3, 0]]), { sessionId, sessionEpoch: 1 });
  expect(find).toHaveBeenCalledTimes(1);
  await fetch(13, new Map(), { sessionId, sessionEpoch: 2 }, await connect(1));
  expect(find).toHaveBeenCalledTimes(1 + all.length);
  expect(watchersCount()).toBe(before + all.length);
  await cluster.sim.runFor(1_100);
  expect(watchersCount()).toBe(before);
});
