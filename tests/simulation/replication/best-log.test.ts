import { describe, expect, test } from 'vitest';
import { electionStage, topic } from './election-stage.ts';

// A follower that is cut off leaves the ISR before the leadership can be handed over to it.
const brokerConfig = { 'replica.lag.time.max.ms': 1_000, 'fast.failover.enable': false };

/** Broker `best` has 8 records and the other follower 5. Broker 1 had 9, and has lost its disk. */
async function stageWith(isAutomatic: boolean, followers: string, best: number) {
  const stage = await electionStage({ 'unclean.leader.election.enable': `${isAutomatic}` }, { brokerConfig });
  const { cluster, sim, write } = stage;
  // The followers that keep running have registered before the topic existed.
  const remove = (id: number) => (followers === 'stopped' ? cluster.crashBroker(id) : sim.network.cut('b1', `b${id}`));
  await write(5);
  remove(5 - best);
  await write(3);
  remove(best);
  await write(1);
  cluster.crashBroker(1);
  cluster.node('b1').disk.restore(new Map());
  await sim.runFor(8_000);
  sim.network.healAll();
  return stage;
}

const cases = [false, true].flatMap((isAutomatic) =>
  ['stopped', 'running'].flatMap((followers) => [2, 3].map((best) => ({ isAutomatic, followers, best }))),
);

describe('row 22: an unclean election takes the best log', () => {
  test.each(cases)(
    'broker $best of $followers followers, automatic: $isAutomatic',
    async ({ isAutomatic, followers, best }) => {
      const { cluster, sim, values, read, untilIsr, electUnclean } = await stageWith(isAutomatic, followers, best);
      for (const id of followers === 'stopped' ? [1, best, 5 - best] : [1]) {
        await cluster.restartBroker(id);
        if (followers === 'stopped') await sim.runFor(2_000);
      }
      if (!isAutomatic) await electUnclean();
      expect(await cluster.untilLed(topic, 0)).toBe(best);
      await untilIsr(3);
      expect(await read()).toEqual(values.slice(0, 8));
    },
  );

  test.each([false, true])('a frozen replica does not prevent the election, automatic: %s', async (isAutomatic) => {
    const { cluster, sim, write, electUnclean } = await electionStage(
      { 'unclean.leader.election.enable': `${isAutomatic}` },
      { brokerConfig },
    );
    await write(1);
    for (const id of [2, 3]) sim.network.cut('b1', `b${id}`);
    await write(1);
    const frozen = cluster.broker(2).publisher.image.controllerId === 2 ? 3 : 2;
    cluster.node(`b${frozen}`).pause();
    cluster.crashBroker(1);
    await sim.runFor(1_500);
    expect(cluster.leaderOf(topic, 0)).toBeUndefined();
    await (isAutomatic ? sim.runFor(6_000) : electUnclean());
    expect(cluster.leaderOf(topic, 0)).toBe(5 - frozen);
  });

  test.each(['recovery.wait.max.ms', 'the operator'])(
    '%s ends the wait of an empty log for absent replicas',
    async (end) => {
      const { cluster, sim, electUnclean } = await stageWith(true, 'stopped', 2);
      await cluster.restartBroker(1);
      await sim.runFor(25_000);
      expect(cluster.leaderOf(topic, 0)).toBeUndefined();
      await (end === 'the operator' ? electUnclean() : sim.runFor(6_000));
      expect(cluster.leaderOf(topic, 0)).toBe(1);
    },
  );
});

test('a damaged log that is elected without a comparison keeps its later records in quarantine', async () => {
  const options = { brokerConfig: { 'log.journal.bytes': 0 } };
  const { cluster, sim, write, read, untilIsr } = await electionStage({ 'min.insync.replicas': '2' }, options);
  await write(1);
  cluster.crashBroker(3);
  await untilIsr(2);
  await write(4);
  for (const id of [1, 2]) cluster.crashBroker(id);
  const { disk } = cluster.node('b1');
  const segment = `/data/${topic}-0/00000000000000000000.log`;
  const sizeBytes = disk.contentOf(segment).length;
  disk.flipBit(segment, 8 * Math.floor(0.59 * sizeBytes));
  for (const id of [1, 3]) await cluster.restartBroker(id);
  await sim.runUntil(() => cluster.leaderOf(topic, 0) === 1 && cluster.isrOf(topic, 0).includes(3));
  expect(await read()).toEqual(['0', '1']);
  expect([...disk.files()].filter(([path]) => /-stray.*log$/.test(path))).toEqual([
    [expect.any(String), 0.6 * sizeBytes],
  ]);
});
