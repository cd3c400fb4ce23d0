import { describe, expect, test } from 'vitest';
import { OlderCopy, topic } from './older-copy.ts';

// `npm run sim:mutants` requires this file to pass with either defence switched off, and to fail without both.
describe.each(['stopped', 'killed'] as const)(
  'all brokers were %s, and one has an older disk (rows 66, 67)',
  (stop) => {
    test.each(['first', 'second', 'last'] as const)('nothing is lost when it restarts %s', async (when) => {
      const scenario = await OlderCopy.prepare(stop);
      const { cluster, faulty, intact } = scenario;
      await scenario.start(intact.toSpliced({ first: 0, second: 1, last: 2 }[when], 0, faulty));
      await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
      await scenario.write('after', 5);
      expect(await scenario.values()).toEqual(scenario.acknowledged);
      expect(cluster.brokers.flatMap(({ conditions }) => conditions)).toEqual([]);
      expect(cluster.failures).toEqual([]);
    });
  },
);

test('a follower that refuses to truncate says so until the controller has replaced the leader', async () => {
  const scenario = await OlderCopy.prepare('stopped');
  const { cluster, faulty, intact } = scenario;
  await scenario.onlyMember(faulty);
  await scenario.start([faulty]);
  const [id = 0] = intact;
  await cluster.restartBroker(id);
  // The controller cannot learn of the refusal.
  await cluster.sim.runUntil(() => cluster.broker(id).replicas.hosted.length > 0);
  for (const each of cluster.coordinatorIds) cluster.sim.network.cut(`b${id}`, `c${each}`);
  expect(await cluster.untilCondition(id, 'truncation-refused')).toMatch(
    'the leader of events-0 lacks committed records',
  );
  cluster.sim.network.healAll();
  await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) === id);
  await cluster.sim.runFor(3_000);
  expect(await scenario.values()).toEqual(scenario.acknowledged);
  expect(cluster.broker(id).conditions.map(({ name }) => name)).not.toContain('truncation-refused');
});
