import { errorCodes } from '@naru/kafka-protocol';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { committedOffset, committedValues, TransactionalClient } from './transactional-client.ts';

const topics = ['orders', 'payments'];
/** The transactional ids of the producers. */
const ids = ['a', 'b', 'c'];
/** The partition for which the producers commit offsets. */
const source = { topic: 'orders', partition: 0 };

async function start(seed: number): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.start({
    seed,
    slowdown: 6,
    brokerConfig: { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500 },
  });
  for (const topic of topics) {
    await cluster.createTopic(topic, 2, 3, { 'min.insync.replicas': '2' });
    for (const partition of [0, 1]) await cluster.untilLed(topic, partition);
  }
  return cluster;
}

async function allCommitted(cluster: SimulatedCluster): Promise<readonly string[]> {
  const values = [];
  for (const topic of topics)
    for (const partition of [0, 1]) values.push(...(await committedValues(cluster, topic, partition)));
  return values.sort();
}

/** Sends the value to all partitions of both topics. */
async function sendEverywhere(client: TransactionalClient, value: string): Promise<readonly number[]> {
  const codes = [];
  for (const topic of topics) for (const partition of [0, 1]) codes.push(await client.send(topic, partition, value));
  return codes;
}

describe('transactions (rows 43–47)', () => {
  test('a committed transaction is visible in all partitions, an aborted one in none', async () => {
    const cluster = await start(1);
    const client = new TransactionalClient(cluster, 'shop');
    const work = async (): Promise<void> => {
      expect(await client.start()).toBe(errorCodes.NONE);
      for (const [value, isCommitted] of [
        ['a', true],
        ['b', false],
        ['c', true],
      ] as const) {
        expect(await sendEverywhere(client, value)).toEqual([0, 0, 0, 0]);
        expect(await client.end(isCommitted)).toBe(errorCodes.NONE);
      }
    };
    await cluster.sim.complete(work());
    await cluster.sim.runFor(1_000);
    expect(await allCommitted(cluster)).toEqual(['a', 'a', 'a', 'a', 'c', 'c', 'c', 'c']);
  });

  test.each([
    ['brokers are killed', 11, (cluster: SimulatedCluster) => killSome(cluster)],
    ['brokers are cut off', 13, (cluster: SimulatedCluster) => cutSome(cluster)],
    ['all machines lose power', 15, (cluster: SimulatedCluster) => losePower(cluster)],
  ] as const)('are whole or absent when %s (seed %i)', async (_, seed, disturb) => {
    const cluster = await start(seed);
    const { sim } = cluster;
    const ended: Ended[] = [];
    const producers = ids.map((id) => produceFor(cluster, id, 8_000, ended));
    await disturb(cluster);
    await sim.complete(Promise.all(producers));
    // Longer than the timeout of transactions and the interval in which it is checked.
    await sim.runFor(15_000);
    const visible = await allCommitted(cluster);
    const counts = new Map<string, number>();
    for (const value of visible) counts.set(value, (counts.get(value) ?? 0) + 1);
    const wrong = ended.filter(({ value, outcome }) => {
      const count = counts.get(value) ?? 0;
      return outcome === 'committed' ? count !== 4 : outcome === 'aborted' ? count !== 0 : count !== 0 && count !== 4;
    });
    const inWords = wrong.map(({ value, outcome }) => `${value} ${outcome}: in ${counts.get(value) ?? 0} partitions`);
    expect(inWords).toEqual([]);
    expect(ended.filter(({ outcome }) => outcome === 'committed').length).toBeGreaterThan(5);
    for (const id of ids) {
      const last = ended.findLast(({ value }) => value.startsWith(id) && counts.has(value));
      const offset = await sim.complete(committedOffset(cluster, `of ${id}`, source));
      expect(`${id}${offset}`, 'offsets and records are committed together').toBe(last?.value);
    }
    expect(openPartitions(cluster), 'every transaction ends').toEqual([]);
  });
});

interface Ended {
  readonly value: string;
  readonly outcome: 'committed' | 'aborted' | 'unknown';
}

/** Commits or aborts one transaction after the other. After an error it starts again. */
async function produceFor(cluster: SimulatedCluster, id: string, durationMs: number, ended: Ended[]): Promise<void> {
  const { sim } = cluster;
  const untilMs = sim.nowMs + durationMs;
  const client = new TransactionalClient(cluster, id, 3_000);
  let isReady = false;
  for (let i = 0; sim.nowMs < untilMs; i++) {
    if (!isReady) isReady = (await client.start()) === errorCodes.NONE;
    if (!isReady) continue;
    const value = `${id}${i}`;
    const codes = [...(await sendEverywhere(client, value))];
    codes.push(await client.commitOffset(`of ${id}`, { ...source, offset: i }));
    const isSent = codes.every((code) => code === errorCodes.NONE);
    const isCommitted = isSent && i % 3 !== 0;
    const code = await client.end(isCommitted);
    isReady = code === errorCodes.NONE;
    // The last request of a fenced producer did not commit, but an earlier attempt may have.
    const outcome = isReady ? (isCommitted ? 'committed' : 'aborted') : isCommitted ? 'unknown' : 'aborted';
    ended.push({ value, outcome });
    await new Promise<void>((resolve) => sim.at(50, resolve));
  }
}

async function killSome(cluster: SimulatedCluster): Promise<void> {
  const { sim } = cluster;
  for (let i = 0; i < 4; i++) {
    await sim.runFor(500 + sim.random.nextInt(1_000));
    const id = 1 + sim.random.nextInt(3);
    cluster.crashBroker(id);
    await sim.runFor(500);
    await cluster.restartBroker(id);
  }
}

async function cutSome({ sim }: SimulatedCluster): Promise<void> {
  for (let i = 0; i < 5; i++) {
    await sim.runFor(500 + sim.random.nextInt(1_000));
    const one = sim.random.nextInt(3);
    const other = (one + 1 + sim.random.nextInt(2)) % 3;
    sim.network.cut(`b${one + 1}`, `b${other + 1}`);
    await sim.runFor(sim.random.nextInt(2_000));
    sim.network.healAll();
  }
}

async function losePower(cluster: SimulatedCluster): Promise<void> {
  await cluster.sim.runFor(3_000);
  cluster.losePowerOfAll();
  await cluster.restartAll();
}

/** Partitions in which a transaction is still open. */
function openPartitions(cluster: SimulatedCluster): readonly string[] {
  return topics.flatMap((topic) =>
    [0, 1].flatMap((partition) => {
      const leader = cluster.leaderOf(topic, partition);
      const found = leader === undefined ? undefined : cluster.broker(leader).replicas.find(topic, '', partition);
      if (found?.kind !== 'partition') return [`${topic}-${partition} has no leader`];
      const { lastStableOffset, highWatermark } = found.partition;
      return lastStableOffset === highWatermark ? [] : [`${topic}-${partition} ${lastStableOffset} ${highWatermark}`];
    }),
  );
}
